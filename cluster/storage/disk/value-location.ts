/**
 * The reference that RocksDB stores instead of a large value:
 *
 * ```
 *   0      1               7              13           17
 *   +------+---------------+--------------+------------+
 *   | 0xff | file u48      | at u48       | length u32 |      little-endian; no record begins with 0xff (`cluster/versioning/codec.ts`)
 *   +------+---------------+--------------+------------+
 * ```
 */

/** File number, offset and length of a value. */
export interface ValueLocation {
  readonly file: number;
  readonly at: number;
  readonly length: number;
}

const REFERENCE = 0xff;
const AT_OFFSET = 7;
const LENGTH_OFFSET = 13;
const REFERENCE_BYTES = 17;

export function referenceTo({ file, at, length }: ValueLocation): Buffer {
  const bytes = Buffer.allocUnsafe(REFERENCE_BYTES);
  bytes[0] = REFERENCE;
  bytes.writeUIntLE(file, 1, 6);
  bytes.writeUIntLE(at, AT_OFFSET, 6);
  bytes.writeUInt32LE(length, LENGTH_OFFSET);
  return bytes;
}

/** HOT PATH. Returns undefined if `stored` is an inline value rather than a reference. */
export function readReference(stored: Buffer): ValueLocation | undefined {
  if (stored.length !== REFERENCE_BYTES || stored[0] !== REFERENCE) return undefined;
  return {
    file: stored.readUIntLE(1, 6),
    at: stored.readUIntLE(AT_OFFSET, 6),
    length: stored.readUInt32LE(LENGTH_OFFSET),
  };
}

export function isSameLocation(one: ValueLocation | undefined, other: ValueLocation): boolean {
  return one !== undefined && one.file === other.file && one.at === other.at;
}
