/**
 * The head of a collection that is so large that its elements have rows of their own.
 *
 * ```
 *   value of a sibling:  0 u8 | type u8 | V u8 | V × (actor 8 bytes | counter u64)        ordered by actor
 * ```
 *
 * What the clock has seen of the rows is hidden: it belongs to collections that were under this key before. So a deletion takes one
 * write, however many elements there are, and what was added elsewhere at the same time stays.
 */
import { type CollectionType, collectionTypeOf, decodeSeen, encodeSeen, TYPES } from './collection.js';
import { seenBy } from './collection-fold.js';
import type { FoldedSibling } from './counter-fold.js';
import { isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from './object.js';

export interface LargeHead {
  readonly type: CollectionType;
  readonly hidden: VersionVector;
}

const TYPE_END = 2;
const NOTHING_HIDDEN: VersionVector = new Map();

export function encodeHead({ type, hidden }: LargeHead): Buffer {
  return Buffer.concat([Buffer.of(0, TYPES.indexOf(type)), encodeSeen(hidden)]);
}

export function decodeHead(value: Buffer): LargeHead {
  return {
    type: TYPES[value[1]] ?? 'hash',
    hidden: value[TYPE_END] === 0 ? NOTHING_HIDDEN : decodeSeen(value.subarray(TYPE_END)),
  };
}

/** Why the value of a sibling is no such head. Undefined if it is one. */
export function headFault(value: Buffer): string | undefined {
  if (value.length <= TYPE_END || value[0] !== 0) return 'head of a collection is cut off';
  if (value[1] >= TYPES.length) return `collections of type ${value[1]} are not known`;
  const seen = value.subarray(TYPE_END);
  return encodeSeen(decodeSeen(seen)).equals(seen) ? undefined : 'head of a collection is not in its one form';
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
  let hidden = seenBy(others);
  for (const sibling of siblings) {
    const head = decodeHead(sibling.value);
    if (head.type === type && isLive(sibling, nowMs)) hidden = joinClocks(hidden, head.hidden);
  }
  const isPart = ({ kind, tombstone, value }: FoldedSibling): boolean =>
    tombstone ? value.length > 0 : kind === smallKind && collectionTypeOf(value) === type;
  const parts = isLive(newest, nowMs) ? others.filter(isPart) : [];
  const { dot } = [newest, ...parts].reduce((a, b) => (newerDotFirst(a.dot, b.dot) <= 0 ? a : b));
  const folded: FoldedSibling = { ...newest, dot, value: encodeHead({ type, hidden }) };
  return [...others.filter((other) => !parts.includes(other)), folded].sort((a, b) => newerDotFirst(a.dot, b.dot));
}
