/** Merges the headers of large collections among an object's siblings. */

import { collectionTypeOf, tombstoneClock } from '../collection.js';
import { keyExpiryOf } from '../collection-expiry.js';
import { decodeHeader, encodeHeader } from '../large-collection.js';
import type { Sibling, VersionVector } from '../object.js';
import { isLive, joinClocks, newerDotFirst } from '../object.js';

const EMPTY_CLOCK: VersionVector = new Map();

/**
 * Merges headers of the same type into the newest, which then hides every row hidden by any of them or by a tombstone
 * in `others`. The header wins over a concurrent delete or a concurrent small collection of the same type (of kind
 * `smallKind`), because those writes have not seen all elements. Pure.
 */
export function foldHeaders(
  siblings: readonly Sibling[],
  others: readonly Sibling[],
  nowMs: number,
  smallKind: number,
): readonly Sibling[] {
  const [newest] = siblings;
  if (newest === undefined) return others;
  const { type } = decodeHeader(newest.value);
  let [hidden, grownFrom] = [tombstoneClock(others), EMPTY_CLOCK];
  let isMixed = false;
  for (const sibling of siblings) {
    const header = decodeHeader(sibling.value);
    isMixed ||= header.type !== type || header.isMixed === true;
    if (header.type !== type || !isLive(sibling, nowMs)) continue;
    hidden = joinClocks(hidden, header.hidden);
    grownFrom = joinClocks(grownFrom, header.grownFrom);
  }
  const isPart = ({ kind, tombstone, value }: Sibling): boolean =>
    tombstone ? value.length > 0 : kind === smallKind && collectionTypeOf(value) === type;
  // A string or a small collection may have replaced a large one whose rows are not yet swept.
  isMixed ||= others.some((other) => !other.tombstone && !isPart(other));
  const parts = isLive(newest, nowMs) ? others.filter(isPart) : [];
  const { dot } = [newest, ...parts].reduce((a, b) => (newerDotFirst(a.dot, b.dot) <= 0 ? a : b));
  // As between one-row siblings, the latest write decides when the key expires.
  const later = parts.find((part) => isLive(part, nowMs) && newerDotFirst(part.dot, newest.dot) < 0);
  const expiryMs = later === undefined ? newest.expiryMs : keyExpiryOf(later);
  const folded: Sibling = { ...newest, dot, expiryMs, value: encodeHeader({ type, hidden, grownFrom, isMixed }) };
  return [...others.filter((other) => !parts.includes(other)), folded].sort((a, b) => newerDotFirst(a.dot, b.dot));
}
