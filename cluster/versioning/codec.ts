/**
 * The object encoding, used both on the wire and on disk. Little-endian. Any layout change needs a new format byte.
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
 *                 plus 128 if the value is followed by:  history | its length u32      (merging/history.ts)
 * ```
 *
 * The ordering makes the encoding canonical: once expired values are stripped, two replicas hold the same object if and
 * only if they hold the same bytes.
 */

import assert from 'node:assert';
import { copyBytes, partOf } from '../bytes/short-bytes.js';
import { copyShort, readU16, readU32, readU64, readWord, writeU32, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor, sharedActorBytes } from './actor.js';
import { VALIDATORS } from './kinds.js';
import {
  ENCODABLE_CLOCK_ENTRIES_MAX,
  newerDotFirst,
  type Sibling,
  type VersionedObject,
  type VersionVector,
} from './object.js';
import { type Expiring, expiryAt } from './ttl.js';

/** An encoded object starting at offset 0. Other bytes, such as record metadata, may follow it. */
export type ObjectBytes = Buffer;

export const FORMAT = 1;
export const OBJECT_HEADER_BYTES = 4;
export const CLOCK_ENTRY_BYTES = 16;
export const SIBLING_HEADER_BYTES = 29;
export const FLAG_TOMBSTONE = 1;
const HAS_HISTORY = 128;
const HISTORY_LENGTH_BYTES = 4;
const SIBLINGS_MAX = 65_535;

const FLAGS_OFFSET = 16;
const EXPIRY_OFFSET = 17;
const LENGTH_OFFSET = 25;
/** The high 32 bits of `Number.MAX_SAFE_INTEGER`. */
const SAFE_HIGH_WORD_MAX = 2 ** 21 - 1;

/** What a sibling stores besides its dot. */
export interface Written extends Expiring {
  readonly tombstone: boolean;
  /** The value kind (see `kinds.ts`), or undefined for a plain string. */
  readonly kind?: number;
  readonly value: Uint8Array;
  readonly history?: Buffer | undefined;
}

/** Converts the relative TTL of a write that takes effect at `nowMs`. */
export function startTtl(write: Written, nowMs: number): Written {
  if (write.ttlMs === undefined) return write;
  // Writes have many shapes, which makes a spread slow.
  const { tombstone, value, kind, history } = write;
  return { tombstone, expiryMs: expiryAt(write, nowMs), value, kind, history };
}

/** The size of a sibling after its header. */
export function contentBytes({ value, history }: Written): number {
  return history === undefined ? value.length : value.length + history.length + HISTORY_LENGTH_BYTES;
}

/** Writes all of a sibling at `offset` except its value, which the caller must copy first. */
export function writeSiblingFields(
  bytes: Buffer,
  offset: number,
  actor: Buffer,
  counter: number,
  written: Written,
): void {
  const { value, history } = written;
  if (history !== undefined) {
    const at = offset + SIBLING_HEADER_BYTES + value.length;
    writeU32(bytes, copyBytes(history, 0, history.length, bytes, at), history.length);
  }
  copyShort(actor, 0, bytes, offset, ACTOR_BYTES);
  writeU64(bytes, offset + ACTOR_BYTES, counter);
  bytes[offset + FLAGS_OFFSET] = flagsOf(written) + (history === undefined ? 0 : HAS_HISTORY);
  writeU64(bytes, offset + EXPIRY_OFFSET, written.expiryMs);
  writeU32(bytes, offset + LENGTH_OFFSET, contentBytes(written));
}

export function siblingIsTombstone(bytes: Buffer, offset: number): boolean {
  return (bytes[offset + FLAGS_OFFSET] & ~HAS_HISTORY) === FLAG_TOMBSTONE;
}

/** Returns the sibling's value kind (see `kinds.ts`), or undefined for a plain string or tombstone. */
export function siblingKind(bytes: Buffer, offset: number): number | undefined {
  const flags = bytes[offset + FLAGS_OFFSET] & ~HAS_HISTORY;
  return flags > FLAG_TOMBSTONE ? flags : undefined;
}

export function siblingHasHistory(bytes: Buffer, offset: number): boolean {
  return bytes[offset + FLAGS_OFFSET] >= HAS_HISTORY;
}

