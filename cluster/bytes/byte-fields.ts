import { allocBytes, copyBytes, partOf, textOf, writeKey } from './short-bytes.js';
import { readU16, readU32, readU64, writeU32, writeU64 } from './words.js';

/** Appends little-endian fields to a growing buffer. */
export class FieldWriter {
  #bytes: Buffer;
  #length = 0;

  /**
   * `expected` is the expected size in bytes, or a scratch buffer. With a scratch buffer, the output is valid only
   * until the buffer is reused.
   */
  constructor(expected: number | Buffer = 256) {
    this.#bytes = typeof expected === 'number' ? allocBytes(expected) : expected;
  }

  /** How many bytes were written. */
  get length(): number {
    return this.#length;
  }

  /** Sets the u32 just before `at` to the number of bytes written since `at`. */
  patchLength(at: number): void {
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

  f64(value: number): this {
    this.#reserve(8);
    this.#length = this.#bytes.writeDoubleLE(value, this.#length);
    return this;
  }

  /** Writes the length as a u32, then the bytes. */
  bytes(value: Uint8Array): this {
    return this.u32(value.length).raw(value);
  }

  /** Writes the first `length` bytes without a length prefix. */
  raw(value: Uint8Array, length = value.length): this {
    this.#reserve(length);
    this.#length = copyBytes(value, 0, length, this.#bytes, this.#length);
    return this;
  }

  /** Writes a hex string as `count` bytes, without a length prefix. */
  hex(value: string, count: number): this {
    this.#reserve(count);
    this.#bytes.write(value, this.#length, count, 'hex');
    this.#length += count;
    return this;
  }

  /** Writes a binary string with a u32 length prefix. */
  text(value: string): this {
    this.u32(value.length);
    this.#reserve(value.length);
    writeKey(this.#bytes, this.#length, value);
    this.#length += value.length;
    return this;
  }

  /** Writes a u8 presence flag, followed by the length-prefixed value if it is defined. */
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

/** Thrown by `FieldReader` on invalid input, and caught by the code that received the message. */
export class MalformedFields extends Error {
  override readonly name = 'MalformedFields';
}

/**
 * Reads fields written by a `FieldWriter`. Throws `MalformedFields` if a field is truncated or a u64 is not a safe
 * integer.
 */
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

  f64(): number {
    return this.#bytes.readDoubleLE(this.#take(8));
  }

  /** A slice of the input. Copy it if you need it later. */
  bytes(): Buffer {
    const length = this.u32();
    const start = this.#take(length);
    return partOf(this.#bytes, start, start + length);
  }

  /** Like `bytes`, but returns a reader for the nested fields. */
  part(): FieldReader {
    const start = this.#take(this.u32());
    return new FieldReader(this.#bytes, start, this.#at);
  }

  /** Returns the next `count` bytes as a slice of the input. */
  raw(count: number): Buffer {
    const start = this.#take(count);
    return this.#bytes.subarray(start, start + count);
  }

  /** Decodes the next `count` bytes in place. */
  fixed<T>(count: number, read: (bytes: Buffer, at: number) => T): T {
    return read(this.#bytes, this.#take(count));
  }

  /** Returns the next `count` bytes as a hex string. */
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

  /** Returns the remaining input, except its last `count` bytes. */
  upTo(count: number): Buffer {
    return this.raw(Math.max(0, this.#end - this.#at - count));
  }

  /** The bytes that have not been read. */
  rest(): Buffer {
    return this.raw(this.#bytes.length - this.#at);
  }

  isAtEnd(): boolean {
    return this.#at === this.#end;
  }

  /** Throws if there are unread bytes. */
  end(): void {
    if (this.#at !== this.#end) throw new MalformedFields('trailing bytes after the last field');
  }

  #take(count: number): number {
    const start = this.#at;
    if (start + count > this.#end) throw new MalformedFields('a field is truncated');
    this.#at += count;
    return start;
  }
}

/** Returns the result of `read`, or undefined if it throws `MalformedFields`. */
export function tryDecode<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedFields) return undefined;
    throw error;
  }
}

/**
 * Reads a count and then that many items. An excessive count is harmless, because the reader throws at the end of the
 * input.
 */
export function readEach<T>(reader: FieldReader, read: () => T, count = reader.u32()): T[] {
  const items: T[] = [];
  for (let left = count; left > 0; left--) items.push(read());
  return items;
}

/** Decodes the leading fields of `bytes` with `read`. Returns undefined if they are malformed. */
export function readFields<T>(bytes: Buffer, read: (reader: FieldReader) => T): T | undefined {
  return tryDecode(() => read(new FieldReader(bytes)));
}
