/**
 * HOT PATH. The operations of puts, merges and reads on encoded objects, without decoding them. The common cases (one
 * sibling, few clock entries) allocate at most the result. The rest uses the model in `object.ts`.
 */

import { allocBytes, partOf } from '../bytes/short-bytes.js';
import { copyShort, readU64, readWord, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor } from './actor.js';
import {
  CLOCK_ENTRY_BYTES,
  decodeObject,
  encodeObject,
  FORMAT,
  flagsOf,
  OBJECT_HEADER_BYTES,
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingExpiryMs,
  siblingIsTombstone,
  siblingKind,
  siblingValueBytes,
  writeSiblingHeader,
} from './codec.js';
import { type Dot, join } from './object.js';

/** What a coordinator writes. */
export interface Written {
  readonly tombstone: boolean;
  /** What `value` is, if it is more than what a client has written (`kinds.ts`). */
  readonly kind?: number;
  /** Absolute, ms since 1970; 0: never. */
  readonly expiryMs: number;
  readonly value: Uint8Array;
}

/** Offset of the first sibling. */
export function siblingsOffset(object: ObjectBytes): number {
  return OBJECT_HEADER_BYTES + object[1] * CLOCK_ENTRY_BYTES;
}

export function siblingCount(object: ObjectBytes): number {
  return object[2] | (object[3] << 8);
}

/** The length of the object alone, without bytes that follow it. */
export function objectLength(object: ObjectBytes): number {
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) at += SIBLING_HEADER_BYTES + siblingValueBytes(object, at);
  return at;
}

/** The object alone, without bytes that follow it. */
export function objectAlone(object: ObjectBytes): ObjectBytes {
  const length = objectLength(object);
  return length === object.length ? object : partOf(object, 0, length);
}

/**
 * The offset of the sibling that a plain read at `nowMs` shows; -1 if there is none. With `newestDecides` it is the
 * newest sibling or nothing, so that a deleted or expired value does not reveal an older one.
 */
export function shownSibling(object: ObjectBytes, nowMs: number, newestDecides: boolean): number {
  const at = newestLiveSibling(object, nowMs);
  return newestDecides && at !== siblingsOffset(object) ? -1 : at;
}

/** Offset of the newest sibling that is live at `nowMs`; -1 where there is none. */
export function newestLiveSibling(object: ObjectBytes, nowMs: number): number {
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    if (!siblingIsTombstone(object, at)) {
      const expiryMs = siblingExpiryMs(object, at);
      if (expiryMs === 0 || expiryMs > nowMs) return at;
    }
    at += SIBLING_HEADER_BYTES + siblingValueBytes(object, at);
  }
  return -1;
}

/** The offset of the sibling after the one at `offset`. */
export function siblingEnd(object: ObjectBytes, offset: number): number {
  return offset + SIBLING_HEADER_BYTES + siblingValueBytes(object, offset);
}

/** Where the value of the sibling at `offset` begins for clients. */
export function shownValueStart(object: ObjectBytes, offset: number): number {
  return offset + SIBLING_HEADER_BYTES + (siblingKind(object, offset) === undefined ? 0 : 1);
}

/** The length of the value of the sibling at `offset` for clients. Values of a kind begin with it, behind a byte with its length. */
export function shownValueBytes(object: ObjectBytes, offset: number): number {
  return siblingKind(object, offset) === undefined
    ? siblingValueBytes(object, offset)
    : object[offset + SIBLING_HEADER_BYTES];
}

/** The value of the sibling at `offset` for clients, as a slice of the object. */
export function siblingValue(object: ObjectBytes, offset: number): Buffer {
  const start = shownValueStart(object, offset);
  return partOf(object, start, start + shownValueBytes(object, offset));
}

/** All that is stored as the value of the sibling at `offset`, as a slice of the object. */
export function storedValue(object: ObjectBytes, offset: number): Buffer {
  return partOf(object, offset + SIBLING_HEADER_BYTES, siblingEnd(object, offset));
}

/** The dot of the newest sibling, or of nothing. */
export function newestDot(object: ObjectBytes): Dot {
  return siblingCount(object) === 0 ? { actor: '' as ActorId, counter: 0 } : dotAt(object, siblingsOffset(object));
}

/** A sibling begins with its dot. */
export function dotAt(bytes: Buffer, offset: number): Dot {
  return { actor: readActor(bytes, offset), counter: readU64(bytes, offset + ACTOR_BYTES) };
}

/** What kind the newest sibling is, if it has a value of one. */
export function newestKind(object: ObjectBytes): number | undefined {
  return siblingCount(object) === 0 ? undefined : siblingKind(object, siblingsOffset(object));
}