/** Returns the history of the sibling at `offset`, as a slice of the object. */
export function siblingHistory(bytes: Buffer, offset: number): Buffer | undefined {
  if (!siblingHasHistory(bytes, offset)) return undefined;
  const end = offset + SIBLING_HEADER_BYTES + siblingContentBytes(bytes, offset) - HISTORY_LENGTH_BYTES;
  return partOf(bytes, end - readU32(bytes, end), end);
}

/** Encodes a sibling's flags byte. */
export function flagsOf({ tombstone, kind = 0 }: { tombstone: boolean; kind?: number }): number {
  return tombstone ? FLAG_TOMBSTONE : kind;
}

export function decodeFlags(flags: number): { readonly tombstone: boolean; readonly kind?: number } {
  return flags > FLAG_TOMBSTONE ? { tombstone: false, kind: flags } : { tombstone: flags === FLAG_TOMBSTONE };
}

/** Validates a value against the kind in `flags`. Returns an error message, or undefined if it is valid. */
export function valueError(flags: number, value: Buffer): string | undefined {
  if (flags <= FLAG_TOMBSTONE) return undefined;
  const validate = VALIDATORS.get(flags);
  return validate === undefined ? `unknown value kind ${flags}` : validate(value);
}

/** Returns the expiry of the sibling at `offset` as Unix time in ms, or 0 if it has none. */
export function siblingExpiryMs(bytes: Buffer, offset: number): number {
  return readU64(bytes, offset + EXPIRY_OFFSET);
}

/** Returns the size of the sibling after its header. */
export function siblingContentBytes(bytes: Buffer, offset: number): number {
  return readU32(bytes, offset + LENGTH_OFFSET);
}

/** Returns the stored length of the sibling's value. */
export function siblingValueBytes(bytes: Buffer, offset: number): number {
  const length = siblingContentBytes(bytes, offset);
  if (!siblingHasHistory(bytes, offset)) return length;
  const rest = length - HISTORY_LENGTH_BYTES;
  return rest - readU32(bytes, offset + SIBLING_HEADER_BYTES + rest);
}

export function encodeObject(object: VersionedObject): ObjectBytes {
  assert(object.clock.size <= ENCODABLE_CLOCK_ENTRIES_MAX, 'too many clock entries to encode');
  assert(object.siblings.length <= SIBLINGS_MAX, 'too many siblings to encode');
  let size = OBJECT_HEADER_BYTES + object.clock.size * CLOCK_ENTRY_BYTES;
  for (const sibling of object.siblings) size += SIBLING_HEADER_BYTES + contentBytes(sibling);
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
    const { dot, value } = sibling;
    bytes.set(value, at + SIBLING_HEADER_BYTES);
    writeSiblingFields(bytes, at, sharedActorBytes(dot.actor), dot.counter, sibling);
    at += SIBLING_HEADER_BYTES + contentBytes(sibling);
  }
  return bytes;
}

/** Decodes an object, which must be valid (see `objectError`). The values are slices of `bytes`. */
export function decodeObject(bytes: ObjectBytes): VersionedObject {
  return { clock: clockIn(bytes), siblings: siblingsIn(bytes) };
}

/** Decodes only the clock of a valid object. */
export function clockIn(bytes: ObjectBytes): VersionVector {
  const clock = new Map<ActorId, number>();
  for (let left = bytes[1], at = OBJECT_HEADER_BYTES; left > 0; left--, at += CLOCK_ENTRY_BYTES) {
    clock.set(readActor(bytes, at), readU64(bytes, at + ACTOR_BYTES));
  }
  return clock;
}

/** Decodes only the siblings of a valid object. */
export function siblingsIn(bytes: ObjectBytes): Sibling[] {
  const siblings: Sibling[] = [];
  let at = OBJECT_HEADER_BYTES + bytes[1] * CLOCK_ENTRY_BYTES;
  for (let left = readU16(bytes, 2); left > 0; left--) {
    const valueAt = at + SIBLING_HEADER_BYTES;
    const dot = { actor: readActor(bytes, at), counter: readU64(bytes, at + ACTOR_BYTES) };
    const tombstone = siblingIsTombstone(bytes, at);
    const kind = siblingKind(bytes, at);
    const expiryMs = siblingExpiryMs(bytes, at);
    const value = partOf(bytes, valueAt, valueAt + siblingValueBytes(bytes, at));
    const history = siblingHistory(bytes, at);
    if (kind === undefined)
      siblings.push(history ? { dot, tombstone, expiryMs, value, history } : { dot, tombstone, expiryMs, value });
    else
      siblings.push(
        history ? { dot, tombstone, kind, expiryMs, value, history } : { dot, tombstone, kind, expiryMs, value },
      );
    at = valueAt + siblingContentBytes(bytes, at);
  }
  return siblings;
}

