/**
 * The footer of `DUMP` and `FUNCTION DUMP` payloads.
 *
 * ```
 *   … | RDB version u16 | CRC-64 of all before it, u64          little-endian
 * ```
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { crc64 } from './crc64.js';
import { RDB_VERSION } from './rdb-codec.js';

/** All later releases can read it. */
const WRITTEN_VERSION: number = RDB_VERSION.redis70;
const VERSION_BYTES = 2;
const CRC_BYTES = 8;
export const FOOTER_BYTES = VERSION_BYTES + CRC_BYTES;
/** Number of bytes checksummed between yields. */
const CHECKSUM_BYTES_PER_STEP = 512 * 1024;

interface Body {
  /** The payload without its footer. */
  readonly bytes: Buffer;
  readonly version: number;
}

export function appendFooter(parts: readonly Buffer[], version = WRITTEN_VERSION): Buffer {
  const payload = Buffer.concat([...parts, Buffer.of(version & 0xff, version >> 8), Buffer.alloc(CRC_BYTES)]);
  const end = payload.length - CRC_BYTES;
  crc64(payload, end).copy(payload, end);
  return payload;
}

/** A footer that says that the checksum was not computed. */
export function uncheckedFooter(version = WRITTEN_VERSION): Buffer {
  return Buffer.concat([Buffer.of(version & 0xff, version >> 8)], FOOTER_BYTES);
}

/** Like `appendFooter`, but yields periodically and does not concatenate the buffers. */
export function* appendFooterInSteps(parts: readonly Buffer[], version = WRITTEN_VERSION): Work<readonly Buffer[]> {
  const pieces = [...parts, Buffer.of(version & 0xff, version >> 8)];
  return [...pieces, yield* checksumOf(pieces)];
}

/**
 * Returns the body, or undefined if the checksum is wrong. Unknown newer RDB versions are accepted on a best-effort
 * basis.
 */
export function stripFooter(payload: Buffer): Body | undefined {
  return runToCompletion(stripFooterInSteps(payload));
}

/** Like `stripFooter`, but yields periodically. */
export function* stripFooterInSteps(payload: Buffer): Work<Body | undefined> {
  const end = payload.length - FOOTER_BYTES;
  if (end < 0) return undefined;
  // As in Redis, a checksum of zero means that the writer did not compute one.
  const isRight =
    payload.readBigUInt64LE(end + VERSION_BYTES) === 0n ||
    (yield* checksumOf([payload.subarray(0, -CRC_BYTES)])).equals(payload.subarray(-CRC_BYTES));
  return isRight ? { bytes: payload.subarray(0, end), version: payload.readUInt16LE(end) } : undefined;
}

function* checksumOf(pieces: readonly Buffer[]): Work<Buffer> {
  let checksum: Buffer = Buffer.alloc(CRC_BYTES);
  let sincePause = 0;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += CHECKSUM_BYTES_PER_STEP) {
      const chunk = piece.subarray(at, at + CHECKSUM_BYTES_PER_STEP);
      checksum = crc64(chunk, chunk.length, checksum);
      sincePause += chunk.length;
      if (sincePause < CHECKSUM_BYTES_PER_STEP) continue;
      sincePause = 0;
      yield;
    }
  }
  return checksum;
}
