/** What the sweep (`element-sweep.ts`) makes of single rows. Pure. */

import { isLiveRecord } from '../storage/cache/record.js';
import { type ActorId, actorBytes } from '../versioning/actor.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../versioning/codec.js';
import { encodeReplacing, highestCounter, newestDot, siblingCount } from '../versioning/encoded.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { Dot } from '../versioning/object.js';
import { DELETED } from './element-rows.js';

/**
 * The actor of the tombstones that any node's sweep leaves. It writes nothing else, so a later dot of it takes the place of no element that the
 * sweep has not seen. That is why a row need not be in memory, and may have changed since it was read.
 */
const SWEEPER = 'fffffffe00000000' as ActorId;
const SWEEPER_BYTES = actorBytes(SWEEPER);

/** A row without what is over. Undefined: nothing is. `mint` gives a counter above the one that it gets. */
export function without(
  isOver: (dot: Dot) => boolean,
  object: ObjectBytes,
  mint: (seen: number) => number,
): ObjectBytes | undefined {
  if (!isLiveRecord(object)) return undefined;
  const deleted = (): ObjectBytes => encodeReplacing(object, SWEEPER_BYTES, mint(highestCounter(object)), DELETED);
  if (siblingCount(object) === 1) return isOver(newestDot(object)) ? deleted() : undefined;
  const { clock, siblings } = decodeObject(object);
  const left = siblings.filter(({ dot }) => !isOver(dot));
  if (left.length === siblings.length) return undefined;
  return left.every(({ tombstone }) => tombstone) ? deleted() : encodeObject({ clock, siblings: left });
}

/** The `mint` of `without`. Rows share a counter wherever it is high enough. */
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
