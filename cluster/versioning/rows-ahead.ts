/**
 * Rows of a large collection that are written ahead of the head which shows them, when a transaction puts a collection under a key. The head that
 * is there until then does not hide them. So they have an actor of their own, and nobody sees them before a head hides just what is older:
 *
 * ```
 *   head hides (actor, counter - 1)    they are shown
 *   head hides more                    something has taken their place
 *   head hides less, or no head        they wait for their head, and are deleted if it does not come
 * ```
 */
import { type ActorId, actorBytes } from './actor.js';
import { type Dot, hasSeen, type VersionVector } from './object.js';

/** With this they begin. Lives are drawn at random, and no node has ever had one that does. */
const AHEAD = 'ffffffff';

/**
 * The actor of rows that `actor` writes ahead, while the present head hides `hidden`. It takes one of two in turn: a row that is shown and one that
 * waits can then stand beside each other as siblings, and the next one takes the place of what was there before both.
 */
export function aheadOf(actor: ActorId, hidden: VersionVector): ActorId {
  const [one, other] = aheadActorsOf(actor);
  return (hidden.get(one) ?? 0) > (hidden.get(other) ?? 0) ? other : one;
}

export function aheadActorsOf(actor: ActorId): ActorId[] {
  let hash = 0x811c9dc5;
  for (const byte of actorBytes(actor)) hash = Math.imul(hash ^ byte, 0x01000193);
  return [hash >>> 0, ~hash >>> 0].map((id) => (AHEAD + id.toString(16).padStart(8, '0')) as ActorId);
}

/** Whether a head that hides `hidden` shows no row with this last write. */
export function isHidden(hidden: VersionVector, dot: Dot): boolean {
  return hasSeen(hidden, dot) || waits(hidden, dot);
}

/** Whether the row waits for its head. */
export function waits(hidden: VersionVector, { actor, counter }: Dot): boolean {
  return actor[0] === AHEAD[0] && actor.startsWith(AHEAD) && (hidden.get(actor) ?? 0) < counter - 1;
}
