/** HOT PATH. Finds the deadlines in an object: those of the key, also once it has expired, and of a small hash's fields. */

import {
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingExpiryMs,
  siblingIsTombstone,
  siblingKind,
  siblingsIn,
} from './codec.js';
import { decodeCollection, lastFieldExpiryMs } from './collection.js';
import { siblingCount, siblingEnd, siblingsOffset } from './encoded.js';
import { COLLECTION } from './kinds.js';

/** Returns the latest deadline that is not after `upToMs`, as Unix time in ms, or 0 if there is none. */
export function lastDeadlineMs(object: ObjectBytes, upToMs = Number.POSITIVE_INFINITY): number {
  let lastMs = 0;
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    const expiryMs = siblingExpiryMs(object, at);
    if (expiryMs > lastMs && expiryMs <= upToMs) lastMs = expiryMs;
    if (siblingKind(object, at) === COLLECTION)
      lastMs = Math.max(lastMs, lastFieldExpiryMs(object, at + SIBLING_HEADER_BYTES, upToMs));
    if (left > 1) at = siblingEnd(object, at);
  }
  return lastMs;
}

/** Returns the latest deadline of a value that a replica has replaced with a tombstone (`expired.ts`), or 0. */
export function strippedDeadlineMs(object: ObjectBytes): number {
  let lastMs = 0;
  for (let left = siblingCount(object), at = siblingsOffset(object); left > 0; left--, at = siblingEnd(object, at)) {
    if (siblingIsTombstone(object, at)) lastMs = Math.max(lastMs, siblingExpiryMs(object, at));
  }
  return lastMs;
}

/** Returns the first deadline of a small hash's field that is after `afterMs`, or infinity. */
export function nextFieldDeadlineMs(object: ObjectBytes, afterMs: number): number {
  let nextMs = Number.POSITIVE_INFINITY;
  for (const { kind, value } of siblingsIn(object)) {
    if (kind !== COLLECTION || lastFieldExpiryMs(value, 0, nextMs) <= afterMs) continue;
    for (const { expiryMs } of decodeCollection(value).elements)
      if (expiryMs > afterMs) nextMs = Math.min(nextMs, expiryMs);
  }
  return nextMs;
}
