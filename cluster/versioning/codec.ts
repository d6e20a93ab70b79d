/**
 * The bytes of an object, on the wire and on disk alike. Little-endian; append-only: a new layout is a new format byte.
 *
 * ```
 *   0      1      2          4
 *   +------+------+----------+---------------------------+-----------------------------
 *   |format|  V   |  S  u16  | V × clock entry           | S × sibling
 *   +------+------+----------+---------------------------+-----------------------------
 *   clock entry:  actor 8 bytes | counter u64                                  ordered by actor
 *   sibling:      actor 8 bytes | counter u64 | flags u8 | expiry u64 ms | length u32 | value    newest first
 *   flags:        0 what a client has written, 1 tombstone, or the kind of the value (kinds.ts)
 *                 a tombstone with an expiry is a value that has expired (expired.ts)
 * ```
 *
 * The order makes the bytes canonical: two replicas hold the same object if and only if they hold the same bytes, once both have let
 * go of the values that have expired.
 */
import assert from 'node:assert';
import { partOf } from '../bytes/short-bytes.js';
import { copyShort, readU16, readU32, readU64, readWord, writeU32, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor } from './actor.js';
import { VALUE_KINDS } from './kinds.js';
import { newerDotFirst, type Sibling, type VersionedObject, type VersionVector } from './object.js';

/** An encoded object that begins at offset 0. Other bytes may follow it, such as the note of a record. */
export type ObjectBytes = Buffer;

export const FORMAT = 1;
export const OBJECT_HEADER_BYTES = 4;
export const CLOCK_ENTRY_BYTES = 16;
export const SIBLING_HEADER_BYTES = 29;
export const FLAG_TOMBSTONE = 1;
const CLOCK_ENTRIES_MAX = 255;
const SIBLINGS_MAX = 65_535;

const FLAGS_OFFSET = 16;
const EXPIRY_OFFSET = 17;
const LENGTH_OFFSET = 25;
/** The high word of the largest u64 that a number holds exactly. */
const SAFE_HIGH_WORD_MAX = 2 ** 21 - 1;

/** Writes the header of a sibling at `offset`. The value must follow it directly. */
export function writeSiblingHeader(
  bytes: Buffer,
  offset: number,
  actor: Buffer,
  counter: number,
  flags: number,
  expiryMs: number,
  valueBytes: number,
): void {
  copyShort(actor, 0, bytes, offset, ACTOR_BYTES);
  writeU64(bytes, offset + ACTOR_BYTES, counter);
  bytes[offset + FLAGS_OFFSET] = flags;
  writeU64(bytes, offset + EXPIRY_OFFSET, expiryMs);
  writeU32(bytes, offset + LENGTH_OFFSET, valueBytes);
}

export function siblingIsTombstone(bytes: Buffer, offset: number): boolean {
  return bytes[offset + FLAGS_OFFSET] === FLAG_TOMBSTONE;
}

/** What kind the value of the sibling is, if it has one: see `kinds.ts`. */
export function siblingKind(bytes: Buffer, offset: number): number | undefined {
  const flags = bytes[offset + FLAGS_OFFSET];
  return flags > FLAG_TOMBSTONE ? flags : undefined;
}

/** Turns the header of the sibling at `offset` into that of a tombstone without a value. Dot and expiry stay. */
export function tombstoneOf(bytes: Buffer, offset: number): Buffer {
  const header = Buffer.from(bytes.subarray(offset, offset + SIBLING_HEADER_BYTES));
  header[FLAGS_OFFSET] = FLAG_TOMBSTONE;
  writeU32(header, LENGTH_OFFSET, 0);
  return header;
}

/** The flags of a sibling as they are stored. */
export function flagsOf({ tombstone, kind = 0 }: { tombstone: boolean; kind?: number }): number {
  return tombstone ? FLAG_TOMBSTONE : kind;
}

/** What stored flags say. */
export function kindIn(flags: number): { readonly tombstone: boolean; readonly kind?: number } {
  return flags > FLAG_TOMBSTONE ? { tombstone: false, kind: flags } : { tombstone: flags === FLAG_TOMBSTONE };
}

