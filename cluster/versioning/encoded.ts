/**
 * HOT PATH. Put, merge and read operations that work directly on encoded objects. The common cases (one sibling, few
 * clock entries) allocate at most the result. Other cases use the model in `object.ts`.
 */

import { surround } from '../bytes/margins.js';
import { partOf } from '../bytes/short-bytes.js';
import { copyShort, readU64, readWord, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor } from './actor.js';
import type { Written } from './codec.js';
import {
  CLOCK_ENTRY_BYTES,
  contentBytes,
  decodeObject,
  encodeObject,
  FORMAT,
  OBJECT_HEADER_BYTES,
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingContentBytes,
  siblingExpiryMs,
  siblingHasHistory,
  siblingHistory,
  siblingIsTombstone,
  siblingKind,
  siblingValueBytes,
  writeSiblingFields,
} from './codec.js';
import { type Dot, join } from './object.js';

/** Offset of the first sibling. */
export function siblingsOffset(object: ObjectBytes): number {
  return OBJECT_HEADER_BYTES + object[1] * CLOCK_ENTRY_BYTES;
}

export function siblingCount(object: ObjectBytes): number {
  return object[2] | (object[3] << 8);
}

/** Returns the object's length, excluding trailing bytes. */
export function objectLength(object: ObjectBytes): number {
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) at += SIBLING_HEADER_BYTES + siblingContentBytes(object, at);
  return at;
}

/** Returns the object without trailing bytes. */
export function withoutTrailer(object: ObjectBytes): ObjectBytes {
  const length = objectLength(object);
  return length === object.length ? object : partOf(object, 0, length);
}

/** Returns the offset of the newest sibling that is live at `nowMs`, or -1. */
export function newestLiveSibling(object: ObjectBytes, nowMs: number): number {
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    if (!siblingIsTombstone(object, at)) {
      const expiryMs = siblingExpiryMs(object, at);
      if (expiryMs === 0 || expiryMs > nowMs) return at;
    }
    at += SIBLING_HEADER_BYTES + siblingContentBytes(object, at);
  }
  return -1;
}

/** The offset of the sibling after the one at `offset`. */
export function siblingEnd(object: ObjectBytes, offset: number): number {
  return offset + SIBLING_HEADER_BYTES + siblingContentBytes(object, offset);
}

/** Returns the start of the client-visible value of the sibling at `offset`. */
export function visibleValueStart(object: ObjectBytes, offset: number): number {
  return offset + SIBLING_HEADER_BYTES + (siblingKind(object, offset) === undefined ? 0 : 1);
}

/**
 * Returns the length of the sibling's client-visible value. Typed values (`kinds.ts`) store this length in their first
 * byte.
 */
export function visibleValueBytes(object: ObjectBytes, offset: number): number {
  return siblingKind(object, offset) === undefined
    ? siblingValueBytes(object, offset)
    : object[offset + SIBLING_HEADER_BYTES];
}

/** Returns the client-visible value of the sibling at `offset`, as a slice of the object. */
export function siblingValue(object: ObjectBytes, offset: number): Buffer {
  const start = visibleValueStart(object, offset);
  return partOf(object, start, start + visibleValueBytes(object, offset));
}

/** Returns the full stored value of the sibling at `offset`, as a slice of the object. */
export function storedValue(object: ObjectBytes, offset: number): Buffer {
  const start = offset + SIBLING_HEADER_BYTES;
  return partOf(object, start, start + siblingValueBytes(object, offset));
}

/** Returns the newest sibling's dot, or a zero dot if there are no siblings. */
export function newestDot(object: ObjectBytes): Dot {
  return siblingCount(object) === 0 ? { actor: '' as ActorId, counter: 0 } : dotAt(object, siblingsOffset(object));
}

/** Reads the dot of the sibling at `offset`. */
export function dotAt(bytes: Buffer, offset: number): Dot {
  return { actor: readActor(bytes, offset), counter: readU64(bytes, offset + ACTOR_BYTES) };
}

/** Whether any sibling is of this kind. Which one a read returns is known only after folding (`folded.ts`). */
export function hasKind(object: ObjectBytes, kind: number): boolean {
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    if (siblingKind(object, at) === kind) return true;
    if (left > 1) at = siblingEnd(object, at);
  }
  return false;
}

export function hasHistory(object: ObjectBytes): boolean {
  for (let left = siblingCount(object), at = siblingsOffset(object); left > 0; left--, at = siblingEnd(object, at)) {
    if (siblingHasHistory(object, at)) return true;
  }
  return false;
}

export function someHistory(object: ObjectBytes, test: (history: Buffer) => boolean): boolean {
  for (let left = siblingCount(object), at = siblingsOffset(object); left > 0; left--, at = siblingEnd(object, at)) {
    const history = siblingHistory(object, at);
    if (history !== undefined && test(history)) return true;
  }
  return false;
}

