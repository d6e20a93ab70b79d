/**
 * Bounds a clock. An actor that has no entries left stays in the clock only to remove them from concurrent versions. It
 * is therefore marked as idle, and dropped once that moment is settled. Pure.
 */
import type { ActorId } from '../actor.js';
import type { VersionVector } from '../object.js';
import { clockWith, type Entry, type EntrySet, NO_ENTRIES } from './entries.js';
import type { Revision } from './revision.js';

/** While nothing settles, only the most recently idle actors are kept. */
const IDLE_ACTORS_MAX = 64;

export interface MarkedClock {
  readonly clock: VersionVector;
  /** The counter of the write that first found each actor without entries. */
  readonly idleSince: VersionVector;
}

/** An entry set in its stored form. */
export interface MarkedEntries extends EntrySet, MarkedClock {}

export const NO_MARKS: VersionVector = new Map();
export const NO_MARKED_ENTRIES: MarkedEntries = { ...NO_ENTRIES, idleSince: NO_MARKS };

/** An actor is idle if it is so in every version that knows it. */
export function joinMarks(versions: readonly MarkedClock[]): VersionVector {
  if (versions.length === 1) return versions[0].idleSince;
  const joined = new Map<ActorId, number>();
  for (const { idleSince } of versions) {
    for (const [actor, since] of idleSince) {
      if (versions.every((other) => other.idleSince.has(actor) || !other.clock.has(actor)))
        joined.set(actor, Math.max(since, joined.get(actor) ?? 0));
    }
  }
  return joined;
}

export function pruneClock(
  marked: MarkedClock,
  isActive: (actor: ActorId) => boolean,
  revision: Revision,
): MarkedClock {
  const [clock, idleSince] = [new Map<ActorId, number>(), new Map<ActorId, number>()];
  for (const [actor, counter] of marked.clock) {
    if (!isActive(actor)) {
      const since = marked.idleSince.get(actor) ?? revision.dot.counter;
      if (Math.max(since, counter) < revision.prunable) continue;
      idleSince.set(actor, since);
    }
    clock.set(actor, counter);
  }
  if (idleSince.size <= IDLE_ACTORS_MAX) return { clock, idleSince };
  for (const [actor] of [...idleSince].sort(([, a], [, b]) => b - a).slice(IDLE_ACTORS_MAX)) {
    clock.delete(actor);
    idleSince.delete(actor);
  }
  return { clock, idleSince };
}

/** Returns the stored form after a write has replaced the entries of `before` by `entries`. */
export function withEntries(before: MarkedClock, entries: readonly Entry[], revision: Revision): MarkedEntries {
  if (entries.length === 0 && before.clock.size === 0) return NO_MARKED_ENTRIES;
  const marked = { clock: clockWith(before.clock, entries), idleSince: before.idleSince };
  const { clock, idleSince } = pruneClock(marked, (actor) => entries.some(({ dot }) => dot.actor === actor), revision);
  return { clock, idleSince, entries };
}
