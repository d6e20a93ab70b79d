/**
 * HOT PATH. Applies a database flush to an object. Only siblings with counters above the flush watermark survive, and
 * the clock is unchanged. An object with no survivors is removed.
 *
 * The newest sibling has the highest counter in the clock, because a write observes the counters it supersedes. An
 * object with no survivors therefore refers only to flushed writes, and removing it loses nothing that a merge needs.
 * This makes flushing commute with `join`, as a property test checks.
 *
 * A modified value is flushed together with its origin. Otherwise an increment or `EXPIRE` on a node unaware of the
 * flush would resurrect the flushed value. Such a write cannot have superseded a survivor, because its origin is the
 * newest write it saw. Likewise, an element row that such a node has only merged is flushed with its entries.
 */

import { readU64 } from '../bytes/words.js';
import { ACTOR_BYTES } from './actor.js';
import { type ObjectBytes, SIBLING_HEADER_BYTES, siblingHistory, siblingIsTombstone, siblingKind } from './codec.js';
import { objectLength, siblingCount, siblingEnd, siblingsOffset } from './encoded.js';
import { epochCounterIn } from './format-10/counter.js';
import { COUNTER } from './kinds.js';
import { isRowHistoryUpTo, originCounterIn } from './merging/history.js';

/** Whether the whole object was written before the flush: no sibling is above the watermark `upTo`. */
export function isFlushed(object: ObjectBytes, upTo: number): boolean {
  const count = siblingCount(object);
  if (count === 0) return false;
  let at = siblingsOffset(object);
  // Siblings are ordered from the newest to the oldest.
  if (counterAt(object, at) <= upTo) return true;
  for (let left = count; left > 0; left--) {
    if (!isSiblingFlushed(object, at, upTo)) return false;
    at = siblingEnd(object, at);
  }
  return true;
}

/**
 * Drops the siblings at or below the watermark. Returns the same buffer if all survive, and undefined if none does.
 * Trailing bytes (record metadata) are preserved.
 */
export function survivorsOf(object: ObjectBytes, upTo: number): ObjectBytes | undefined {
  const count = siblingCount(object);
  let at = siblingsOffset(object);
  let flushed = 0;
  for (let left = count; left > 0; left--) {
    if (isSiblingFlushed(object, at, upTo)) flushed++;
    at = siblingEnd(object, at);
  }
  if (flushed === 0) return object;
  return flushed === count ? undefined : copySurvivors(object, upTo, count - flushed);
}

/** Copies the object with only its surviving siblings. `kept` is their count. */
function copySurvivors(object: ObjectBytes, upTo: number, kept: number): ObjectBytes {
  let at = siblingsOffset(object);
  const parts = [object.subarray(0, at)];
  for (let left = siblingCount(object); left > 0; left--) {
    const end = siblingEnd(object, at);
    if (!isSiblingFlushed(object, at, upTo)) parts.push(object.subarray(at, end));
    at = end;
  }
  const result = Buffer.concat([...parts, object.subarray(objectLength(object))]);
  result.writeUInt16LE(kept, 2);
  return result;
}

function isSiblingFlushed(object: ObjectBytes, sibling: number, upTo: number): boolean {
  if (counterAt(object, sibling) <= upTo) return true;
  if (upTo === 0) return false;
  if (siblingKind(object, sibling) === COUNTER) return epochCounterIn(object, sibling + SIBLING_HEADER_BYTES) < upTo;
  const history = siblingHistory(object, sibling);
  if (history === undefined) return false;
  return originCounterIn(history) < upTo || (!siblingIsTombstone(object, sibling) && isRowHistoryUpTo(history, upTo));
}

function counterAt(object: ObjectBytes, sibling: number): number {
  return readU64(object, sibling + ACTOR_BYTES);
}
