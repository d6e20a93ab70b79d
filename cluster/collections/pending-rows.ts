/**
 * Staged rows can arrive long before their header, from another site or across a network partition that then begins. No
 * client has seen them, so a write must not replace them. Pure.
 */

import type { ActorId } from '../versioning/actor.js';
import { clockIn, decodeObject, encodeObject, type ObjectBytes } from '../versioning/codec.js';
import { newestDot, siblingCount } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import { awaitsHeader, isStagingActor, stagedDots, stagingActorsOf } from '../versioning/staged-rows.js';
import { hiddenBy } from './element-rows.js';

const NOTHING: VersionVector = new Map();

/** What a write may replace in a row. Without a context, that is all of it. */
export interface SeenPart {
  readonly row: ObjectBytes | null;
  readonly context: VersionVector | undefined;
}

/** The clock of a key's rows, without what other writers have staged since they last wrote `header`. */
export function withoutPendingRows(
  rows: VersionVector,
  header: ObjectBytes | null,
  own: ActorId,
  nowMs: number,
): VersionVector {
  const staged = [...rows].filter(([actor]) => isStagingActor(actor) && !stagingActorsOf(own).includes(actor));
  if (staged.length === 0) return rows;
  // The header names its staged rows even if its clock has dropped their writer.
  const ended = new Map(stagedDots(hiddenBy(header, nowMs) ?? NOTHING));
  for (const [writer, last] of header === null ? NOTHING : clockIn(header))
    for (const actor of stagingActorsOf(writer)) ended.set(actor, last);
  const clock = new Map(rows);
  for (const [actor, counter] of staged) {
    const upTo = ended.get(actor);
    if (upTo === undefined) clock.delete(actor);
    else clock.set(actor, Math.min(counter, upTo));
  }
  return clock;
}

/** HOT PATH at linked sites. `hidden` is that of the collection's header. */
export function seenPart(stored: ObjectBytes | null, hidden: VersionVector): SeenPart {
  const whole = { row: stored, context: undefined };
  if (stored === null || (siblingCount(stored) === 1 && !awaitsHeader(hidden, newestDot(stored)))) return whole;
  const { clock, siblings } = decodeObject(stored);
  const pending = siblings.filter(({ dot }) => awaitsHeader(hidden, dot));
  if (pending.length === 0) return whole;
  const context = new Map(clock);
  for (const { dot } of pending) context.delete(dot.actor);
  const seen = siblings.filter((sibling) => !pending.includes(sibling));
  return { row: seen.length === 0 ? null : encodeObject({ clock: context, siblings: seen }), context };
}
