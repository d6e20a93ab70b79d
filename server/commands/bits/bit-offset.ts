import { integerOf } from '../arguments/words.js';
import { fail } from '../command-error.js';
import type { Server } from '../server.js';

const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
const HASH = 35; // ASCII `#`

/**
 * Parses a bit offset. With `fieldBits`, `#3` means the fourth field of that width. Offsets beyond the maximum string
 * length (`proto-max-bulk-len`) are out of range.
 */
export function parseBitOffset(server: Server, argument: Buffer, fieldBits = 0): number {
  const countsFields = fieldBits > 0 && argument[0] === HASH;
  const given = integerOf(countsFields ? argument.subarray(1) : argument, BAD_OFFSET);
  // As in Redis, the product is truncated to 64 bits.
  const offset = countsFields ? BigInt.asIntN(64, given * BigInt(fieldBits)) : given;
  if (offset < 0n || offset >> 3n >= BigInt(server.config.protoMaxBulkLen)) fail(BAD_OFFSET);
  return Number(offset);
}
