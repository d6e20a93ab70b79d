/**
 * What RocksDB has instead of a long value:
 *
 * ```
 *   0      1               7              13           17
 *   +------+---------------+--------------+------------+
 *   | 0xff | file u48      | at u48       | length u32 |      little-endian; no record begins with 0xff (`cluster/versioning/codec.ts`)
 *   +------+---------------+--------------+------------+
 * ```
 */

/** The place of a value: file, position and length. */
export interface ValuePlace {
  readonly file: number;
  readonly at: number;
  readonly length: number;
}

const REFERENCE = 0xff;
const AT_OFFSET = 7;
const LENGTH_OFFSET = 13;
const REFERENCE_BYTES = 17;

export function referenceTo({ file, at, length }: ValuePlace): Buffer {
  const bytes = Buffer.allocUnsafe(REFERENCE_BYTES);
  bytes[0] = REFERENCE;
  bytes.writeUIntLE(file, 1, 6);
  bytes.writeUIntLE(at, AT_OFFSET, 6);
  bytes.writeUInt32LE(length, LENGTH_OFFSET);
  return bytes;
}

/** HOT PATH. Undefined if this is a value, and not a reference to one. */
export function readReference(stored: Buffer): ValuePlace | undefined {
  if (stored.length !== REFERENCE_BYTES || stored[0] !== REFERENCE) return undefined;
  return {
    file: stored.readUIntLE(1, 6),
    at: stored.readUIntLE(AT_OFFSET, 6),
    length: stored.readUInt32LE(LENGTH_OFFSET),
  };
}

export function isSamePlace(one: ValuePlace | undefined, other: ValuePlace): boolean {
  return one !== undefined && one.file === other.file && one.at === other.at;
}
