/**
 * HOT PATH. Replaces expired values with tombstones that have the same dot and expiry. Each replica does this
 * independently, by its own clock, since dots, version vector and fingerprint do not change. A merge prefers the value
 * over its tombstone, so a node with a fast clock cannot remove data from other nodes.
 *
 * An expired counter may still be merged with its siblings, so it is stripped only when the whole object has expired.
 */
import { type ObjectBytes, siblingExpiryMs, siblingIsTombstone, siblingKind, tombstoneOf } from './codec.js';
import { newestLiveSibling, siblingCount, siblingEnd, siblingsOffset } from './encoded.js';

/** Returns the earliest expiry among the object's values as Unix time in ms, or 0 if none expires. */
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

/**
 * Strips the values that have expired by `nowMs`. Returns the same buffer if nothing changes, and otherwise a copy
 * without trailing bytes.
 */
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
    const shouldStrip = expiryMs !== 0 && expiryMs <= nowMs && (isDead || siblingKind(object, at) === undefined);
    parts.push(shouldStrip ? tombstoneOf(object, at) : object.subarray(at, end));
    isSame &&= !shouldStrip;
    at = end;
  }
  return isSame ? object : Buffer.concat(parts);
}