/** Encodes a version vector: a u8 count, then the entries ordered by actor. */
export function encodeClock(clock: VersionVector): Buffer {
  // Encode an object without siblings, and reuse its last header byte for the count.
  const bytes = encodeObject({ clock, siblings: [] }).subarray(OBJECT_HEADER_BYTES - 1);
  bytes[0] = clock.size;
  return bytes;
}

/** Inverse of `encodeClock`. Returns undefined if the length does not match the entry count. */
export function decodeClock(bytes: Buffer): VersionVector | undefined {
  if (bytes.length === 0 || bytes.length !== 1 + bytes.readUInt8(0) * CLOCK_ENTRY_BYTES) return undefined;
  const clock = new Map<ActorId, number>();
  for (let at = 1; at < bytes.length; at += CLOCK_ENTRY_BYTES) {
    clock.set(readActor(bytes, at), readU64(bytes, at + ACTOR_BYTES));
  }
  return clock;
}

/**
 * Returns an error message unless `bytes` is exactly one valid object. All data from peers or disk passes this check
 * first. Ordering is checked because it makes the encoding canonical. The clock must cover every sibling, or merge
 * results would depend on merge order.
 */
export function objectError(bytes: Buffer, length = bytes.length): string | undefined {
  if (length < OBJECT_HEADER_BYTES) return 'shorter than an object header';
  if (bytes[0] !== FORMAT) return `unknown object format ${bytes[0]}`;
  const clockEnd = OBJECT_HEADER_BYTES + bytes[1] * CLOCK_ENTRY_BYTES;
  if (length < clockEnd) return 'clock is truncated';
  for (let at = OBJECT_HEADER_BYTES; at < clockEnd; at += CLOCK_ENTRY_BYTES) {
    if (readU32(bytes, at + ACTOR_BYTES + 4) > SAFE_HIGH_WORD_MAX) return 'counter is too large';
    const next = at + CLOCK_ENTRY_BYTES;
    if (next < clockEnd && !actorsAscend(bytes, at, next)) return 'clock is out of order';
  }
  let at = clockEnd;
  let previous: Sibling['dot'] | undefined;
  const siblings = readU16(bytes, 2);
  for (let i = 0; i < siblings; i++) {
    if (length < at + SIBLING_HEADER_BYTES) return 'sibling is truncated';
    if (!clockHasSeen(bytes, clockEnd, at)) return 'sibling is not in the clock';
    if (readU32(bytes, at + EXPIRY_OFFSET + 4) > SAFE_HIGH_WORD_MAX) return 'expiry is too large';
    if (siblings > 1) {
      const dot = { actor: readActor(bytes, at), counter: readU64(bytes, at + ACTOR_BYTES) };
      if (previous !== undefined && newerDotFirst(previous, dot) >= 0) return 'siblings are out of order';
      previous = dot;
    }
    const end = at + SIBLING_HEADER_BYTES + siblingContentBytes(bytes, at);
    if (length < end) return 'value is truncated';
    const error = bytes[at + FLAGS_OFFSET] > FLAG_TOMBSTONE ? contentError(bytes, at) : undefined;
    if (error !== undefined) return error;
    at = end;
  }
  return at === length ? undefined : 'trailing bytes after the object';
}

/** A history is not decoded here. One that is malformed counts as empty (`merging/history.ts`). */
function contentError(bytes: Buffer, at: number): string | undefined {
  const hasLength = !siblingHasHistory(bytes, at) || siblingContentBytes(bytes, at) >= HISTORY_LENGTH_BYTES;
  const valueBytes = hasLength ? siblingValueBytes(bytes, at) : -1;
  if (valueBytes < 0) return 'history is truncated';
  const kind = siblingKind(bytes, at);
  const valueAt = at + SIBLING_HEADER_BYTES;
  return kind === undefined ? undefined : valueError(kind, partOf(bytes, valueAt, valueAt + valueBytes));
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
