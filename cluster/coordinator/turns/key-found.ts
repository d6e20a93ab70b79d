/** What commands find of a key, as its lead holds it. */
import type { KeyHeld } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import { readActor } from '../../version/actor.js';
import { decodeObject, type ObjectBytes } from '../../version/codec.js';
import { elementCount } from '../../version/collection.js';
import { epochOfFlush } from '../../version/counter.js';
import { newestKind, type Written } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import { heldIn } from '../changes/change.js';
import { keyHeld } from '../changes/command.js';
import type { Applying } from '../changes/held.js';
import { SMALL_BYTES_MAX } from '../collections/limits.js';
import type { HeadHeld } from '../collections/open-collections.js';
import type { Coordination } from '../coordination.js';

/** What the object of a key says, without what this node's own replica has of it. */
export function headIn(node: Coordination, address: Address, object: ObjectBytes): HeadHeld {
  const applying = applyingAt(node, address, null);
  return headHeld(object, keyHeld(heldIn(object, applying), applying));
}

/** Copies what outlives the turn of the event loop. */
export function headHeld(object: ObjectBytes, held: KeyHeld): HeadHeld {
  const { newest } = held;
  const { clock } = decodeObject(object);
  return { ...held, ...(newest && { newest: { ...newest, value: Buffer.from(newest.value) } }), clock };
}

/** `local`: what the own replica holds of the key. */
export function applyingAt(node: Coordination, address: Address, local: ObjectBytes | null): Applying {
  const { world, keyspaces, replica, hybridClock, routes } = node;
  return {
    nowMs: world.clock.nowMs(),
    newestDecides: keyspaces.ofRow(address).reconcile === 'newest',
    actor: readActor(replica.mintingActor(local), 0),
    absentEpoch: epochOfFlush(replica.flushedUpTo(address.db)),
    mint: () => hybridClock.next(),
    elementsSeen: () => replica.elements.clock(address),
    place: Math.max(0, routes.placement(address.partition, keyspaces.ofRow(address).n).ownPlace),
  };
}

/** Whether an object is a collection, and nothing else, that is too large for one value. */
export function hasTooMany(node: Coordination, object: ObjectBytes): boolean {
  if (newestKind(object) !== COLLECTION) return false;
  const [newest, ...others] = decodeObject(object).siblings;
  return newest !== undefined && others.length === 0 && isLarge(node, newest);
}

export function isLarge({ smallElementsMax }: Coordination, { kind, value }: Written): boolean {
  if (kind !== COLLECTION) return false;
  return value.length > SMALL_BYTES_MAX || elementCount(value) > smallElementsMax;
}
