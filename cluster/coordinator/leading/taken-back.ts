/**
 * Writes in one round. What comes of the own copy is written at once, and each replica says whether it holds anything that this does not include.
 * Where R replicas do not, a read before would have found no more, and the answers are right. Otherwise the replicas are read now, and the
 * answers are made anew.
 *
 * For that the write is taken back, and what was asked runs on what is there. So a number that only others know is added to, and a string that
 * only others know refuses it and stays. A later write that has seen this one came after it: then the first answers are right.
 */
import type { Address } from '../../ring/address.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../version/codec.js';
import { decodeCounter, encodeCounter, increment } from '../../version/counter.js';
import { newestKind, newestLiveSibling, type Written } from '../../version/encoded.js';
import { COLLECTION, COUNTER } from '../../version/kinds.js';
import { type Dot, newerDotFirst } from '../../version/object.js';
import { isCounter } from '../changes/increment.js';
import type { Coordination } from '../coordination.js';
import { type Asked, AskedChange, AskedCommands } from './asked.js';

/** Whether something may be written before others are read: all primaries must be reachable. */
export function mayWriteUnread({ keyspaces, leads, replica, routes }: Coordination, address: Address): boolean {
  const { partition } = address;
  const keyspace = keyspaces.ofRow(address);
  const placement = routes.placement(partition, keyspace.n);
  const { targets, n, written, isPrimary } = placement;
  // Nobody is read first. So nobody may have taken this node's place.
  if (!leads.isFresh(placement, keyspace.w)) return false;
  // Each acknowledgement is an answer to a read as well.
  if (!isPrimary || written > n || keyspace.r > keyspace.w || !replica.serves(partition)) return false;
  // It may lack what others have, and then have no room for it.
  if (replica.isDiskShort) return false;
  // What is taken back stays as an older sibling, which only these keyspaces show nobody.
  if (keyspace.reconcile !== 'newest') return false;
  for (let place = 0; place < n; place++) {
    const peer = targets[place]?.peer;
    if (peer !== undefined && !peer.reachable()) return false;
  }
  return true;
}

/** Whether what these make of the key can be taken back: changes of collections, and increments of counters. */
export function mayBeTakenBack({ world }: Coordination, asked: readonly Asked[], local: ObjectBytes | null): boolean {
  const nowMs = world.clock.nowMs();
  return asked.every((each) => {
    // What is deleted or has expired counts as nothing: a queue that runs empty is pushed to again.
    if (each instanceof AskedCommands)
      return local === null || newestLiveSibling(local, nowMs) < 0 || newestKind(local) === COLLECTION;
    const isFirstIncrement =
      each instanceof AskedChange && each.change.kind === 'increment' && each.ranSince === undefined;
    return isFirstIncrement && local !== null && isCounter(local, nowMs);
  });
}

/** An object as it is without what was written to it. */
export interface TakenBack {
  readonly object: ObjectBytes;
  /** What takes the place of the value that was written. Undefined: all that is there. */
  readonly written: Written | undefined;
}

/**
 * Takes back what these have written with the dot `own` in place of `before`. Undefined: a later write, which has seen it, has taken its place.
 */
export function takenBack(
  object: ObjectBytes,
  own: Dot,
  before: ObjectBytes | null,
  asked: readonly Asked[],
): TakenBack | undefined {
  return asked[0] instanceof AskedCommands ? withoutWrite(object, own, before) : withoutIncrements(object, own, asked);
}

/** With what it had replaced: collections know themselves what was removed from them. */
function withoutWrite(object: ObjectBytes, own: Dot, before: ObjectBytes | null): TakenBack | undefined {
  const { clock, siblings } = decodeObject(object);
  const others = siblings.filter(({ dot }) => newerDotFirst(dot, own) !== 0);
  if (others.length === siblings.length) return undefined;
  const replaced = before === null ? [] : decodeObject(before).siblings;
  const missing = replaced.filter(({ dot }) => others.every((other) => newerDotFirst(other.dot, dot) !== 0));
  const restored = [...others, ...missing].sort((a, b) => newerDotFirst(a.dot, b.dot));
  return { object: encodeObject({ clock, siblings: restored }), written: undefined };
}

/** Subtracts, because another node may have counted on from there. */
function withoutIncrements(object: ObjectBytes, own: Dot, asked: readonly Asked[]): TakenBack | undefined {
  const { clock, siblings } = decodeObject(object);
  const at = siblings.findIndex(({ dot, kind }) => kind === COUNTER && newerDotFirst(dot, own) === 0);
  const found = siblings[at];
  if (found === undefined) return undefined;
  let counter = decodeCounter(found.value);
  for (const each of asked) {
    const by = each instanceof AskedChange ? each.added : undefined;
    if (by !== undefined) counter = increment(counter, own.actor, { ...by, units: -by.units });
  }
  const written = { ...found, value: encodeCounter(counter) };
  return { object: encodeObject({ clock, siblings: siblings.with(at, written) }), written };
}
