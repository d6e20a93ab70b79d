/** Merges siblings of which at least one has a history. Pure. */
import { isLive, newerDotFirst, type Sibling } from '../object.js';
import { foldCollectionParts, isCollectionPart } from './collection-parts.js';
import { foldOrigin, type Origin, originsOf } from './origins.js';
import { asPart } from './parts.js';

/** Returns one value for each origin of a string and for each type of collection, newest first. */
export function foldHistories(siblings: readonly Sibling[], nowMs: number): Sibling[] {
  const { collections, origins } = splitSiblings(siblings, nowMs);
  const strings = origins.filter(({ parts }) => parts.length > 0).map((origin) => foldOrigin(origin, nowMs));
  // The sort is stable, so a string comes before the deleted collection that is its origin.
  return [...strings, ...collections].sort((a, b) => newerDotFirst(a.dot, b.dot));
}

export function splitSiblings(
  siblings: readonly Sibling[],
  nowMs: number,
): { collections: Sibling[]; origins: Origin[] } {
  const parts = siblings.map(asPart);
  const strings = parts.filter((part) => !isCollectionPart(part));
  const collections = strings.length === parts.length ? [] : foldCollectionParts(parts, nowMs);
  const [newest] = collections;
  return { collections, origins: originsOf(strings, nowMs, newest && !isLive(newest, nowMs) ? newest.dot : undefined) };
}
