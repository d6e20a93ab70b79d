import test from 'ava';
import * as fc from 'fast-check';
import type { VersioningDependencies } from '../../../../cluster/quorum/dependencies.js';
import { PUT_CLOCK_ENTRIES_MAX } from '../../../../cluster/quorum/limits.js';
import { isPlainReplacement, successorOf } from '../../../../cluster/quorum/successor.js';
import { type ActorId, actorBytes } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { hasSeen, put, truncateClock, type VersionedObject } from '../../../../cluster/versioning/object.js';
import { byMode } from '../../../run-mode.js';
import { ACTORS, type AnyWritten, anyClock, anyWritten, inOrder, reachableObject } from '../versioning/objects.js';

const FIRST_COUNTER = 5_000_000_000_000;
const NEW_ACTOR = 'ee'.repeat(8) as ActorId;

const anyActor = fc.constantFrom(NEW_ACTOR, ...ACTORS);
const anyMembers = fc.subarray([...ACTORS]).map((members) => new Set<ActorId>(members));
const anyCurrent = fc.option(reachableObject);
const anyContext = fc.option(anyClock, { nil: undefined });
const anyValues = fc.array(anyWritten, { minLength: 1, maxLength: 3 });

function mintingFor(actor: ActorId, clockEntriesMax: number, members: ReadonlySet<ActorId>) {
  let counter = FIRST_COUNTER;
  return {
    actor: actorBytes(actor),
    hybridClock: { next: () => counter++ },
    clockEntriesMax,
    isMember: (id: ActorId) => members.has(id),
    site: { isLinked: false },
  };
}

function encodeSuccessor(
  current: Buffer | null,
  context: ReadonlyMap<ActorId, number> | undefined,
  written: readonly AnyWritten[],
  minting: ReturnType<typeof mintingFor>,
) {
  const node = { ...minting, counters: { clock_truncations: 0 } } as unknown as VersioningDependencies;
  const record = successorOf(node, current, context, written, minting.actor);
  return { record, truncated: node.counters.clock_truncations > 0 };
}

/** Applies the put to the reference model. The first value uses the context, and the rest become its siblings. */
function modelPut(
  current: VersionedObject | null,
  context: ReadonlyMap<ActorId, number> | undefined,
  written: readonly AnyWritten[],
  actor: ActorId,
): VersionedObject {
  let object = current ?? undefined;
  written.forEach((value, i) => {
    object = put(object, i === 0 ? context : new Map(), { dot: { actor, counter: FIRST_COUNTER + i }, ...value });
  });
  return object ?? { clock: new Map(), siblings: [] };
}

function comparable(object: VersionedObject): unknown {
  return { ...object, clock: inOrder(object.clock) };
}

// Contexts with counters below FIRST_COUNTER, so that none covers a dot issued by the test.
const anySmallContext = anyContext.map(
  (clock) => clock && new Map([...clock].filter(([, counter]) => counter < FIRST_COUNTER)),
);

test('a put matches the reference model on both code paths', async (t) => {
  await fc.assert(
    fc.property(
      anyCurrent,
      anySmallContext,
      anyValues,
      anyActor,
      fc.integer({ min: 1, max: 9 }),
      anyMembers,
      (current, context, written, actor, clockEntriesMax, members) => {
        const encoded = current && encodeObject(current);
        const minting = mintingFor(actor, clockEntriesMax, members);
        const { record, truncated } = encodeSuccessor(encoded, context, written, minting);
        const untruncated = modelPut(current, context, written, actor);
        const expected = truncateClock(untruncated, clockEntriesMax, minting.isMember);
        if (record === undefined) {
          t.true(expected.clock.size > PUT_CLOCK_ENTRIES_MAX && expected.clock.size > (current?.clock.size ?? 0));
          return;
        }
        t.is(objectError(record), undefined);
        t.deepEqual(comparable(decodeObject(record)), comparable(expected));
        t.is(truncated, expected.clock.size < untruncated.clock.size);
      },
    ),
    { numRuns: byMode(125, 500) },
  );
});

