import { writeKey } from '../wire/messages.js';
import { allocBytes, copyBytes, partOf, textOf } from './short-bytes.js';
import { readU16, readU32, readU64, writeU32, writeU64 } from './words.js';

/** Appends little-endian fields to a growing buffer. */
export class FieldWriter {
  #bytes: Buffer;
  #length = 0;

  /** How many bytes are expected; or memory for them, if what is written is not needed after the next writer has it. */
  constructor(expected: number | Buffer = 256) {
    this.#bytes = typeof expected === 'number' ? allocBytes(expected) : expected;
  }

  /** How many bytes were written. */
  get length(): number {
    return this.#length;
  }

  /** Has the u32 before `at` say how many bytes were written since. */
  lengthBefore(at: number): void {
    writeU32(this.#bytes, at - 4, this.#length - at);
  }

  /** Discards all but the first `length` bytes. */
  truncate(length: number): this {
    this.#length = length;
    return this;
  }

  u8(value: number): this {
    this.#reserve(1);
    if (value < 0 || value > 0xff) throw new RangeError(`${value} is not a u8`);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#length = this.#bytes.writeUInt16LE(value, this.#length);
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    if (value < 0 || value > 0xffffffff) throw new RangeError(`${value} is not a u32`);
    writeU32(this.#bytes, this.#length, value);
    this.#length += 4;
    return this;
  }

  u64(value: number): this {
    this.#reserve(8);
    writeU64(this.#bytes, this.#length, value);
    this.#length += 8;
    return this;
  }

  /** The length as a u32, then the bytes. */
  bytes(value: Uint8Array): this {
    return this.u32(value.length).raw(value);
  }

  /** Only the bytes, for a known length. */
  raw(value: Uint8Array): this {
    this.#reserve(value.length);
    this.#length = copyBytes(value, 0, value.length, this.#bytes, this.#length);
    return this;
  }

  /** The bytes of `count` pairs of hex digits, without a length. */
  hex(value: string, count: number): this {
    this.#reserve(count);
    this.#bytes.write(value, this.#length, count, 'hex');
    this.#length += count;
    return this;
  }

  /** A binary string, written as `bytes`. */
  text(value: string): this {
    this.u32(value.length);
    this.#reserve(value.length);
    writeKey(this.#bytes, this.#length, value);
    this.#length += value.length;
    return this;
  }

  /** 0 as a u8 for undefined, otherwise 1 and then `bytes`. */
  optionalBytes(value: Uint8Array | undefined): this {
    return value === undefined ? this.u8(0) : this.u8(1).bytes(value);
  }

  finish(): Buffer {
    return partOf(this.#bytes, 0, this.#length);
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.#length + count));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}

/** The bytes are invalid. `FieldReader` throws this, and it is caught where the message arrived. */
export class MalformedFields extends Error {
  override readonly name = 'MalformedFields';
}

/** Reads the fields of a `FieldWriter`. Throws `MalformedFields` if they are cut off, or are no safe integers. */
export class FieldReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  u8(): number {
    return this.#bytes[this.#take(1)];
  }

  u16(): number {
    return readU16(this.#bytes, this.#take(2));
  }

  u32(): number {
    return readU32(this.#bytes, this.#take(4));
  }

  u64(): number {
    const value = readU64(this.#bytes, this.#take(8));
    if (value > Number.MAX_SAFE_INTEGER) throw new MalformedFields('a number is too large');
    return value;
  }

  /** A slice of the input. Copy it if you need it later. */
  bytes(): Buffer {
    const length = this.u32();
    const start = this.#take(length);
    return partOf(this.#bytes, start, start + length);
  }

  /** As `bytes`, for what has fields itself. */
  part(): FieldReader {
    const start = this.#take(this.u32());
    return new FieldReader(this.#bytes, start, this.#at);
  }

  /** A slice with this many bytes. */
  raw(count: number): Buffer {
    const start = this.#take(count);
    return this.#bytes.subarray(start, start + count);
  }

  /** This many bytes as hex digits. */
  hex(count: number): string {
    const start = this.#take(count);
    return this.#bytes.toString('hex', start, start + count);
  }

  text(): string {
    const length = this.u32();
    const start = this.#take(length);
    return textOf(this.#bytes, start, start + length);
  }

  optionalBytes(): Buffer | undefined {
    return this.u8() === 0 ? undefined : this.bytes();
  }

  /** What is left, without the last `count` bytes. */
  upTo(count: number): Buffer {
    return this.raw(Math.max(0, this.#end - this.#at - count));
  }

  isAtEnd(): boolean {
    return this.#at === this.#end;
  }

  /** Throws if there are unread bytes. */
  end(): void {
    if (this.#at !== this.#end) throw new MalformedFields('bytes follow the last field');
  }

  #take(count: number): number {
    const start = this.#at;
    if (start + count > this.#end) throw new MalformedFields('a field is cut off');
    this.#at += count;
    return start;
  }
}

/** The result of `read`. Undefined: the bytes were malformed. */
export function readable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedFields) return undefined;
    throw error;
  }
}

/** Reads a count, and then that many items. A count that is too high ends with the bytes. */
export function readEach<T>(reader: FieldReader, read: () => T, count = reader.u32()): T[] {
  const items: T[] = [];
  for (let left = count; left > 0; left--) items.push(read());
  return items;
}

/** What `read` makes of the first fields of `bytes`. Undefined: they are malformed. */
export function readFields<T>(bytes: Buffer, read: (reader: FieldReader) => T): T | undefined {
  return readable(() => read(new FieldReader(bytes)));
}
