/**
 * The values of module types.
 *
 * ```
 *   7 | type ID | part … | 0            ID: nine 6-bit characters and a 10-bit version, as an RDB length
 *   part:  1 or 2 | integer, an RDB length      3 | float      4 | double      5 | string
 * ```
 */

import { lzfBlocks } from './lzf.js';
import type { PayloadWriter } from './payload-writer.js';
import { LZF, MalformedData, type RdbReader } from './rdb-reader.js';
import { longLength } from './rdb-writer.js';

/** The RDB type byte. */
export const MODULE = 7;
export const PART = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

const NAME_CHARS = 9;
const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const VERSION_BITS = 10n;
/** A sparse string is read in blocks of about this size. */
const BLOCK_BYTES = 64 * 1024;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

const SKIPS: ReadonlyMap<number, (reader: RdbReader) => void> = new Map([
  [PART.signed, (reader: RdbReader): void => void reader.length()],
  [PART.unsigned, (reader: RdbReader) => void reader.length()],
  [PART.float, (reader: RdbReader) => reader.skip(4)],
  [PART.double, (reader: RdbReader) => reader.skip(8)],
  [PART.string, (reader: RdbReader) => reader.skipString()],
]);

export interface ModuleId {
  readonly name: string;
  readonly version: number;
}

export function readModuleId(reader: RdbReader): ModuleId {
  const id = reader.long();
  let name = '';
  for (let rest = id >> VERSION_BITS; name.length < NAME_CHARS; rest >>= 6n) name = CHARS[Number(rest & 63n)] + name;
  return { name, version: Number(BigInt.asUintN(Number(VERSION_BITS), id)) };
}

/** Skips a value's type ID and parts. */
export function skipModule(reader: RdbReader): void {
  reader.length();
  skipParts(reader);
}

/** `visit` receives each part's opcode and start, when the reader is at its end. */
export function skipParts(reader: RdbReader, visit?: (code: number, start: number) => void): void {
  for (let code = reader.length(); code !== PART.end; code = reader.length()) {
    const skip = SKIPS.get(code);
    if (skip === undefined) throw new MalformedData(`module data has the unknown opcode ${code}`);
    const start = reader.at;
    skip(reader);
    visit?.(code, start);
  }
}

/** Each method throws `MalformedData` if the next part is of another kind. */
export class ModuleReader {
  readonly version: number;
  readonly stringBytesMax: number;

  /** `reader` stands at the type ID. */
  constructor(private readonly reader: RdbReader) {
    this.version = readModuleId(reader).version;
    this.stringBytesMax = reader.stringBytesMax;
  }

  /** Rounds above 2^53. */
  unsigned(): number {
    return this.#next(PART.unsigned).length();
  }

  long(): bigint {
    return this.#next(PART.unsigned).long();
  }

  double(): number {
    return this.#next(PART.double).take(8).readDoubleLE();
  }

  string(bytesMax = this.stringBytesMax): Buffer {
    return this.#next(PART.string).string(bytesMax);
  }

  /** Reads a string that must have `length` bytes. See `sparseUnits`. */
  sparse<T>(length: number, unitBytes: number, make: (offset: number, bytes: Buffer) => T): Generator<T | undefined> {
    const string = this.#next(PART.string).packedString();
    if (string.length !== length) throw new MalformedData('a string has not the declared length');
    return sparseUnits(string, unitBytes, make);
  }

  end(): void {
    this.#next(PART.end);
  }

  #next(code: number): RdbReader {
    if (this.reader.length() !== code) throw new MalformedData('a value of a module has unexpected parts');
    return this.reader;
  }
}

/**
 * Divides a string into units, and yields the result of `make` for a copy of each that is not all zero. Also yields
 * undefined regularly, where the caller may pause. Allocates nothing for the zeros.
 */
export function* sparseUnits<T>(
  { bytes, length, isCompressed }: ReturnType<RdbReader['packedString']>,
  unitBytes: number,
  make: (offset: number, bytes: Buffer) => T,
): Generator<T | undefined, void> {
  const blockBytes = unitBytes * Math.ceil(BLOCK_BYTES / unitBytes);
  let offset = 0;
  for (const block of isCompressed ? lzfBlocks(bytes, length, blockBytes) : slices(bytes, blockBytes)) {
    if (block === undefined) throw new MalformedData('a compressed string is damaged');
    const isZero = [...slices(block, BLOCK_BYTES)].every((part) => part.equals(ZEROS.subarray(0, part.length)));
    for (let at = isZero ? block.length : 0; at < block.length; at++) {
      if (block[at] === 0) continue;
      const start = at - (at % unitBytes);
      yield make(offset + start, Buffer.from(block.subarray(start, start + unitBytes)));
      at = start + unitBytes - 1;
    }
    offset += block.length;
    yield undefined;
  }
}

function* slices(bytes: Buffer, size: number): Generator<Buffer, void> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

export class ModuleWriter {
  constructor(readonly payload: PayloadWriter) {}

  /** Writes the type byte and ID. */
  begin({ name, version }: ModuleId): void {
    const id = [...name].reduce((bits, char) => (bits << 6n) + BigInt(CHARS.indexOf(char)), 0n);
    this.payload.raw(Buffer.of(MODULE));
    this.payload.raw(longLength((id << VERSION_BITS) + BigInt(version)));
  }

  unsigned(value: number | bigint): void {
    this.payload.length(PART.unsigned);
    this.payload.raw(longLength(BigInt(value)));
  }

  double(value: number): void {
    const bytes = Buffer.alloc(9, PART.double);
    bytes.writeDoubleLE(value, 1);
    this.payload.raw(bytes);
  }

  string(value: Buffer): void {
    this.payload.length(PART.string);
    this.payload.string(value);
  }

  /** Writes only the header of a string. It is compressed if `packedBytes` is given. */
  beginString(length: number, packedBytes?: number): void {
    this.payload.length(PART.string);
    if (packedBytes !== undefined) this.payload.raw(Buffer.concat([Buffer.of(LZF), longLength(BigInt(packedBytes))]));
    this.payload.raw(longLength(BigInt(length)));
  }

  end(): void {
    this.payload.length(PART.end);
  }
}
