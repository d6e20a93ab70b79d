/** Merges the collections among an object's siblings. */
import {
  ARRAY_CURSOR,
  type Collection,
  decodeCollection,
  decodeSeen,
  encodeSeen,
  mergeCollections,
  withoutSeen,
} from './collection.js';
import { encodeWithExpiry, keyExpiryOf } from './collection-expiry.js';
import type { FoldedSibling } from './counter-fold.js';
import { isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from './object.js';

/**
 * Merges collections of the same type into one value, dropping elements observed by tombstones in `others`. The result
 * takes the dot and expiry of the newest collection. Collections of other types remain separate siblings, and the
 * newest value wins. Pure.
 */
export function foldCollections(
  siblings: readonly Sibling[],
  others: readonly FoldedSibling[],
  nowMs: number,
): readonly FoldedSibling[] {
  const [newest] = siblings;
  if (newest === undefined) return others;
  const seen = tombstoneClock(others);
  if (!siblings.some((sibling) => isLive(sibling, nowMs))) return sortNewestFirst([...others, newest]);
  // Include collections whose elements expired but whose key did not, since their clocks still record deletions.
  const live = siblings.filter((sibling) => isLive({ ...sibling, expiryMs: keyExpiryOf(sibling) }, nowMs));
  const [first] = live;
  if (first === undefined || (live.length === 1 && seen.size === 0))
    return sortNewestFirst([...others, first ?? newest]);
  let merged: Collection | undefined;
  const otherTypes: Sibling[] = [];
  for (const sibling of live) {
    const collection = withoutSeen(decodeCollection(sibling.value), seen);
    if (merged === undefined) merged = collection;
    else if (merged.type === collection.type) merged = mergeCollections(merged, collection);
    else otherTypes.push(sibling);
  }
  if (merged === undefined) return others;
  const isEmpty = isEmptyCollection(merged);
  const { kind, ...plain } = first;
  const folded: FoldedSibling = isEmpty
    ? { ...plain, tombstone: true, expiryMs: 0, value: encodeSeen(merged.clock) }
    : { ...first, ...encodeWithExpiry(merged, keyExpiryOf(first)) };
  // A delete removes only the elements it observed. Drop its tombstone, which would hide the surviving elements if it
  // is newer.
  const remaining = isEmpty ? others : others.filter(({ tombstone, value }) => !tombstone || value.length === 0);
  return sortNewestFirst([...remaining, folded, ...otherTypes]);
}

/** An array with only its cursor counts as empty. This happens when two replicas each delete part of it. */
function isEmptyCollection({ type, elements }: Collection): boolean {
  return elements.every(({ name }) => type === 'array' && name === ARRAY_CURSOR);
}

/** Returns the joined clocks of all collection tombstones in `values`. */
export function tombstoneClock(values: readonly FoldedSibling[]): VersionVector {
  let seen: VersionVector = new Map();
  for (const { tombstone, value } of values) {
    if (tombstone && value.length > 0) seen = joinClocks(seen, decodeSeen(value));
  }
  return seen;
}

function sortNewestFirst(values: FoldedSibling[]): readonly FoldedSibling[] {
  return values.sort((a, b) => newerDotFirst(a.dot, b.dot));
}
