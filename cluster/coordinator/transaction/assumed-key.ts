/**
 * What a transaction assumes of a key that it has not taken: its lead holds what this node holds, or nothing if this node does not know.
 *
 * What is written on an assumption is final if the lead then gives the same object and the same actor. The lead holds all that it has minted
 * for the key under that actor, so each counter above those of the object is new.
 */
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { actorBytes, lifeOf, readActor } from '../../version/actor.js';
import type { ObjectBytes } from '../../version/codec.js';
import { epochOfFlush } from '../../version/counter.js';
import { highestCounter, newestDot, newestKind, objectAlone, siblingCount } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { Taken } from './taken.js';

/** `actors`: under which some leads mint for missing keys. Undefined: nothing can be assumed. */
export function assumedKey(
  node: Coordination,
  address: Address,
  actors: ReadonlyMap<NodeId, Buffer>,
): Taken | undefined {
  const { hybridClock, replica } = node;
  const held = replica.peek(address) ?? null;
  const actor = probableActor(node, address, held, actors);
  // Its elements have to be compared with those of the lead first.
  if (actor === undefined || (held !== null && newestKind(held) === LARGE)) return undefined;
  const object = held && Buffer.from(objectAlone(held));
  const counter = Math.max(hybridClock.next(), object === null ? 0 : highestCounter(object) + 1);
  return { counter, keys: [{ address, object, actor, absentEpoch: epochOfFlush(replica.flushedUpTo(address.db)) }] };
}

function probableActor(
  node: Coordination,
  address: Address,
  held: ObjectBytes | null,
  actors: ReadonlyMap<NodeId, Buffer>,
): Buffer | undefined {
  const lead = leadOf(node, address);
  if (lead === undefined) return undefined;
  if (lead.peer === undefined) return Buffer.from(node.replica.mintingActor(held));
  const greeted = lead.peer.actor();
  const present = actors.get(lead.id) ?? (greeted && actorBytes(greeted));
  if (present === undefined || held === null || siblingCount(held) === 0) return present;
  // A lead goes on under the actor with which it has begun the key.
  const { actor } = newestDot(held);
  return lifeOf(actor) === lifeOf(readActor(present, 0)) ? actorBytes(actor) : present;
}
