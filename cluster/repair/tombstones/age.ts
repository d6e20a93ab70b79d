/** Decides what may be forgotten. Pure. A record's note may follow the bytes of the object. */
import {
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingExpiryMs,
  siblingIsTombstone,
  siblingValueBytes,
} from '../../versioning/codec.js';
import { highestCounter, newestLiveSibling, siblingCount, siblingsOffset } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';

/**
 * How old a deletion must be before it is reaped: the grace, plus the possible difference between the times of this
 * node, of the writer, and of a node that was away for as long as the grace.
 */
export function reapingAgeMs(graceMs: number, clockDriftMaxMs: number): number {
  return graceMs + 2 * clockDriftMaxMs;
}

/** Whether a client would find nothing, because the newest write was a deletion or has expired. */
export function fateOf(object: ObjectBytes, nowMs: number): 'live' | 'deleted' | 'expired' {
  if (newestLiveSibling(object, nowMs) >= 0) return 'live';
  return siblingCount(object) > 0 && siblingExpiryMs(object, siblingsOffset(object)) !== 0 ? 'expired' : 'deleted';
}

/**
 * Whether the object has only tombstones and expired siblings, and everything in it is older than `ageMs`: the writes
 * in its clock, whose age `counters` tells, and the expiries.
 */
export function isReapable(
  object: ObjectBytes,
  nowMs: number,
  counters: Pick<HybridClock, 'ageMs'>,
  ageMs: number,
): boolean {
  if (counters.ageMs(highestCounter(object)) <= ageMs) return false;
  const beforeMs = nowMs - ageMs;
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    const expiryMs = siblingExpiryMs(object, at);
    if (expiryMs === 0 ? !siblingIsTombstone(object, at) : expiryMs >= beforeMs) return false;
    at += SIBLING_HEADER_BYTES + siblingValueBytes(object, at);
  }
  return true;
}
