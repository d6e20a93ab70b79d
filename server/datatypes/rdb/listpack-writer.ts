/**
 * Encodes listpacks byte for byte as Redis does. `listpackElements` in `packed.ts` decodes them. Performance-sensitive.
 */
import { parseInteger } from '../../../cluster/types/decimal.js';

const HEADER_BYTES = 6;
const ELEMENTS_MAX = 0xffff;
const END = Buffer.of(0xff);
const INITIAL_BYTES = 256;
/** Maximum overhead of a string entry, which is also the maximum size of an integer entry. */
const FRAME_BYTES_MAX = 10;
const NINE = 57;
/** Integer widths in bytes, each with its encoding byte. */
const WIDTHS = [
  [2, 0xf1],
  [3, 0xf2],
  [4, 0xf3],
] as const;
const WIDEST = 0xf4;

export class ListpackWriter {
  #elements = Buffer.allocUnsafe(INITIAL_BYTES);
  #at = 0;
  #count = 0;

  /** Total size, including header and terminator. */
  get bytes(): number {
    return HEADER_BYTES + this.#at + END.length;
  }

  text(value: Buffer): this {
    const { length } = value;
    const integer = value[0] <= NINE ? parseInteger(value) : undefined;
    if (integer !== undefined) return this.integer(integer);
    const to = this.#reserve(length);
    let at = this.#at;
    if (length < 64) at = to.writeUInt8(0x80 | length, at);
    else if (length < 4096) at = to.writeUInt16BE(0xe000 | length, at);
    else at = to.writeUInt32LE(length, to.writeUInt8(0xf0, at));
    to.set(value, at);
    return this.#endAt(at + length);
  }

  /** Appends an integer of up to 64 bits. */
  integer(value: bigint | number): this {
    const to = this.#reserve(0);
    const at = this.#at;
    const number = Number(value);
    if (number >= 0 && number < 128) return this.#endAt(to.writeUInt8(number, at));
    if (fits(number, 13)) return this.#endAt(to.writeUInt16BE(0xc000 | (number & 0x1fff), at));
    const width = WIDTHS.find(([bytes]) => fits(number, 8 * bytes));
    to[at] = width?.[1] ?? WIDEST;
    return this.#endAt(width ? to.writeIntLE(number, at + 1, width[0]) : to.writeBigInt64LE(BigInt(value), at + 1));
  }

  /** Overwrites the first element. The old and new values must both be 0 to 127, so that the size is unchanged. */
  replaceFirst(value: number): this {
    this.#elements[0] = value;
    return this;
  }

  finish(): Buffer {
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    header.writeUInt32LE(this.bytes, 0);
    header.writeUInt16LE(Math.min(this.#count, ELEMENTS_MAX), 4);
    return Buffer.concat([header, this.#elements.subarray(0, this.#at), END]);
  }

  #reserve(bytes: number): Buffer {
    const needed = this.#at + bytes + FRAME_BYTES_MAX;
    if (needed > this.#elements.length) {
      const longer = Buffer.allocUnsafe(Math.max(needed, 2 * this.#elements.length));
      this.#elements.copy(longer, 0, 0, this.#at);
      this.#elements = longer;
    }
    return this.#elements;
  }

  /** Ends an entry with its length, used for reverse traversal: seven bits per byte, most significant first. */
  #endAt(end: number): this {
    const length = end - this.#at;
    const count = length <= 127 ? 1 : length < 16_383 ? 2 : length < 2_097_151 ? 3 : length < 268_435_455 ? 4 : 5;
    for (let i = 0; i < count; i++) {
      this.#elements[end + i] = ((length >>> (7 * (count - 1 - i))) & 127) | (i === 0 ? 0 : 128);
    }
    this.#at = end + count;
    this.#count++;
    return this;
  }
}

function fits(value: number, bits: number): boolean {
  return value >= -(2 ** (bits - 1)) && value < 2 ** (bits - 1);
}
