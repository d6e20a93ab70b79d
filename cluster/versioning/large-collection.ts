/**
 * The head of a collection that is so large that its elements have rows of their own.
 *
 * ```
 *   value of a sibling:  0 u8 | type u8 | V u8 | V × (actor 8 bytes | counter u64)        hidden, ordered by actor
 *                        V u8 | V × (actor 8 bytes | counter u64)                          grownFrom: format 9, left out if `hidden` covers it
 * ```
 *
 * What the clock has seen of the rows is hidden: it belongs to collections that were under this key before. So a deletion takes one
 * write, however many elements there are, and what was added elsewhere at the same time stays.
 */

import { type CollectionType, collectionTypeOf, decodeSeen, encodeSeen, TYPES } from './collection.js';
import { keyExpiryOf } from './collection-expiry.js';
import { seenBy } from './collection-fold.js';
import type { FoldedSibling } from './counter-fold.js';
import { covers, isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from './object.js';

export interface LargeHead {
  readonly type: CollectionType;
  readonly hidden: VersionVector;
  /** The clock of the one-row form. An element of a one-row sibling that it has seen has a row already, or was removed. */
  readonly grownFrom: VersionVector;
}

const TYPE_END = 2;
const CLOCK_ENTRY_BYTES = 16;
const EMPTY_CLOCK: VersionVector = new Map();

export function encodeHead({ type, hidden, grownFrom }: LargeHead): Buffer {
  const clocks = covers(hidden, grownFrom) ? [hidden] : [hidden, grownFrom];
  return Buffer.concat([Buffer.of(0, TYPES.indexOf(type)), ...clocks.map(encodeSeen)]);
}

export function decodeHead(value: Buffer): LargeHead {
  const end = hiddenEnd(value);
  return {
    type: TYPES[value[1]] ?? 'hash',
    hidden: value[TYPE_END] === 0 ? EMPTY_CLOCK : decodeSeen(value.subarray(TYPE_END, end)),
    grownFrom: end === value.length ? EMPTY_CLOCK : decodeSeen(value.subarray(end)),
  };
}

function hiddenEnd(value: Buffer): number {
  return TYPE_END + 1 + value[TYPE_END] * CLOCK_ENTRY_BYTES;
}

/** Why the value of a sibling is no such head. Undefined if it is one. */
export function headFault(value: Buffer): string | undefined {
  if (value.length <= TYPE_END || value[0] !== 0) return 'head of a collection is cut off';
  if (value[1] >= TYPES.length) return `collections of type ${value[1]} are not known`;
  const end = hiddenEnd(value);
  const clocks = [value.subarray(TYPE_END, end), ...(end < value.length ? [value.subarray(end)] : [])];
  return clocks.every((clock) => encodeSeen(decodeSeen(clock)).equals(clock))
    ? undefined
    : 'head of a collection is not in its one form';
}

/**
 * Heads of one type come to the newest, which hides what any of them or a deletion among the `others` hides. It stands before what the other
 * side of a cut has made of the key: that has not seen all elements. So it does before a deletion, and before a small collection of the same
 * type, whose kind is `smallKind`. Pure.
 */
export function foldHeads(
  siblings: readonly Sibling[],
  others: readonly FoldedSibling[],
  nowMs: number,
  smallKind: number,
): readonly FoldedSibling[] {
  const [newest] = siblings;
  if (newest === undefined) return others;
  const { type } = decodeHead(newest.value);
  let [hidden, grownFrom] = [seenBy(others), EMPTY_CLOCK];
  for (const sibling of siblings) {
    const head = decodeHead(sibling.value);
    if (head.type !== type || !isLive(sibling, nowMs)) continue;
    hidden = joinClocks(hidden, head.hidden);
    grownFrom = joinClocks(grownFrom, head.grownFrom);
  }
  const isPart = ({ kind, tombstone, value }: FoldedSibling): boolean =>
    tombstone ? value.length > 0 : kind === smallKind && collectionTypeOf(value) === type;
  const parts = isLive(newest, nowMs) ? others.filter(isPart) : [];
  const { dot } = [newest, ...parts].reduce((a, b) => (newerDotFirst(a.dot, b.dot) <= 0 ? a : b));
  // As between one-row siblings, the latest write decides when the key expires.
  const later = parts.find((part) => isLive(part, nowMs) && newerDotFirst(part.dot, newest.dot) < 0);
  const expiryMs = later === undefined ? newest.expiryMs : keyExpiryOf(later);
  const folded: FoldedSibling = { ...newest, dot, expiryMs, value: encodeHead({ type, hidden, grownFrom }) };
  return [...others.filter((other) => !parts.includes(other)), folded].sort((a, b) => newerDotFirst(a.dot, b.dot));
}
