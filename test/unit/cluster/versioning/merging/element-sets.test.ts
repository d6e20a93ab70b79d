/** The merge of small collections, on the versions that random writes and merges produce. */
import test from 'ava';
import * as fc from 'fast-check';
import { rowOf } from '../../../../../cluster/types/table.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { applyWrites, mergedValue, readElement } from '../../../../../cluster/versioning/merging/element-entries.js';
import {
  type ElementSet,
  ElementVersions,
  entriesOf,
  historyFor,
} from '../../../../../cluster/versioning/merging/element-sets.js';
import { type Entry, isMarker } from '../../../../../cluster/versioning/merging/entries.js';
import type { Revision } from '../../../../../cluster/versioning/merging/revision.js';
import {
  isSubtotal,
  keepOnly,
  MARKERS_MAX,
  SUBTOTAL_IDLE,
  SUBTOTALS_MAX,
  withIncrement,
  withoutSpentMarkers,
} from '../../../../../cluster/versioning/merging/subtotals.js';
import type { Dot } from '../../../../../cluster/versioning/object.js';

const NAMES = ['a', 'b', 'c'];
const NUMBERS = rowOf('hash').arithmetic;
const EMPTY: ElementSet = { clock: new Map(), elements: [], histories: new Map() };

const dotOf = (actor: number, counter: number): Dot => ({ actor: `${actor}`.padStart(16, '0') as ActorId, counter });
const revisionAt = (dot: Dot, settled = 0): Revision => ({
  dot,
  settled,
  prunable: 0,
  renewable: 0,
  aheadMs: 0,
  nowMs: 1,
  key: {
    absentOrigin: undefined,
    reapedBefore: undefined,
    hiddenRows: { clock: new Map(), isAwaiting: false },
    isManyRows: false,
  },
});

const merge = (...sets: ElementSet[]): ElementSet => new ElementVersions('hash', sets).merge(0, 1);
const elementIn = (set: ElementSet, name: string) => set.elements.find((each) => each.name === name);
const entriesIn = (set: ElementSet, name: string) => entriesOf('hash', elementIn(set, name), set.histories.get(name));

function stateOf(set: ElementSet): unknown {
  const texts = (name: string) =>
    entriesIn(set, name).map((entry) =>
      JSON.stringify(entry, Object.keys(entry).concat('actor', 'counter', 'data').sort()),
    );
  return [[...set.clock].sort(), NAMES.map((name) => [elementIn(set, name), texts(name).sort()])];
}

function write(set: ElementSet, kind: string, name: string, amount: number, dot: Dot): ElementSet {
  const before = elementIn(set, name);
  if (before === undefined && (kind === 'remove' || kind === 'expire')) return set;
  const sum = Number(before?.value ?? 0) + (kind === 'increment' ? amount : 0);
  const expiryMs = kind === 'expire' ? 1_000 * amount : kind === 'increment' ? (before?.expiryMs ?? 0) : 0;
  const after =
    kind === 'remove' ? undefined : { name, dot, expiryMs, value: Buffer.from(`${kind === 'set' ? amount : sum}`) };
  const intent = ({ increment: { kind: 'increment', by: `${amount}` }, expire: { kind: 'expire' } } as const)[kind];
  const entries = applyWrites('hash', entriesIn(set, name), [{ name, dot, before, after, intent }], revisionAt(dot));
  const element = readElement('hash', name, entries, 1);
  const [history, histories] = [historyFor('hash', entries, element), new Map(set.histories)];
  if (history === undefined) histories.delete(name);
  else histories.set(name, history);
  const elements = [...set.elements.filter((each) => each !== before), ...(element ? [element] : [])];
  return { clock: new Map(set.clock).set(dot.actor, dot.counter), elements, histories };
}

const STEP = fc.record({
  kind: fc.constantFrom('set', 'increment', 'increment', 'expire', 'remove', 'receive', 'receive'),
  writer: fc.nat(3),
  name: fc.constantFrom(...NAMES),
  amount: fc.integer({ min: 1, max: 99 }),
});

/** Three of the versions that four writers have held, who receive each other's current or earlier ones. */
const VERSIONS = fc
  .tuple(fc.array(STEP, { minLength: 8, maxLength: 60 }), fc.tuple(fc.nat(20), fc.nat(20), fc.nat(20)))
  .map(([steps, picks]) => {
    const [current, all] = [[EMPTY, EMPTY, EMPTY, EMPTY], [EMPTY]];
    for (const [at, { kind, writer, name, amount }] of steps.entries()) {
      current[writer] =
        kind === 'receive'
          ? merge(current[writer], all[amount % all.length])
          : write(current[writer], kind, name, amount, dotOf(writer, at + 1));
      all.unshift(current[writer]);
    }
    return picks.map((pick) => all[pick % all.length]);
  });

const LAWS: Record<string, (a: ElementSet, b: ElementSet, c: ElementSet) => ElementSet[]> = {
  commutative: (a, b) => [merge(a, b), merge(b, a)],
  associative: (a, b, c) => [merge(merge(a, b), c), merge(a, merge(b, c)), merge(a, b, c)],
  idempotent: (a, b) => [merge(a, b), merge(merge(a, b), b), merge(a, a, b)],
};

for (const [law, results] of Object.entries(LAWS)) {
  test(`the merge of elements, increments and TTLs is ${law}`, async (t) => {
    const property = fc.property(VERSIONS, ([a, b, c]) => {
      const [first, ...others] = results(a, b, c).map(stateOf);
      for (const other of others) t.deepEqual(other, first);
    });
    await fc.assert(property, { numRuns: 500 });
  });
}

function countedByWriters(count: number): Entry[] {
  let entries: Entry[] = [];
  for (let at = 1; at <= count; at++) entries = withIncrement(entries, '1', dotOf(at, at), 0, NUMBERS) ?? [];
  return entries;
}

test('a value has a limited number of subtotals, and those that have long been idle are combined', (t) => {
  const entries = countedByWriters(SUBTOTALS_MAX);
  t.is(`${mergedValue('hash', entries, 0)}`, `${SUBTOTALS_MAX}`);
  t.is(withIncrement(entries, '1', dotOf(0, 1_000), 0, NUMBERS), undefined);
  const later = 2 * SUBTOTAL_IDLE;
  const combined = withIncrement(entries, '1', dotOf(0, later), later, NUMBERS) ?? [];
  t.deepEqual([`${mergedValue('hash', combined, 0)}`, combined.filter(isSubtotal).length], [`${SUBTOTALS_MAX + 1}`, 2]);
});

test('the newest markers stay until they are settled', (t) => {
  const markers = Array.from({ length: MARKERS_MAX + 5 }, (_, at) =>
    keepOnly(withIncrement([], '1', dotOf(at + 1, 1), 0, NUMBERS) ?? [], () => false, dotOf(0, at + 2)),
  ).flat();
  const left = (settled: number) => withoutSpentMarkers(markers, revisionAt(dotOf(0, 1_000), settled)).filter(isMarker);
  t.deepEqual(left(0), markers.slice(5).reverse());
  t.deepEqual(left(999), []);
});
