/**
 * HOT PATH. What stays of a value whose time is over: a tombstone with the same dot and expiry, without the value. Each replica makes
 * it by its own clock, and nobody is told: dots, clock and fingerprint stay as they are. Of the two forms a merge keeps the value, so that
 * a clock that runs ahead takes nothing from the others.
 *
 * What a counter has counted may yet be added to what others have: it goes when the whole object has expired.
 */
import { type ObjectBytes, siblingExpiryMs, siblingIsTombstone, siblingKind, tombstoneOf } from './codec.js';
import { newestLiveSibling, siblingCount, siblingEnd, siblingsOffset } from './encoded.js';

/** When the first of the object's values expires, ms since 1970; 0: none does. */
export function firstExpiryMs(object: ObjectBytes): number {
  let firstMs = 0;
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    const expiryMs = siblingIsTombstone(object, at) ? 0 : siblingExpiryMs(object, at);
    if (expiryMs !== 0 && (firstMs === 0 || expiryMs < firstMs)) firstMs = expiryMs;
    at = siblingEnd(object, at);
  }
  return firstMs;
}

/** The object without the values that have expired at `nowMs`: itself where there is none, else a new one without what followed it. */
export function withoutExpired(object: ObjectBytes, nowMs: number): ObjectBytes {
  const firstMs = firstExpiryMs(object);
  if (firstMs === 0 || firstMs > nowMs) return object;
  const isDead = newestLiveSibling(object, nowMs) < 0;
  let at = siblingsOffset(object);
  const parts = [object.subarray(0, at)];
  let isSame = true;
  for (let left = siblingCount(object); left > 0; left--) {
    const end = siblingEnd(object, at);
    const expiryMs = siblingIsTombstone(object, at) ? 0 : siblingExpiryMs(object, at);
    const goes = expiryMs !== 0 && expiryMs <= nowMs && (isDead || siblingKind(object, at) === undefined);
    parts.push(goes ? tombstoneOf(object, at) : object.subarray(at, end));
    isSame &&= !goes;
    at = end;
  }
  return isSame ? object : Buffer.concat(parts);
}