/** The highest counter in the clock. */
export function highestCounter(object: ObjectBytes): number {
  let highest = 0;
  const end = siblingsOffset(object);
  for (let at = OBJECT_HEADER_BYTES + ACTOR_BYTES; at < end; at += CLOCK_ENTRY_BYTES) {
    const counter = readU64(object, at);
    if (counter > highest) highest = counter;
  }
  return highest;
}

export function clockEntryCount(object: ObjectBytes): number {
  return object[1];
}

/** The counter of this actor (8 bytes) in the clock, or 0. */
export function clockCounter(object: ObjectBytes, actor: Buffer): number {
  const at = findActor(object, actor);
  return at < 0 ? 0 : readU64(object, at + ACTOR_BYTES);
}

/** Whether the clock has an entry of this actor (8 bytes). */
export function clockHasActor(object: ObjectBytes, actor: Buffer): boolean {
  return findActor(object, actor) >= 0;
}

/** How long `encodeReplacing` makes the object. */
export function replacingBytes(current: ObjectBytes | undefined, actor: Buffer, written: Written): number {
  const known = current === undefined ? -1 : findActor(current, actor);
  return siblingReplacing(current, known) + SIBLING_HEADER_BYTES + written.value.length;
}

/**
 * The object after a put whose context is everything that `current` has seen: one sibling, and the clock of `current`
 * with the new dot. It is made in `memory`, if that is given and long enough.
 */
export function encodeReplacing(
  current: ObjectBytes | undefined,
  actor: Buffer,
  counter: number,
  written: Written,
  memory?: Buffer,
): ObjectBytes {
  const length = replacingBytes(current, actor, written);
  const bytes = memory === undefined ? allocBytes(length) : memory.subarray(0, length);
  writeReplacing(bytes, current, actor, counter, written);
  return bytes;
}

/** Writes the result of `encodeReplacing`. `bytes` may be the memory of `current`, if its clock has the actor. */
export function writeReplacing(
  bytes: Buffer,
  current: ObjectBytes | undefined,
  actor: Buffer,
  counter: number,
  written: Written,
): void {
  const known = current === undefined ? -1 : findActor(current, actor);
  const siblingAt = siblingReplacing(current, known);
  const { value } = written;
  // First, because it may be part of what is overwritten.
  bytes.set(value, siblingAt + SIBLING_HEADER_BYTES);
  bytes[0] = FORMAT;
  bytes[1] = (siblingAt - OBJECT_HEADER_BYTES) / CLOCK_ENTRY_BYTES;
  bytes[2] = 1;
  bytes[3] = 0;
  if (current === undefined) {
    copyShort(actor, 0, bytes, OBJECT_HEADER_BYTES, ACTOR_BYTES);
    writeU64(bytes, OBJECT_HEADER_BYTES + ACTOR_BYTES, counter);
  } else if (known >= 0) {
    if (bytes !== current)
      copyShort(current, OBJECT_HEADER_BYTES, bytes, OBJECT_HEADER_BYTES, siblingAt - OBJECT_HEADER_BYTES);
    writeU64(bytes, known + ACTOR_BYTES, counter);
  } else {
    const at = insertionPoint(current, actor);
    copyShort(current, OBJECT_HEADER_BYTES, bytes, OBJECT_HEADER_BYTES, at - OBJECT_HEADER_BYTES);
    copyShort(actor, 0, bytes, at, ACTOR_BYTES);
    writeU64(bytes, at + ACTOR_BYTES, counter);
    copyShort(current, at, bytes, at + CLOCK_ENTRY_BYTES, siblingAt - CLOCK_ENTRY_BYTES - at);
  }
  writeSiblingHeader(bytes, siblingAt, actor, counter, flagsOf(written), written.expiryMs, value.length);
}

/**
 * Merges two objects (`join` in the model). Returns `local` itself if `incoming` adds nothing; `incoming` itself if it
 * replaces or equals all of `local`; otherwise a new object without following bytes.
 */
export function joinBytes(local: ObjectBytes, incoming: ObjectBytes): ObjectBytes {
  if (siblingCount(local) === 1 && siblingCount(incoming) === 1) {
    const localAt = siblingsOffset(local);
    const incomingAt = siblingsOffset(incoming);
    const sameDot = dotsEqual(local, localAt, incoming, incomingAt);
    // The same value in two forms: one side has removed it after it expired.
    const isSameForm = !sameDot || siblingIsTombstone(local, localAt) === siblingIsTombstone(incoming, incomingAt);
    if (isSameForm && clockCovers(incoming, local) && (sameDot || !hasSeenDot(local, incoming, incomingAt))) {
      return sameDot && clockCovers(local, incoming) ? local : incoming;
    }
    if (isSameForm && clockCovers(local, incoming) && (sameDot || !hasSeenDot(incoming, local, localAt))) return local;
  }
  const joined = encodeObject(join(decodeObject(local), decodeObject(incoming)));
  const { length } = joined;
  if (objectLength(local) === length && local.compare(joined, 0, length, 0, length) === 0) return local;
  if (objectLength(incoming) === length && incoming.compare(joined, 0, length, 0, length) === 0) return incoming;
  return joined;
}