/** Returns the stored value if the object has exactly one sibling, and that is of this kind. */
export function soleValue(object: ObjectBytes, kind: number): Buffer | undefined {
  const at = siblingsOffset(object);
  return siblingCount(object) === 1 && siblingKind(object, at) === kind ? storedValue(object, at) : undefined;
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

/** The lowest counter in the clock. */
export function lowestCounter(object: ObjectBytes): number {
  let lowest = Number.POSITIVE_INFINITY;
  const end = siblingsOffset(object);
  for (let at = OBJECT_HEADER_BYTES + ACTOR_BYTES; at < end; at += CLOCK_ENTRY_BYTES)
    lowest = Math.min(lowest, readU64(object, at));
  return lowest;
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

/** Returns the length of the object that `encodeReplacing` would produce. */
export function replacingBytes(current: ObjectBytes | undefined, actor: Buffer, written: Written): number {
  const actorAt = current === undefined ? -1 : findActor(current, actor);
  return newSiblingOffset(current, actorAt) + SIBLING_HEADER_BYTES + contentBytes(written);
}

/**
 * Encodes a put that supersedes all of `current`: one sibling, and the clock of `current` plus the new dot. Writes into
 * `memory` if given, which must be large enough.
 */
export function encodeReplacing(
  current: ObjectBytes | undefined,
  actor: Buffer,
  counter: number,
  written: Written,
  memory?: Buffer,
): ObjectBytes {
  if (memory !== undefined) {
    const bytes = memory.subarray(0, replacingBytes(current, actor, written));
    writeReplacing(bytes, current, actor, counter, written);
    return bytes;
  }
  const actorAt = current === undefined ? -1 : findActor(current, actor);
  const siblingAt = newSiblingOffset(current, actorAt);
  const valueAt = siblingAt + SIBLING_HEADER_BYTES;
  const bytes = surround(written.value, valueAt, valueAt + contentBytes(written));
  writeAdvancedClock(bytes, current, actor, actorAt, counter);
  writeSiblingFields(bytes, siblingAt, actor, counter, written);
  return bytes;
}

/**
 * Like `encodeReplacing`, but writes into `bytes`, which may alias `current` if its clock already contains the actor.
 */
export function writeReplacing(
  bytes: Buffer,
  current: ObjectBytes | undefined,
  actor: Buffer,
  counter: number,
  written: Written,
): void {
  const actorAt = current === undefined ? -1 : findActor(current, actor);
  const siblingAt = newSiblingOffset(current, actorAt);
  const { value } = written;
  // Copy the value first, because it may alias the bytes being overwritten.
  bytes.set(value, siblingAt + SIBLING_HEADER_BYTES);
  writeAdvancedClock(bytes, current, actor, actorAt, counter);
  writeSiblingFields(bytes, siblingAt, actor, counter, written);
}

/** Writes the header and the clock of the object that replaces `current`. See `newSiblingOffset` for `actorAt`. */
function writeAdvancedClock(
  bytes: Buffer,
  current: ObjectBytes | undefined,
  actor: Buffer,
  actorAt: number,
  counter: number,
): void {
  const siblingAt = newSiblingOffset(current, actorAt);
  bytes[0] = FORMAT;
  bytes[1] = (siblingAt - OBJECT_HEADER_BYTES) / CLOCK_ENTRY_BYTES;
  bytes[2] = 1;
  bytes[3] = 0;
  if (current === undefined) {
    copyShort(actor, 0, bytes, OBJECT_HEADER_BYTES, ACTOR_BYTES);
    writeU64(bytes, OBJECT_HEADER_BYTES + ACTOR_BYTES, counter);
  } else if (actorAt >= 0) {
    if (bytes !== current)
      copyShort(current, OBJECT_HEADER_BYTES, bytes, OBJECT_HEADER_BYTES, siblingAt - OBJECT_HEADER_BYTES);
    writeU64(bytes, actorAt + ACTOR_BYTES, counter);
  } else {
    const at = insertionPoint(current, actor);
    copyShort(current, OBJECT_HEADER_BYTES, bytes, OBJECT_HEADER_BYTES, at - OBJECT_HEADER_BYTES);
    copyShort(actor, 0, bytes, at, ACTOR_BYTES);
    writeU64(bytes, at + ACTOR_BYTES, counter);
    copyShort(current, at, bytes, at + CLOCK_ENTRY_BYTES, siblingAt - CLOCK_ENTRY_BYTES - at);
  }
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
    // The same dot can be a value on one side and an expiry tombstone on the other. That case needs the full join.
    const isSameForm =
      !sameDot ||
      (siblingIsTombstone(local, localAt) === siblingIsTombstone(incoming, incomingAt) &&
        siblingContentBytes(local, localAt) === siblingContentBytes(incoming, incomingAt));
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

/**
 * Whether the clock of `object` has seen every sibling of `other`. Only the header and the clock of `object` are read.
 */
export function hasSeenSiblings(object: ObjectBytes, other: ObjectBytes): boolean {
  for (let left = siblingCount(other), at = siblingsOffset(other); left > 0; left--) {
    if (!hasSeenDot(object, other, at)) return false;
    at += SIBLING_HEADER_BYTES + siblingContentBytes(other, at);
  }
  return true;
}

/** Whether two objects are equal, ignoring trailing bytes. */
export function sameObject(a: ObjectBytes, b: ObjectBytes): boolean {
  const length = objectLength(a);
  return objectLength(b) === length && a.compare(b, 0, length, 0, length) === 0;
}

/**
 * Returns a 32-bit MurmurHash3 of the clock and dots, which identifies a version without its values. Different versions
 * collide with probability 2^-32, in which case a read treats them as equal.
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
    at += SIBLING_HEADER_BYTES + siblingContentBytes(object, at);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  // 0 is reserved for a missing object.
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
 * Returns the sibling's offset in the object that replaces `current`. `actorAt` is the actor's offset in the current
 * clock, or -1.
 */
function newSiblingOffset(current: ObjectBytes | undefined, actorAt: number): number {
  const entries = current === undefined ? 0 : clockEntryCount(current);
  return OBJECT_HEADER_BYTES + (actorAt < 0 ? entries + 1 : entries) * CLOCK_ENTRY_BYTES;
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
