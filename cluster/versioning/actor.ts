import { copyShort, readU32 } from '../bytes/words.js';

/**
 * An actor identifies a node in version vectors, for a period in which the node has dropped no data. Its 8 bytes are
 * the data directory's incarnation (6 random bytes) and an epoch (u16), which increases whenever objects are removed
 * from the store. Formatted as 16 hex digits, and never reused.
 */
export type ActorId = string & { readonly brand: 'ActorId' };

/** A site's random id. It has the form of an actor, because format 10 names a site's compacted total by it. */
export type SiteId = ActorId;

export const ACTOR_BYTES = 8;
export const NO_ACTOR = '0'.repeat(2 * ACTOR_BYTES) as ActorId;
export const INCARNATION_BYTES = 6;
const EPOCH_MAX = 0xffff;

/**
 * Size of the actor caches. Caching pays off because a cluster has few actors, but every collection element refers to
 * one.
 */
const CACHE_SIZE = 64;
const words = new Uint32Array(2 * CACHE_SIZE);
const actors: ActorId[] = [];

/** Decodes the 8-byte actor at `offset`. */
export function readActor(bytes: Buffer, offset: number): ActorId {
  if (offset + ACTOR_BYTES > bytes.length) return bytes.toString('hex', offset) as ActorId;
  const first = readU32(bytes, offset);
  const last = readU32(bytes, offset + 4);
  const slot = (first ^ last ^ (last >>> 16)) & (CACHE_SIZE - 1);
  const cached = actors[slot];
  if (cached !== undefined && words[2 * slot] === first && words[2 * slot + 1] === last) return cached;
  const actor = bytes.toString('hex', offset, offset + ACTOR_BYTES) as ActorId;
  words[2 * slot] = first;
  words[2 * slot + 1] = last;
  actors[slot] = actor;
  return actor;
}

/** Caches the encoding of recently written actors. */
const bytesCache = new Map<ActorId, Buffer>();

/** Like `actorBytes`, but the result is shared and must not be modified. */
export function sharedActorBytes(actor: ActorId): Buffer {
  let cached = bytesCache.get(actor);
  if (cached === undefined) {
    if (bytesCache.size >= CACHE_SIZE) bytesCache.clear();
    cached = actorBytes(actor);
    bytesCache.set(actor, cached);
  }
  return cached;
}

/** Writes the 8-byte actor at `offset` and returns the end offset. */
export function writeActor(bytes: Buffer, offset: number, actor: ActorId): number {
  copyShort(sharedActorBytes(actor), 0, bytes, offset, ACTOR_BYTES);
  return offset + ACTOR_BYTES;
}

export function actorBytes(actor: ActorId): Buffer {
  return Buffer.from(actor, 'hex');
}

/** `incarnation` must be 6 bytes long. */
export function makeActor(incarnation: Buffer, epoch: number): ActorId {
  const bytes = Buffer.alloc(ACTOR_BYTES);
  incarnation.copy(bytes, 0, 0, INCARNATION_BYTES);
  bytes.writeUInt16BE(epoch, INCARNATION_BYTES);
  return readActor(bytes, 0);
}

/** Returns the actor's incarnation as 12 hex digits. */
export function incarnationOf(actor: ActorId): string {
  return actor.slice(0, 2 * INCARNATION_BYTES);
}

/**
 * Returns the actor with its epoch incremented, or undefined if the epochs are exhausted and a new incarnation is
 * needed.
 */
export function nextEpoch(actor: ActorId): ActorId | undefined {
  const bytes = actorBytes(actor);
  const epoch = bytes.readUInt16BE(INCARNATION_BYTES) + 1;
  return epoch > EPOCH_MAX ? undefined : makeActor(bytes, epoch);
}