/** Whether the clock of `object` has seen every sibling of `other`. Only the header and the clock of `object` are read. */
export function hasSeenSiblings(object: ObjectBytes, other: ObjectBytes): boolean {
  for (let left = siblingCount(other), at = siblingsOffset(other); left > 0; left--) {
    if (!hasSeenDot(object, other, at)) return false;
    at += SIBLING_HEADER_BYTES + siblingValueBytes(other, at);
  }
  return true;
}

/** Whether two objects are equal, whatever bytes follow them. */
export function sameObject(a: ObjectBytes, b: ObjectBytes): boolean {
  const length = objectLength(a);
  return objectLength(b) === length && a.compare(b, 0, length, 0, length) === 0;
}

/**
 * 32 bits (MurmurHash3) of the clock and the dots, which distinguish versions without their values. Two different
 * replicas have the same fingerprint once in 2^32 cases. A read then takes them for equal.
 */
export function versionFingerprint(object: ObjectBytes): number {
  let hash = siblingCount(object) | (clockEntryCount(object) << 16);
  let at = OBJECT_HEADER_BYTES;
  const clockEnd = siblingsOffset(object);
  for (; at < clockEnd; at += 4) hash = mixWord(hash, readWord(object, at));
  for (let left = siblingCount(object); left > 0; left--) {
    hash = mixWord(hash, readWord(object, at));
    hash = mixWord(hash, readWord(object, at + 4));
    hash = mixWord(hash, readWord(object, at + 8));
    hash = mixWord(hash, readWord(object, at + 12));
    at += SIBLING_HEADER_BYTES + siblingValueBytes(object, at);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  // 0 stands for "holds nothing".
  return (hash ^ (hash >>> 16)) >>> 0 || 1;
}

function mixWord(hash: number, word: number): number {
  const scrambled = Math.imul(word, 0xcc9e2d51);
  const mixed = hash ^ Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

function findActor(object: ObjectBytes, actor: Buffer): number {
  const low = readWord(actor, 0);
  const high = readWord(actor, 4);
  const end = siblingsOffset(object);
  for (let at = OBJECT_HEADER_BYTES; at < end; at += CLOCK_ENTRY_BYTES) {
    if (readWord(object, at) === low && readWord(object, at + 4) === high) return at;
  }
  return -1;
}

/**
 * Where the sibling begins in the object that replaces `current`. `known`: where the clock of `current` has the actor;
 * -1: nowhere.
 */
function siblingReplacing(current: ObjectBytes | undefined, known: number): number {
  const entries = current === undefined ? 0 : clockEntryCount(current);
  return OBJECT_HEADER_BYTES + (known < 0 ? entries + 1 : entries) * CLOCK_ENTRY_BYTES;
}

function insertionPoint(object: ObjectBytes, actor: Buffer): number {
  const end = siblingsOffset(object);
  let at = OBJECT_HEADER_BYTES;
  while (at < end && object.compare(actor, 0, ACTOR_BYTES, at, at + ACTOR_BYTES) < 0) at += CLOCK_ENTRY_BYTES;
  return at;
}

function sameActor(a: Buffer, aAt: number, b: Buffer, bAt: number): boolean {
  return readWord(a, aAt) === readWord(b, bAt) && readWord(a, aAt + 4) === readWord(b, bAt + 4);
}

function dotsEqual(a: Buffer, aAt: number, b: Buffer, bAt: number): boolean {
  return (
    sameActor(a, aAt, b, bAt) &&
    readWord(a, aAt + 8) === readWord(b, bAt + 8) &&
    readWord(a, aAt + 12) === readWord(b, bAt + 12)
  );
}

/** Whether the clock of `object` has seen the dot at `dotAt` in `bytes`. */
function hasSeenDot(object: ObjectBytes, bytes: Buffer, dotAt: number): boolean {
  const end = siblingsOffset(object);
  for (let at = OBJECT_HEADER_BYTES; at < end; at += CLOCK_ENTRY_BYTES) {
    if (sameActor(object, at, bytes, dotAt)) {
      return readU64(object, at + ACTOR_BYTES) >= readU64(bytes, dotAt + ACTOR_BYTES);
    }
  }
  return false;
}

/** Whether the clock of `a` includes that of `b`. */
function clockCovers(a: ObjectBytes, b: ObjectBytes): boolean {
  const end = siblingsOffset(b);
  for (let at = OBJECT_HEADER_BYTES; at < end; at += CLOCK_ENTRY_BYTES) if (!hasSeenDot(a, b, at)) return false;
  return true;
}
