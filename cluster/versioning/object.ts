/**
 * The reference model of a versioned object, as pure functions on decoded objects. `encoded.ts` implements the common
 * cases directly on bytes, and a property test checks that the two agree.
 */
import { type ActorId, NO_ACTOR } from './actor.js';

/** An object stores the number of its clock entries in 8 bits. */
export const ENCODABLE_CLOCK_ENTRIES_MAX = 255;

const EMPTY = Buffer.alloc(0);

/** Identifies one write. `counter` is a hybrid logical time. */
export interface Dot {
  readonly actor: ActorId;
  readonly counter: number;
}

/** The origin of a string whose key was never written, as far as its replicas know. */
export const NEVER_WRITTEN: Dot = { actor: NO_ACTOR, counter: 0 };

/** The origin of a string whose key was not written since its database was flushed up to the counter `upTo`. */
export function originAfterFlush(upTo: number): Dot {
  return { actor: NO_ACTOR, counter: upTo };
}

/** For each actor the highest counter seen: the causal history of an object. */
export type VersionVector = ReadonlyMap<ActorId, number>;

/** A value that no other write has replaced. */
export interface Sibling {
  readonly dot: Dot;
  /**
   * Marks a delete or, if `expiryMs` is set, an expired value (`expired.ts`). `value` is empty, except that a deleted
   * collection leaves its clock there.
   */
  readonly tombstone: boolean;
  /** The value kind (see `kinds.ts`), or undefined for a plain string. */
  readonly kind?: number;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  readonly value: Buffer;
  /** What merging needs besides the value (`merging/history.ts`). A plain `SET` or `DEL` of a string has none. */
  readonly history?: Buffer | undefined;
}

/** The stored and replicated state of a key. Siblings are ordered newest first. */
export interface VersionedObject {
  readonly clock: VersionVector;
  readonly siblings: readonly Sibling[];
}

/** Newest first: by counter, and for equal counters by actor, so that every node has the same order. */
export function newerDotFirst(a: Dot, b: Dot): number {
  if (a.counter !== b.counter) return b.counter - a.counter;
  return a.actor < b.actor ? 1 : a.actor > b.actor ? -1 : 0;
}

export function isSameDot(a: Dot, b: Dot): boolean {
  return a.counter === b.counter && a.actor === b.actor;
}

/** Whether the history `clock` includes the write `dot`. */
export function hasSeen(clock: VersionVector, dot: Dot): boolean {
  return (clock.get(dot.actor) ?? 0) >= dot.counter;
}

/** Whether `clock` includes all of `other`. */
export function covers(clock: VersionVector, other: VersionVector): boolean {
  for (const [actor, counter] of other) if ((clock.get(actor) ?? 0) < counter) return false;
  return true;
}

/** The smallest history that includes both. */
export function joinClocks(a: VersionVector, b: VersionVector): Map<ActorId, number> {
  const joined = new Map(a);
  for (const [actor, counter] of b) joined.set(actor, Math.max(joined.get(actor) ?? 0, counter));
  return joined;
}

/** Adds a write to a history. */
export function observeDot(clock: Map<ActorId, number>, { actor, counter }: Dot): void {
  if ((clock.get(actor) ?? 0) < counter) clock.set(actor, counter);
}

/**
 * Merges two replicas. Keeps the siblings of both, except those that one side has seen and superseded. If only one side
 * has stripped an expired value, the value is kept. Commutative, associative and idempotent.
 */
export function join(a: VersionedObject, b: VersionedObject): VersionedObject {
  const siblings: Sibling[] = [];
  for (const sibling of a.siblings) {
    const same = findSibling(b, sibling.dot);
    if (same !== undefined) siblings.push(fullerForm(sibling, same));
    else if (!hasSeen(b.clock, sibling.dot)) siblings.push(sibling);
  }
  for (const sibling of b.siblings) {
    if (findSibling(a, sibling.dot) === undefined && !hasSeen(a.clock, sibling.dot)) siblings.push(sibling);
  }
  siblings.sort((x, y) => newerDotFirst(x.dot, y.dot));
  // A replica that never coordinates the key collects an entry for each of its leader's restarts. All replicas keep the
  // same newest entries, so they still converge.
  return truncateClock({ clock: joinClocks(a.clock, b.clock), siblings }, ENCODABLE_CLOCK_ENTRIES_MAX, () => true);
}

