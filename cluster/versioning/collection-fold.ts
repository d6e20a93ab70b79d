/** What collections among the siblings of an object come to. */
import {
  ARRAY_CURSOR,
  type Collection,
  decodeCollection,
  decodeSeen,
  encodeSeen,
  mergeCollections,
  withoutSeen,
} from './collection.js';
import { keyExpiryOf, timedCollection } from './collection-expiry.js';
import type { FoldedSibling } from './counter-fold.js';
import { isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from './object.js';

/**
 * Collections of one type merge to one value, without what deletions among the `others` have seen. It is as old as the newest of them,
 * and so is its expiry. Those of another type stay beside it: the newest value decides. Pure.
 */
export function foldCollections(
  siblings: readonly Sibling[],
  others: readonly FoldedSibling[],
  nowMs: number,
): readonly FoldedSibling[] {
  const [newest] = siblings;
  if (newest === undefined) return others;
  const seen = seenBy(others);
  if (!siblings.some((sibling) => isLive(sibling, nowMs))) return inOrder([...others, newest]);
  // Where only the elements have expired, the collection still tells which ones were deleted.
  const live = siblings.filter((sibling) => isLive({ ...sibling, expiryMs: keyExpiryOf(sibling) }, nowMs));
  const [first] = live;
  if (first === undefined || (live.length === 1 && seen.size === 0)) return inOrder([...others, first ?? newest]);
  let merged: Collection | undefined;
  const beside: Sibling[] = [];
  for (const sibling of live) {
    const collection = withoutSeen(decodeCollection(sibling.value), seen);
    if (merged === undefined) merged = collection;
    else if (merged.type === collection.type) merged = mergeCollections(merged, collection);
    else beside.push(sibling);
  }
  if (merged === undefined) return others;
  const isEmpty = hasNothing(merged);
  const { kind, ...plain } = first;
  const folded: FoldedSibling = isEmpty
    ? { ...plain, tombstone: true, expiryMs: 0, value: encodeSeen(merged.clock) }
    : { ...first, ...timedCollection(merged, keyExpiryOf(first)) };
  // A deletion takes what it has seen, and does not hide what it has not, however new it is.
  const standing = isEmpty ? others : others.filter(({ tombstone, value }) => !tombstone || value.length === 0);
  return inOrder([...standing, folded, ...beside]);
}

/** Two sides may each delete a part of an array, and both keep its cursor. */
function hasNothing({ type, elements }: Collection): boolean {
  return elements.every(({ name }) => type === 'array' && name === ARRAY_CURSOR);
}

/** What the deletions of collections among these values have seen together. */
export function seenBy(values: readonly FoldedSibling[]): VersionVector {
  let seen: VersionVector = new Map();
  for (const { tombstone, value } of values) {
    if (tombstone && value.length > 0) seen = joinClocks(seen, decodeSeen(value));
  }
  return seen;
}

function inOrder(values: FoldedSibling[]): readonly FoldedSibling[] {
  return values.sort((a, b) => newerDotFirst(a.dot, b.dot));
}
