/** Pure functions that remove obsolete versions from element rows, for the sweep (`element-sweep.ts`). */

import { isLiveRecord } from '../storage/cache/record.js';
import { type ActorId, actorBytes } from '../versioning/actor.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../versioning/codec.js';
import { encodeReplacing, highestCounter, newestDot, siblingCount } from '../versioning/encoded.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { DELETED } from './element-rows.js';

/**
 * The actor for sweep tombstones, shared by all nodes. It writes nothing else, so its dots never supersede an element
 * that the sweep has not seen. The row therefore need not be in memory, and may have changed since it was read.
 */
const SWEEPER = 'fffffffe00000000' as ActorId;
const SWEEPER_BYTES = actorBytes(SWEEPER);

/**
 * Returns the row without its obsolete siblings, or undefined if it has none. `mint` must return a counter greater than
 * its argument.
 */
export function withoutObsolete(
  isObsolete: (dot: Dot) => boolean,
  object: ObjectBytes,
  mint: (seen: number) => number,
): ObjectBytes | undefined {
  if (!isLiveRecord(object)) return undefined;
  const deleted = (): ObjectBytes => encodeReplacing(object, SWEEPER_BYTES, mint(highestCounter(object)), DELETED);
  if (siblingCount(object) === 1) return isObsolete(newestDot(object)) ? deleted() : undefined;
  const { clock, siblings } = decodeObject(object);
  const left = siblings.filter(({ dot }) => !isObsolete(dot));
  if (left.length === siblings.length) return undefined;
  return left.every(({ tombstone }) => tombstone) ? deleted() : encodeObject({ clock, siblings: left });
}

/** Returns a `mint` function for `withoutObsolete`. It reuses one counter for as long as that is high enough. */
export function sweepCounters(hybridClock: HybridClock): (seen: number) => number {
  let counter = hybridClock.next();
  return (seen) => {
    if (seen >= counter) {
      hybridClock.observe(seen);
      counter = hybridClock.next();
    }
    return counter;
  };
}

/** The highest counter in the clock of a collection's rows, apart from the sweep's own tombstones. */
export function newestClientWrite(clock: VersionVector): number {
  return Math.max(0, ...Array.from(clock, ([actor, counter]) => (actor === SWEEPER ? 0 : counter)));
}
