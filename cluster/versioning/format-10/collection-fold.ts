/** Merges the collections among an object's siblings. */

import { rowOf } from '../../types/table.js';
import type { CollectionType, Element } from '../collection.js';
import { type Collection, decodeCollection, encodeSeen, isEmptyCollection, tombstoneClock } from '../collection.js';
import { encodeWithExpiry, keyExpiryOf } from '../collection-expiry.js';
import { hasSeen, isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from '../object.js';
import type { FoldedSibling } from './counter-fold.js';
import { mergeSums, withoutRemoved } from './sums.js';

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

/**
 * Returns the union of the elements, minus those that either side removed. If both wrote an element, the newer write
 * wins and their increments are combined. Not associative, because the older write is forgotten.
 */
export function mergeCollections(a: Collection, b: Collection): Collection {
  const others = new Map(b.elements.map((element) => [element.name, element]));
  const elements: Element[] = [];
  for (const ours of a.elements) {
    const theirs = others.get(ours.name);
    others.delete(ours.name);
    if (theirs !== undefined) {
      const [left, right] = [
        withoutRemoved(a.type, ours, theirs, b.clock),
        withoutRemoved(a.type, theirs, ours, a.clock),
      ];
      elements.push(mergeElements(a.type, left, right));
    } else if (!hasSeen(b.clock, ours.dot)) elements.push(ours);
  }
  for (const theirs of others.values()) if (!hasSeen(a.clock, theirs.dot)) elements.push(theirs);
  if (rowOf(a.type).isSortedByName) elements.sort((x, y) => (x.name < y.name ? -1 : 1));
  return { type: a.type, clock: joinClocks(a.clock, b.clock), elements };
}

/** Returns the newer version of an element, with the increments of both versions combined. */
export function mergeElements(type: CollectionType, a: Element, b: Element): Element {
  return newerDotFirst(a.dot, b.dot) <= 0 ? mergeSums(type, a, b) : mergeSums(type, b, a);
}

/** Returns the collection without the elements covered by `seen`, the clock of a delete. */
export function withoutSeen(collection: Collection, seen: VersionVector): Collection {
  if (seen.size === 0) return collection;
  const { type, clock, elements } = collection;
  return { type, clock: joinClocks(clock, seen), elements: elements.filter(({ dot }) => !hasSeen(seen, dot)) };
}

function sortNewestFirst(values: FoldedSibling[]): readonly FoldedSibling[] {
  return values.sort((a, b) => newerDotFirst(a.dot, b.dot));
}
