/**
 * When a transaction stores a large collection, it stages the element rows before writing the header. The old header
 * would not hide them, so staged rows use a special actor and are visible only when the header's `hidden` clock is
 * exactly one below their counter:
 *
 * ```
 *   hidden[actor] = counter - 1    visible
 *   higher                         superseded
 *   lower, or no header            staged; deleted if the header never arrives
 * ```
 */
import { type ActorId, actorBytes } from './actor.js';
import { floorOf, isDeleted } from './deletion-floor.js';
import type { Dot, VersionVector } from './object.js';

/** Prefix of staging actors. No node's random incarnation starts with it. */
const STAGING_PREFIX = 'ffffffff';
/** In a merged header, this entry of `hidden` covers the rows of all actors before a passed deadline. Never stored. */
export const EVERY_ACTOR = 'fffffffe00000002' as ActorId;

/**
 * Returns the actor under which `actor` stages rows, given the current header's `hidden` clock. It alternates between
 * two IDs, so a visible row and a staged row can coexist as siblings, and each staged row replaces the one from two
 * generations earlier.
 */
export function stagingActor(actor: ActorId, hidden: VersionVector): ActorId {
  const [one, other] = stagingActorsOf(actor);
  return (hidden.get(one) ?? 0) > (hidden.get(other) ?? 0) ? other : one;
}

export function stagingActorsOf(actor: ActorId): ActorId[] {
  let hash = 0x811c9dc5;
  for (const byte of actorBytes(actor)) hash = Math.imul(hash ^ byte, 0x01000193);
  return [hash >>> 0, ~hash >>> 0].map((id) => (STAGING_PREFIX + id.toString(16).padStart(8, '0')) as ActorId);
}

/** Whether a row last written at `dot` is invisible under a header with this `hidden` clock. */
export function isHidden(hidden: VersionVector, dot: Dot): boolean {
  return isObsolete(hidden, dot) || awaitsHeader(hidden, dot);
}

/** Whether the header hides a row last written at `dot` because it was deleted or has expired. */
export function isObsolete(hidden: VersionVector, dot: Dot): boolean {
  return isDeleted(hidden, dot) || dot.counter <= (hidden.get(EVERY_ACTOR) ?? 0);
}

/** Returns `hidden` without what only a passed deadline hides, which a renewal could still bring back. */
export function withoutCutoff(hidden: VersionVector): VersionVector {
  return hidden.has(EVERY_ACTOR) ? new Map([...hidden].filter(([actor]) => actor !== EVERY_ACTOR)) : hidden;
}

/** The dots of the staged rows that a header shows. An element keeps such a dot when its row is rewritten. */
export function stagedDots(hidden: VersionVector): VersionVector {
  return new Map([...hidden].flatMap(([actor, counter]) => (isStagingActor(actor) ? [[actor, counter + 1]] : [])));
}

/** Whether the writer of a staged row has written its key since. Its header has then committed, or never will. */
export function hasStagingEnded(keyClock: VersionVector, { actor, counter }: Dot): boolean {
  for (const [writer, last] of keyClock) if (last >= counter && stagingActorsOf(writer).includes(actor)) return true;
  return false;
}

export function isStagingActor(actor: ActorId): boolean {
  return actor[0] === STAGING_PREFIX[0] && actor.startsWith(STAGING_PREFIX);
}

/** Whether the row is staged and its header has not been written yet. */
export function awaitsHeader(hidden: VersionVector, { actor, counter }: Dot): boolean {
  return isStagingActor(actor) && (hidden.get(actor) ?? 0) < counter - 1 && counter > floorOf(hidden);
}
