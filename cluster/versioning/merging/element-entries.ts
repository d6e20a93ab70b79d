/** Reads an element or a string from its entries (rule 2), and applies writes to them. Pure. */

import { DECIMALS } from '../../types/arithmetic.js';
import { rowOf } from '../../types/table.js';
import type { ValueRules } from '../../types/type-row.js';
import type { CollectionType, Element } from '../collection.js';
import { encodeSums } from '../format-10/sums.js';
import { uniteSketches } from '../hyperloglog/sketch.js';
import { type Dot, isSameDot, newerDotFirst } from '../object.js';
import { type Entry, type EntrySet, isData, isMarker, isTtl, RANK, survivingEntries } from './entries.js';
import { withCombinedTotals } from './format-10-totals.js';
import { expiryMsOf, lifetimeOf, ttlOf, ttlsAfterWrite } from './lifetime.js';
import type { Revision } from './revision.js';
import { amountOf, isSubtotal, keepOnly, withIncrement, withoutSpentMarkers } from './subtotals.js';

export type ValueType = CollectionType | 'string';

/** What a write does, unless it simply assigns the element or removes it. */
export type Intent =
  | { readonly kind: 'increment'; readonly by: string }
  /** Changes only the TTL. */
  | { readonly kind: 'expire' }
  /** Changes only the value. */
  | { readonly kind: 'assign' };

export interface ElementWrite {
  readonly name: string;
  readonly dot: Dot;
  readonly before: Element | undefined;
  readonly after: Element | undefined;
  readonly intent: Intent | undefined;
}

/** Stands in where the type is unknown and no value is computed. Its entries include TTLs, so none is overlooked. */
export const ANY_TYPE: CollectionType = 'hash';

const STRINGS: ValueRules = { arithmetic: DECIMALS, join: uniteSketches };

function rulesOf(type: ValueType): ValueRules {
  return type === 'string' ? STRINGS : rowOf(type);
}

/** The entries of an element that is stored without any. */
export function plainEntries(type: CollectionType, { dot, value, expiryMs, sums }: Omit<Element, 'name'>): Entry[] {
  const assignment = { kind: 'assignment', dot, value, totals: sums && encodeSums(sums) } as const;
  return rowOf(type).hasElementTtls ? [assignment, ttlOf(dot, RANK.inherited, expiryMs, 0, dot.counter)] : [assignment];
}

/** Whether `plainEntries` can restore the entries from the element. */
export function arePlain(type: CollectionType, entries: readonly Entry[], { dot }: Element): boolean {
  const isPlain = (entry: Entry): boolean =>
    isTtl(entry)
      ? entry.rank === RANK.inherited && entry.born === dot.counter
      : entry.kind === 'assignment' && entry.totals === undefined;
  return (
    entries.length === (rowOf(type).hasElementTtls ? 2 : 1) &&
    entries.every((each) => isSameDot(each.dot, dot) && isPlain(each))
  );
}

/** `survivingEntries`, for sets that may hold numbers of format 10. */
export function survivingValueEntries(type: ValueType, a: EntrySet, b: EntrySet): Entry[] {
  return survivingEntries(...withCombinedTotals(type, a, b));
}

/**
 * The newest assignment, or the join of all, plus all increments, of the entries from the counter `cutoff` on.
 * Undefined if there are none.
 */
export function mergedValue(type: ValueType, entries: readonly Entry[], cutoff: number, name = ''): Buffer | undefined {
  const data = entries.filter(isData).filter(({ dot }) => dot.counter >= cutoff);
  if (data.length === 0) return undefined;
  data.sort((a, b) => newerDotFirst(a.dot, b.dot));
  const [newest, ...older] = data.flatMap((entry) => (entry.kind === 'assignment' ? [entry.value] : []));
  const { arithmetic: numbers, join } = rulesOf(type);
  const assigned = join === undefined || older.length === 0 ? newest : join(newest, older, name);
  const subtotals = data.filter(isSubtotal);
  if (assigned !== undefined && (subtotals.length === 0 || !numbers.isNumber(assigned))) return assigned;
  const start = assigned === undefined ? '0' : numbers.read(assigned);
  return numbers.write(subtotals.reduceRight((sum, each) => numbers.add(sum, amountOf(entries, each, numbers)), start));
}

/** Returns undefined if the element is absent or has expired. */
export function readElement(
  type: CollectionType,
  name: string,
  entries: readonly Entry[],
  nowMs: number,
): Element | undefined {
  const lifetime = lifetimeOf(entries.filter(isTtl), nowMs);
  const value = mergedValue(type, entries, lifetime.cutoff, name);
  if (value === undefined) return undefined;
  const dot = lastWriteOf(entries);
  return dot && { name, value, dot, expiryMs: expiryMsOf(lifetime) };
}

/** The dot of the newest entry that a client has written. */
export function lastWriteOf(entries: readonly Entry[]): Dot | undefined {
  let last: Dot | undefined;
  for (const entry of entries) {
    if (!isMarker(entry) && (last === undefined || newerDotFirst(entry.dot, last) < 0)) last = entry.dot;
  }
  return last;
}

/** Whether an expired field has a TTL that has not passed. It then returns if a deletion removes the other TTLs. */
export function hasRunningTtl(entries: readonly Entry[], nowMs: number): boolean {
  return entries.some((entry) => isTtl(entry) && entry.deadlineMs > nowMs);
}

/**
 * Applies a write to the data among `entries`, and drops their TTLs. Data from before `cutoff` is removed. `value` is
 * the result that the client has seen.
 */
export function dataAfterWrite(
  type: ValueType,
  entries: readonly Entry[],
  cutoff: number,
  { dot, intent, value }: { readonly dot: Dot; readonly intent: Intent | undefined; readonly value: Buffer },
  settled: number,
): Entry[] {
  if (intent !== undefined && intent.kind !== 'assign') {
    const kept = keepOnly(entries, (entry) => isData(entry) && entry.dot.counter >= cutoff, dot);
    const next =
      intent.kind === 'expire' ? kept : withIncrement(kept, intent.by, dot, settled, rulesOf(type).arithmetic);
    if (next !== undefined) return next;
  }
  return [...keepOnly(entries, () => false, dot), { kind: 'assignment', dot, value }];
}

export function applyWrites(
  type: CollectionType,
  entries: readonly Entry[],
  writes: readonly ElementWrite[],
  revision: Revision,
): readonly Entry[] {
  return writes.reduce(
    (before, write) => withoutSpentMarkers(applyWrite(type, before, write, revision), revision),
    entries,
  );
}

function applyWrite(type: CollectionType, entries: readonly Entry[], write: ElementWrite, revision: Revision): Entry[] {
  const { dot, before, after, intent } = write;
  if (after === undefined) return keepOnly(entries, () => false, dot);
  if (intent === undefined) return [...keepOnly(entries, () => false, dot), ...plainEntries(type, after)];
  // The command saw the element, even if it has expired by the time of the commit.
  const nowMs = before?.expiryMs ? Math.min(revision.nowMs, before.expiryMs - 1) : revision.nowMs;
  const lifetime = before && lifetimeOf(entries.filter(isTtl), nowMs);
  const cutoff = lifetime?.cutoff ?? Number.POSITIVE_INFINITY;
  const data = dataAfterWrite(type, entries, cutoff, { dot, intent, value: after.value }, revision.settled);
  if (!rowOf(type).hasElementTtls) return data;
  const { inherited, set } = ttlsAfterWrite(
    lifetime,
    dot,
    revision.aheadMs,
    intent.kind === 'expire' ? after.expiryMs : undefined,
  );
  return [...data, inherited, ...set];
}
