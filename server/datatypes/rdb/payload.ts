/**
 * The footer of what `DUMP` and `FUNCTION DUMP` answer.
 *
 * ```
 *   … | RDB version u16 | CRC-64 of all before it, u64          little-endian
 * ```
 */
import type { Work } from '../../../cluster/collections/key-command.js';
import { workNow } from '../../../cluster/collections/key-command.js';
import { crc64 } from './crc64.js';

/** That of Redis 7.0, which all later ones read. */
const WRITTEN_VERSION = 10;
const VERSION_BYTES = 2;
const CRC_BYTES = 8;
const FOOTER_BYTES = VERSION_BYTES + CRC_BYTES;
/** So many bytes are checked before others have their turn. */
const CHECKED_A_STEP = 512 * 1024;

interface Body {
  /** What stands before the footer. */
  readonly bytes: Buffer;
  readonly version: number;
}

/** Appends the footer. */
export function sealed(parts: readonly Buffer[], version = WRITTEN_VERSION): Buffer {
  const payload = Buffer.concat([...parts, Buffer.of(version & 0xff, version >> 8), Buffer.alloc(CRC_BYTES)]);
  const end = payload.length - CRC_BYTES;
  crc64(payload, end).copy(payload, end);
  return payload;
}

/** As `sealed`, for a long payload, which stays in pieces. */
export function* sealing(parts: readonly Buffer[], version = WRITTEN_VERSION): Work<readonly Buffer[]> {
  const pieces = [...parts, Buffer.of(version & 0xff, version >> 8)];
  return [...pieces, yield* checksumOf(pieces)];
}

/** Undefined: the checksum is wrong. What a later version than the known ones has is tried. */
export function unsealed(payload: Buffer): Body | undefined {
  return workNow(unsealing(payload));
}

/** As `unsealed`. */
export function* unsealing(payload: Buffer): Work<Body | undefined> {
  const end = payload.length - FOOTER_BYTES;
  if (end < 0) return undefined;
  const checksum = yield* checksumOf([payload.subarray(0, -CRC_BYTES)]);
  const isRight = checksum.equals(payload.subarray(-CRC_BYTES));
  return isRight ? { bytes: payload.subarray(0, end), version: payload.readUInt16LE(end) } : undefined;
}

function* checksumOf(pieces: readonly Buffer[]): Work<Buffer> {
  let checksum: Buffer = Buffer.alloc(CRC_BYTES);
  let sincePause = 0;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += CHECKED_A_STEP) {
      const some = piece.subarray(at, at + CHECKED_A_STEP);
      checksum = crc64(some, some.length, checksum);
      sincePause += some.length;
      if (sincePause < CHECKED_A_STEP) continue;
      sincePause = 0;
      yield;
    }
  }
  return checksum;
}