test('a put truncates the clock to the limit, except for entries of siblings', async (t) => {
  await fc.assert(
    fc.property(anyCurrent, anySmallContext, anyValues, anyActor, fc.integer({ min: 1, max: 4 }), (...drawn) => {
      const [current, context, written, actor, clockEntriesMax] = drawn;
      const encoded = current && encodeObject(current);
      const { record } = encodeSuccessor(encoded, context, written, mintingFor(actor, clockEntriesMax, new Set()));
      if (record === undefined) return;
      const { clock, siblings } = decodeObject(record);
      t.true(clock.size <= Math.max(clockEntriesMax, new Set(siblings.map(({ dot }) => dot.actor)).size));
      for (const { dot } of siblings) t.true(hasSeen(clock, dot));
    }),
  );
});

function recordOf({ record }: { record: Buffer | undefined }): Buffer {
  if (record === undefined) throw new Error('the put was refused');
  return record;
}

test('siblings from too many actors are rejected, and a merging write succeeds', (t) => {
  const actors = Array.from({ length: PUT_CLOCK_ENTRIES_MAX }, (_, i) => `${i}`.padStart(16, '0') as ActorId);
  let current: Buffer | null = null;
  for (const actor of actors) {
    current = recordOf(encodeSuccessor(current, new Map(), [ONE], mintingFor(actor, 10, new Set())));
  }
  const minting = mintingFor(NEW_ACTOR, 10, new Set());
  t.is(encodeSuccessor(current, new Map(), [ONE], minting).record, undefined);
  const merged = decodeObject(recordOf(encodeSuccessor(current, undefined, [ONE], minting)));
  t.is(merged.siblings.length, 1);
  t.is(merged.clock.size, 10);
});

const ONE: AnyWritten = { tombstone: false, expiryMs: 0, value: Buffer.from('x') };

function objectOfClock(...entries: readonly (readonly [ActorId, number])[]): Buffer {
  return encodeObject({ clock: new Map(entries), siblings: [] });
}

test('clock truncation drops former members first, then the oldest entries', (t) => {
  const [a, b, c, d] = ACTORS as [ActorId, ActorId, ActorId, ActorId];
  const current = objectOfClock([a, 1], [b, 2], [c, 3], [d, 4]);
  const remaining = (clockEntriesMax: number): ActorId[] => {
    const minting = mintingFor(NEW_ACTOR, clockEntriesMax, new Set([a, c]));
    return [...decodeObject(recordOf(encodeSuccessor(current, undefined, [ONE], minting))).clock.keys()].sort();
  };
  t.deepEqual(remaining(5), [a, b, c, d, NEW_ACTOR].sort());
  t.deepEqual(remaining(4), [a, c, d, NEW_ACTOR].sort());
  t.deepEqual(remaining(3), [a, c, NEW_ACTOR].sort());
  t.deepEqual(remaining(2), [c, NEW_ACTOR].sort());
  t.deepEqual(remaining(1), [NEW_ACTOR]);
});

test('an oversized clock is truncated even if it already contains the actor', (t) => {
  const [a, b, c, d] = ACTORS as [ActorId, ActorId, ActorId, ActorId];
  const current = objectOfClock([a, 1], [b, 2], [c, 3], [d, 4]);
  const { record, truncated } = encodeSuccessor(current, undefined, [ONE], mintingFor(a, 2, new Set(ACTORS)));
  t.true(truncated);
  t.deepEqual([...decodeObject(recordOf({ record })).clock.keys()].sort(), [a, d].sort());
});

test('a put is a plain replacement if the clock needs no truncation', (t) => {
  const [a, b] = ACTORS as [ActorId, ActorId];
  const two = objectOfClock([a, 1], [b, 2]);
  t.true(isPlainReplacement(null, actorBytes(a), 1));
  t.true(isPlainReplacement(two, actorBytes(a), 2));
  t.true(isPlainReplacement(two, actorBytes(NEW_ACTOR), 3));
  t.false(isPlainReplacement(two, actorBytes(NEW_ACTOR), 2));
  t.false(isPlainReplacement(two, actorBytes(a), 1));
});
