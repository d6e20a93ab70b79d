/**
 * Decides which tombstones and expired objects are old enough to reap. Pure. Object buffers may have trailing record
 * metadata.
 */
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
 * The minimum age for reaping a tombstone: the grace period, plus the possible clock drift among this node, the writer,
 * and a node that was down for the whole grace period.
 */
export function reapingAgeMs(graceMs: number, clockDriftMaxMs: number): number {
  return graceMs + 2 * clockDriftMaxMs;
}

/** Whether the object is live, deleted or expired, as a client would see it. */
export function livenessOf(object: ObjectBytes, nowMs: number): 'live' | 'deleted' | 'expired' {
  if (newestLiveSibling(object, nowMs) >= 0) return 'live';
  return siblingCount(object) > 0 && siblingExpiryMs(object, siblingsOffset(object)) !== 0 ? 'expired' : 'deleted';
}

/**
 * Whether all siblings are tombstones or expired, and all writes and expiry times are older than `ageMs`. `counters`
 * converts version counters to ages.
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
