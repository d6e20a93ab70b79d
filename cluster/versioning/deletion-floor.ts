/**
 * A clock hides the rows of a deleted large collection, but only its 255 newest entries can be encoded. A clock that
 * nears this size gets a *floor*: one entry that covers the rows of all actors up to its counter, and so of those that
 * are dropped.
 */
import type { ActorId } from './actor.js';
import { type Dot, hasSeen, type VersionVector } from './object.js';

/** No row has this actor. It sorts after the actors of nodes, so encoding prefers it to those with the same counter. */
export const FLOOR = 'fffffffe00000003' as ActorId;
/** Leaves room for the entries that later writes and merges add before the rows are swept. */
const ENTRIES_ABOVE_FLOOR = 192;

export function floorOf(hidden: VersionVector): number {
  return hidden.get(FLOOR) ?? 0;
}

/** Whether a deletion with this clock covers a row last written at `dot`. */
export function isDeleted(hidden: VersionVector, dot: Dot): boolean {
  return hasSeen(hidden, dot) || dot.counter <= floorOf(hidden);
}

/** Raises the floor if the clock is long. Rows from the time `before` on may be live, so the floor stays below it. */
export function withFloor(hidden: VersionVector, before: number): VersionVector {
  if (hidden.size <= ENTRIES_ABOVE_FLOOR) return hidden;
  const counters = [...hidden.values()].sort((a, b) => b - a);
  const floor = Math.min(counters[ENTRIES_ABOVE_FLOOR], before - 1);
  return floor > floorOf(hidden) ? new Map(hidden).set(FLOOR, floor) : hidden;
}