/** Why the bytes are no value with these flags. Undefined: they are. */
export function valueFault(flags: number, value: Buffer): string | undefined {
  if (flags <= FLAG_TOMBSTONE) return undefined;
  const kind = VALUE_KINDS.get(flags);
  return kind === undefined ? `values of kind ${flags} are not known` : kind.fault(value);
}

/** The expiry of the sibling at `offset`, absolute in ms. 0: never. */
export function siblingExpiryMs(bytes: Buffer, offset: number): number {
  return readU64(bytes, offset + EXPIRY_OFFSET);
}

/** The length of what is stored as its value. */
export function siblingValueBytes(bytes: Buffer, offset: number): number {
  return readU32(bytes, offset + LENGTH_OFFSET);
}

/** The object as bytes. */
export function encodeObject(object: VersionedObject): ObjectBytes {
  assert(object.clock.size <= CLOCK_ENTRIES_MAX, 'more clock entries than an object can count');
  assert(object.siblings.length <= SIBLINGS_MAX, 'more siblings than an object can count');
  let size = OBJECT_HEADER_BYTES + object.clock.size * CLOCK_ENTRY_BYTES;
  for (const sibling of object.siblings) size += SIBLING_HEADER_BYTES + sibling.value.length;
  const bytes = Buffer.alloc(size);
  bytes[0] = FORMAT;
  bytes[1] = object.clock.size;
  bytes.writeUInt16LE(object.siblings.length, 2);
  let at = OBJECT_HEADER_BYTES;
  for (const [actor, counter] of [...object.clock].sort(([a], [b]) => (a < b ? -1 : 1))) {
    bytes.write(actor, at, 'hex');
    writeU64(bytes, at + ACTOR_BYTES, counter);
    at += CLOCK_ENTRY_BYTES;
  }
  for (const sibling of object.siblings) {
    const { dot, expiryMs, value } = sibling;
    const actor = Buffer.from(dot.actor, 'hex');
    writeSiblingHeader(bytes, at, actor, dot.counter, flagsOf(sibling), expiryMs, value.length);
    bytes.set(value, at + SIBLING_HEADER_BYTES);
    at += SIBLING_HEADER_BYTES + value.length;
  }
  return bytes;
}

/** The decoded object. Its values are slices of `bytes`, which must be a valid object (see `objectFault`). */
export function decodeObject(bytes: ObjectBytes): VersionedObject {
  return { clock: clockIn(bytes), siblings: siblingsIn(bytes) };
}

/** The clock of a valid object alone. */
export function clockIn(bytes: ObjectBytes): VersionVector {
  const clock = new Map<ActorId, number>();
  for (let left = bytes[1], at = OBJECT_HEADER_BYTES; left > 0; left--, at += CLOCK_ENTRY_BYTES) {
    clock.set(readActor(bytes, at), readU64(bytes, at + ACTOR_BYTES));
  }
  return clock;
}

/** Its siblings alone. */
export function siblingsIn(bytes: ObjectBytes): Sibling[] {
  const siblings: Sibling[] = [];
  let at = OBJECT_HEADER_BYTES + bytes[1] * CLOCK_ENTRY_BYTES;
  for (let left = readU16(bytes, 2); left > 0; left--) {
    const valueAt = at + SIBLING_HEADER_BYTES;
    const valueEnd = valueAt + siblingValueBytes(bytes, at);
    const dot = { actor: readActor(bytes, at), counter: readU64(bytes, at + ACTOR_BYTES) };
    const tombstone = siblingIsTombstone(bytes, at);
    const kind = siblingKind(bytes, at);
    const expiryMs = siblingExpiryMs(bytes, at);
    const value = partOf(bytes, valueAt, valueEnd);
    siblings.push(kind === undefined ? { dot, tombstone, expiryMs, value } : { dot, tombstone, kind, expiryMs, value });
    at = valueEnd;
  }
  return siblings;
}

