/**
 * Merges the counters among an object's siblings. Concurrent increments are summed. Against other writes, a counter is
 * ordered by its epoch, because increments belong to the value they were applied to.
 */

import { decimalText, parseDecimal } from '../../types/decimal.js';
import { type Dot, isLive, NEVER_WRITTEN, newerDotFirst, type Sibling } from '../object.js';
import { type Counter, counterValue, decodeCounter, epochOfExpiry, mergeCounters } from './counter.js';

/**
 * A value that a read may return: one sibling, or the merge of all counters with the same epoch. `value` is in
 * client-visible form.
 */
export interface FoldedSibling extends Sibling {
  /** The ordering key: the sibling's dot, or a counter's epoch. */
  readonly dot: Dot;
  readonly counter?: Counter;
  /** Undefined for strings. */
  readonly kind?: number;
}

/**
 * Merges the counters in `siblings` with the object's other values as of `nowMs`. Returns the values newest first.
 * Pure.
 */
export function foldCounters(
  siblings: readonly Sibling[],
  others: readonly FoldedSibling[],
  nowMs: number,
): readonly FoldedSibling[] {
  const values = [...others];
  let unattached: FoldedSibling | undefined;
  for (const { expiryMs, value } of siblings) {
    const counter = decodeCounter(value);
    const counted = toFolded(counter, expiryMs);
    if (counter.epoch === undefined) {
      unattached = unattached === undefined ? counted : merged(unattached, counted);
      continue;
    }
    const at = values.findIndex((other) => newerDotFirst(other.dot, counted.dot) === 0);
    const same = values[at];
    if (same === undefined) values.push(counted);
    else values[at] = same.counter === undefined ? counted : merged(same, counted);
  }
  values.sort((a, b) => newerDotFirst(a.dot, b.dot));
  if (values.length > 1) attachToReaped(values, nowMs);
  if (unattached === undefined) return values;
  const [newest, ...older] = values;
  if (newest === undefined) return [unattached];
  const onto = asCounter(newest, nowMs);
  // Ignore the increments if the newest value is not numeric.
  return onto === undefined ? values : [merged(onto, unattached), ...older];
}

/**
 * Converts a value to the counter that an increment starts from, which is zero for a deleted or expired value. Returns
 * undefined if the value is not numeric.
 */
export function asCounter(folded: FoldedSibling, nowMs: number): FoldedSibling | undefined {
  const { dot, tombstone, expiryMs, value, counter } = folded;
  if (!isLive(folded, nowMs)) {
    const isDeleted = tombstone && expiryMs === 0;
    return toFolded(startingAt(isDeleted ? dot : epochOfExpiry(dot.counter, expiryMs)), 0);
  }
  if (counter !== undefined) return folded;
  const number = parseDecimal(value);
  if (number === undefined || number === 'infinite') return undefined;
  return {
    dot,
    tombstone,
    expiryMs,
    value,
    counter: { ...startingAt(dot), base: number.units, scale: number.scale, expirySetAt: dot.counter },
  };
}

/** Returns a zero counter. `epoch` is undefined if unknown. */
export function startingAt(epoch: Dot | undefined): Counter {
  return { epoch, scale: 0, base: 0n, totals: new Map(), expirySetAt: 0 };
}

/**
 * Adds a counter that began on a missing key to the newest value, if that value's epoch may have been reaped by then.
 */
function attachToReaped(values: FoldedSibling[], nowMs: number): void {
  const at = values.findLastIndex(({ counter }) => counter?.reapedBefore !== undefined);
  if (at < 1) return;
  const { counter } = values[at];
  const onto = asCounter(values[0], nowMs);
  if (counter?.reapedBefore === undefined || onto === undefined || onto.dot.counter >= counter.reapedBefore) return;
  const [begun] = values.splice(at, 1);
  values[0] = merged(onto, { ...begun, counter: { ...counter, epoch: undefined } });
}

function toFolded(counter: Counter, expiryMs: number): FoldedSibling {
  const value = Buffer.from(decimalText(counterValue(counter)), 'latin1');
  return { dot: counter.epoch ?? NEVER_WRITTEN, tombstone: false, expiryMs, value, counter };
}

function merged(a: FoldedSibling, b: FoldedSibling): FoldedSibling {
  if (a.counter === undefined || b.counter === undefined) throw new Error('only counters merge');
  const [earlier, later] = a.counter.expirySetAt < b.counter.expirySetAt ? [a, b] : [b, a];
  const isTie = a.counter.expirySetAt === b.counter.expirySetAt;
  const expiryMs = isTie ? Math.max(earlier.expiryMs, later.expiryMs) : later.expiryMs;
  return toFolded(mergeCounters(a.counter, b.counter), expiryMs);
}
