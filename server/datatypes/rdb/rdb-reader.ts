/**
 * Decodes the RDB primitives: lengths and strings. Lengths are big-endian; other numbers are little-endian.
 *
 * ```
 *   string:   00LLLLLL | bytes                                      L bytes
 *             01LLLLLL LLLLLLLL | bytes                             big-endian
 *             10000000 | L u32 | bytes        10000001 | L u64 | bytes
 *             11000000 | i8      11000001 | i16      11000010 | i32      its decimal digits
 *             11000011 | length of the compressed | length | compressed (lzf.ts)
 * ```
 */

import { lzfDecompress } from './lzf.js';

export const LENGTH_6_MAX = 0x3f;
export const LENGTH_14_MAX = 0x3fff;
export const LENGTH_14 = 0x40;
export const LENGTH_32 = 0x80;
export const LENGTH_64 = 0x81;
export const INT_8 = 0xc0;
export const INT_16 = 0xc1;
export const INT_32 = 0xc2;
export const LZF = 0xc3;
/** Integer width in bytes, by encoding byte. */
const INT_BYTES: ReadonlyMap<number, number> = new Map([
  [INT_8, 1],
  [INT_16, 2],
  [INT_32, 4],
]);

/** The input is not valid RDB data. */
export class MalformedData extends Error {}

/** The input ended in the middle of a value. */
export class EndOfBytes extends MalformedData {
  constructor() {
    super('unexpected end of data');
  }
}

/** A string is longer than allowed. */
export class TooLong extends Error {}

/** A valid value that Cartwheel cannot hold. The message says why, and is shown to the user. */
export class UnsupportedValue extends Error {}

/** A sequential reader. Throws `MalformedData`, `EndOfBytes` or `TooLong`. */
export class RdbReader {
  at = 0;

  /** `stringBytesMax` limits the size of each string after decompression. */
  constructor(
    readonly bytes: Buffer,
    readonly stringBytesMax = Number.POSITIVE_INFINITY,
  ) {}

  byte(): number {
    const { at } = this;
    this.skip(1);
    return this.bytes[at];
  }

  take(count: number): Buffer {
    const { at } = this;
    this.skip(count);
    return this.bytes.subarray(at, this.at);
  }

  skip(count: number): void {
    const end = this.at + count;
    if (end > this.bytes.length) throw new EndOfBytes();
    this.at = end;
  }

  length(): number {
    return this.#lengthAfter(this.byte());
  }

  /** Reads an RDB length of up to 64 bits. */
  long(): bigint {
    if (this.bytes[this.at] !== LENGTH_64) return BigInt(this.length());
    this.at++;
    return this.take(8).readBigUInt64BE();
  }

  /** Returns a slice of the input, unless the string was compressed or integer-encoded. */
  string(bytesMax = this.stringBytesMax): Buffer {
    const first = this.byte();
    if (first <= LENGTH_6_MAX) return this.take(checkSize(first, bytesMax));
    const intBytes = INT_BYTES.get(first);
    if (intBytes !== undefined) return Buffer.from(`${this.take(intBytes).readIntLE(0, intBytes)}`, 'latin1');
    if (first !== LZF) return this.take(checkSize(this.#lengthAfter(first), bytesMax));
    const packedBytes = this.length();
    const bytes = checkSize(this.length(), bytesMax);
    const unpacked = lzfDecompress(this.take(packedBytes), bytes);
    if (unpacked === undefined) throw new MalformedData('a compressed string is damaged');
    return unpacked;
  }

  /** Returns a string as it is stored, and its `length` after decompression. */
  packedString(): { readonly bytes: Buffer; readonly length: number; readonly isCompressed: boolean } {
    if (this.bytes[this.at] === LZF) {
      this.at++;
      const [packedBytes, length] = [this.length(), this.length()];
      return { bytes: this.take(packedBytes), length, isCompressed: true };
    }
    const bytes = INT_BYTES.has(this.bytes[this.at]) ? this.string() : this.take(this.length());
    return { bytes, length: bytes.length, isCompressed: false };
  }

  skipString(): void {
    const first = this.byte();
    if (first === LZF) {
      const packedBytes = this.length();
      this.length();
      this.skip(packedBytes);
    } else {
      this.skip(this.#bytesAfter(first));
    }
  }

  /** Returns the encoded size of an uncompressed string, given its first byte. */
  #bytesAfter(first: number): number {
    return first <= LENGTH_6_MAX ? first : (INT_BYTES.get(first) ?? this.#lengthAfter(first));
  }

  #lengthAfter(first: number): number {
    if (first <= LENGTH_6_MAX) return first;
    if (first <= (LENGTH_14 | LENGTH_6_MAX)) return ((first & LENGTH_6_MAX) << 8) | this.byte();
    if (first === LENGTH_32) return this.take(4).readUInt32BE();
    if (first === LENGTH_64) return Number(this.take(8).readBigUInt64BE());
    throw new MalformedData(`invalid length encoding ${first}`);
  }
}

function checkSize(bytes: number, bytesMax: number): number {
  if (bytes > bytesMax) throw new TooLong();
  return bytes;
}