/** The bytes of a version vector alone: u8 count, then its entries ordered by actor. */
export function encodeClock(clock: VersionVector): Buffer {
  // An object without siblings is only its clock. The byte before the clock is no longer needed.
  const bytes = encodeObject({ clock, siblings: [] }).subarray(OBJECT_HEADER_BYTES - 1);
  bytes[0] = clock.size;
  return bytes;
}

/** The version vector that `encodeClock` wrote, or undefined where the bytes are not one, whole and exact. */
export function decodeClock(bytes: Buffer): VersionVector | undefined {
  if (bytes.length === 0 || bytes.length !== 1 + bytes.readUInt8(0) * CLOCK_ENTRY_BYTES) return undefined;
  const clock = new Map<ActorId, number>();
  for (let at = 1; at < bytes.length; at += CLOCK_ENTRY_BYTES) {
    clock.set(readActor(bytes, at), readU64(bytes, at + ACTOR_BYTES));
  }
  return clock;
}

/**
 * Why `bytes` is not exactly one valid object. Undefined if it is. Everything from a peer or a disk is checked here
 * first. The orders are checked too, because they make the bytes canonical. A sibling that is missing in its own clock
 * would make the result of merges depend on their order.
 */
export function objectFault(bytes: Buffer): string | undefined {
  if (bytes.length < OBJECT_HEADER_BYTES) return 'shorter than an object header';
  if (bytes[0] !== FORMAT) return `object format ${bytes[0]} is not known`;
  const clockEnd = OBJECT_HEADER_BYTES + bytes[1] * CLOCK_ENTRY_BYTES;
  if (bytes.length < clockEnd) return 'clock is cut off';
  for (let at = OBJECT_HEADER_BYTES; at < clockEnd; at += CLOCK_ENTRY_BYTES) {
    if (readU32(bytes, at + ACTOR_BYTES + 4) > SAFE_HIGH_WORD_MAX) return 'counter is too large';
    const next = at + CLOCK_ENTRY_BYTES;
    if (next < clockEnd && !actorsAscend(bytes, at, next)) return 'clock is out of order';
  }
  let at = clockEnd;
  let previous: Sibling['dot'] | undefined;
  const siblings = readU16(bytes, 2);
  for (let i = 0; i < siblings; i++) {
    if (bytes.length < at + SIBLING_HEADER_BYTES) return 'sibling is cut off';
    if (!clockHasSeen(bytes, clockEnd, at)) return 'sibling is not in the clock';
    const flags = bytes[at + FLAGS_OFFSET];
    if (readU32(bytes, at + EXPIRY_OFFSET + 4) > SAFE_HIGH_WORD_MAX) return 'expiry is too large';
    if (siblings > 1) {
      const dot = { actor: readActor(bytes, at), counter: readU64(bytes, at + ACTOR_BYTES) };
      if (previous !== undefined && newerDotFirst(previous, dot) >= 0) return 'siblings are out of order';
      previous = dot;
    }
    const valueAt = at + SIBLING_HEADER_BYTES;
    at = valueAt + siblingValueBytes(bytes, at);
    if (bytes.length < at) return 'value is cut off';
    const fault = flags > FLAG_TOMBSTONE ? valueFault(flags, partOf(bytes, valueAt, at)) : undefined;
    if (fault !== undefined) return fault;
  }
  return at === bytes.length ? undefined : 'bytes follow the object';
}

function actorsAscend(bytes: Buffer, at: number, next: number): boolean {
  const high = bytes.readUInt32BE(at);
  const nextHigh = bytes.readUInt32BE(next);
  return high < nextHigh || (high === nextHigh && bytes.readUInt32BE(at + 4) < bytes.readUInt32BE(next + 4));
}

function clockHasSeen(bytes: Buffer, clockEnd: number, dotAt: number): boolean {
  const low = readWord(bytes, dotAt);
  const high = readWord(bytes, dotAt + 4);
  for (let at = OBJECT_HEADER_BYTES; at < clockEnd; at += CLOCK_ENTRY_BYTES) {
    if (readWord(bytes, at) === low && readWord(bytes, at + 4) === high) {
      return readU64(bytes, at + ACTOR_BYTES) >= readU64(bytes, dotAt + ACTOR_BYTES);
    }
  }
  return false;
}
