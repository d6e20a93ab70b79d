import { copyShort, readU32 } from '../bytes/words.js';

/**
 * An actor names one unbroken memory of a node: 8 bytes, the life of the data folder (6 bytes, drawn at random) and the
 * epoch (u16), which rises whenever objects have left the store. Written as 16 hex digits. Never reused.
 */
export type ActorId = string & { readonly brand: 'ActorId' };

export const ACTOR_BYTES = 8;
export const LIFE_BYTES = 6;
const EPOCH_MAX = 0xffff;

/** Actors that were read lately, by their bytes: a cluster has few, and a collection names one for each of its elements. */
const LATELY = 64;
const words = new Uint32Array(2 * LATELY);
const actors: ActorId[] = [];

/** The actor in the 8 bytes at `offset`. */
export function readActor(bytes: Buffer, offset: number): ActorId {
  if (offset + ACTOR_BYTES > bytes.length) return bytes.toString('hex', offset) as ActorId;
  const first = readU32(bytes, offset);
  const last = readU32(bytes, offset + 4);
  const place = (first ^ last ^ (last >>> 16)) & (LATELY - 1);
  const known = actors[place];
  if (known !== undefined && words[2 * place] === first && words[2 * place + 1] === last) return known;
  const actor = bytes.toString('hex', offset, offset + ACTOR_BYTES) as ActorId;
  words[2 * place] = first;
  words[2 * place + 1] = last;
  actors[place] = actor;
  return actor;
}

/** The bytes of the actors that were written lately. */
const written = new Map<ActorId, Buffer>();

/** Writes the 8 bytes of an actor at `offset`. Returns where they end. */
export function writeActor(bytes: Buffer, offset: number, actor: ActorId): number {
  let known = written.get(actor);
  if (known === undefined) {
    if (written.size >= LATELY) written.clear();
    known = actorBytes(actor);
    written.set(actor, known);
  }
  copyShort(known, 0, bytes, offset, ACTOR_BYTES);
  return offset + ACTOR_BYTES;
}

/** The 8 bytes of an actor. */
export function actorBytes(actor: ActorId): Buffer {
  return Buffer.from(actor, 'hex');
}

/** The actor of a life and an epoch. `life` is 6 bytes. */
export function makeActor(life: Buffer, epoch: number): ActorId {
  const bytes = Buffer.alloc(ACTOR_BYTES);
  life.copy(bytes, 0, 0, LIFE_BYTES);
  bytes.writeUInt16BE(epoch, LIFE_BYTES);
  return readActor(bytes, 0);
}

/** The life of an actor, as 12 hex digits. */
export function lifeOf(actor: ActorId): string {
  return actor.slice(0, 2 * LIFE_BYTES);
}

/** The actor of the same life in the next epoch. Undefined: there is none, and a new life is needed. */
export function nextEpoch(actor: ActorId): ActorId | undefined {
  const bytes = actorBytes(actor);
  const epoch = bytes.readUInt16BE(LIFE_BYTES) + 1;
  return epoch > EPOCH_MAX ? undefined : makeActor(bytes, epoch);
}