/**
 * A coordinator's write: drops the siblings that `context` has seen and adds `written`.
 *
 * `context` undefined means "all that this replica has seen" (a plain `SET`).
 */
export function put(
  current: VersionedObject | undefined,
  context: VersionVector | undefined,
  written: Sibling,
): VersionedObject {
  const seen = context ?? current?.clock ?? new Map();
  const siblings = (current?.siblings ?? []).filter((sibling) => !hasSeen(seen, sibling.dot));
  siblings.push(written);
  siblings.sort((x, y) => newerDotFirst(x.dot, y.dot));
  const clock = joinClocks(current?.clock ?? new Map(), seen);
  clock.set(written.dot.actor, Math.max(clock.get(written.dot.actor) ?? 0, written.dot.counter));
  return { clock, siblings };
}

/**
 * Returns the context to give a client after its put produced `object`: the old context plus the client's own dot, the
 * newest sibling. The object's full clock would also cover other clients' siblings, which the next put would then drop
 * unread. If even the client's dot would cover such a sibling (it covers all earlier writes by that actor), it is
 * omitted, and the next put leaves two siblings for a reader to merge.
 */
export function contextAfterPut(context: VersionVector, object: VersionedObject): VersionVector {
  const [own, ...others] = object.siblings;
  if (own === undefined) return context;
  const seen = new Map(context).set(own.dot.actor, own.dot.counter);
  const coversUnread = others.some(({ dot, tombstone }) => !tombstone && hasSeen(seen, dot) && !hasSeen(context, dot));
  return coversUnread ? context : seen;
}

/**
 * Caps the clock at `entriesMax` entries (Dynamo §4.4: about 10). Drops actors that left the cluster first, then the
 * oldest entries, but never a sibling's actor. Only a coordinated put may truncate to less than can be encoded:
 * replicas that do so on merge would exchange the dropped entries forever (riak_core#613).
 */
export function truncateClock(
  object: VersionedObject,
  entriesMax: number,
  isMember: (actor: ActorId) => boolean,
): VersionedObject {
  if (object.clock.size <= entriesMax) return object;
  const referenced = new Set(object.siblings.map((sibling) => sibling.dot.actor));
  const droppable = [...object.clock]
    .filter(([actor]) => !referenced.has(actor))
    .sort(
      ([actorA, a], [actorB, b]) =>
        Number(isMember(actorA)) - Number(isMember(actorB)) || a - b || (actorA < actorB ? -1 : 1),
    );
  const clock = new Map(object.clock);
  for (const [actor] of droppable.slice(0, object.clock.size - entriesMax)) clock.delete(actor);
  return { clock, siblings: object.siblings };
}

/** Whether a read at `nowMs` shows this sibling to a client. */
export function isLive(sibling: Sibling, nowMs: number): boolean {
  return !sibling.tombstone && (sibling.expiryMs === 0 || sibling.expiryMs > nowMs);
}

/** Chooses between two forms of one sibling: the value, or else the tombstone that has kept more of it. */
function fullerForm(a: Sibling, b: Sibling): Sibling {
  if (!a.tombstone || !b.tombstone) return a.tombstone ? b : a;
  const [ours = EMPTY, theirs = EMPTY] = [a.history, b.history];
  return (ours.length - theirs.length || ours.compare(theirs)) >= 0 ? a : b;
}

function findSibling(object: VersionedObject, dot: Dot): Sibling | undefined {
  return object.siblings.find((sibling) => sibling.dot.counter === dot.counter && sibling.dot.actor === dot.actor);
}
