/**
 * Decodes Redis's compact encodings of small collections. Each decoder returns the elements as strings.
 *
 * ```
 *   listpack:  bytes u32 | elements u16 | entry … | 255          entry: encoding, data, their length in 1 to 5 bytes
 *   ziplist:   bytes u32 | last u32 | elements u16 | entry … | 255    entry: length of the one before u8 (254: u32 follows), encoding, data
 *   intset:    bytes of an integer u32 | elements u32 | integer …
 *   zipmap:    elements u8 | (length, field | length, free u8, value | free bytes) … | 255    length: u8 (254: u32 follows)
 * ```
 *
 * Numbers are little-endian, except for string lengths in ziplists and short string lengths in listpacks.
 */
import { MalformedData, RdbReader } from './rdb-reader.js';

const END = 0xff;
const LONG_LENGTH = 0xfe;
const LISTPACK_HEADER_BYTES = 6;
const ZIPLIST_HEADER_BYTES = 10;

export function listpackElements(bytes: Buffer): Buffer[] {
  return entries(bytes, LISTPACK_HEADER_BYTES, (reader) => {
    const start = reader.at;
    const element = listpackEntry(reader);
    reader.take(backLengthBytes(reader.at - start));
    return element;
  });
}

export function ziplistElements(bytes: Buffer): Buffer[] {
  return entries(bytes, ZIPLIST_HEADER_BYTES, (reader) => {
    if (reader.byte() === LONG_LENGTH) reader.take(4);
    return ziplistEntry(reader);
  });
}

export function intsetElements(bytes: Buffer): Buffer[] {
  const reader = new RdbReader(bytes);
  const width = reader.take(4).readUInt32LE();
  const count = reader.take(4).readUInt32LE();
  if (![2, 4, 8].includes(width)) throw new MalformedData(`a set has integers of ${width} bytes`);
  if (bytes.length !== reader.at + count * width) throw new MalformedData('an intset has the wrong length');
  return Array.from({ length: count }, () => integer(reader, width));
}

/** Returns alternating fields and values. */
export function zipmapElements(bytes: Buffer): Buffer[] {
  return entries(bytes, 1, (reader, index) => {
    const first = reader.byte();
    const length = first === LONG_LENGTH ? reader.take(4).readUInt32LE() : first;
    const free = index % 2 === 0 ? 0 : reader.byte();
    const element = reader.take(length);
    reader.take(free);
    return element;
  });
}

function entries(bytes: Buffer, headerBytes: number, read: (reader: RdbReader, index: number) => Buffer): Buffer[] {
  const reader = new RdbReader(bytes);
  reader.take(headerBytes);
  const elements: Buffer[] = [];
  while (bytes[reader.at] !== END) elements.push(read(reader, elements.length));
  if (reader.at !== bytes.length - 1) throw new MalformedData('trailing bytes after a packed collection');
  return elements;
}

function listpackEntry(reader: RdbReader): Buffer {
  const first = reader.byte();
  if (first < 0x80) return text(first);
  if (first < 0xc0) return reader.take(first & 0x3f);
  if (first < 0xe0) {
    const unsigned = ((first & 0x1f) << 8) | reader.byte();
    return text(unsigned < 2 ** 12 ? unsigned : unsigned - 2 ** 13);
  }
  if (first < 0xf0) return reader.take(((first & 0x0f) << 8) | reader.byte());
  if (first === 0xf0) return reader.take(reader.take(4).readUInt32LE());
  const width = { 241: 2, 242: 3, 243: 4, 244: 8 }[first];
  if (width === undefined) throw new MalformedData(`invalid listpack encoding ${first}`);
  return integer(reader, width);
}

/** Size of the trailing length field of a listpack entry of `length` bytes. */
function backLengthBytes(length: number): number {
  if (length <= 127) return 1;
  if (length < 16_383) return 2;
  if (length < 2_097_151) return 3;
  return length < 268_435_455 ? 4 : 5;
}

function ziplistEntry(reader: RdbReader): Buffer {
  const first = reader.byte();
  if (first < 0x40) return reader.take(first);
  if (first < 0x80) return reader.take(((first & 0x3f) << 8) | reader.byte());
  if (first === 0x80) return reader.take(reader.take(4).readUInt32BE());
  if (first > 0xf0 && first < 0xfe) return text((first & 0x0f) - 1);
  const width = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 }[first];
  if (width === undefined) throw new MalformedData(`invalid ziplist encoding ${first}`);
  return integer(reader, width);
}

function integer(reader: RdbReader, width: number): Buffer {
  const bytes = reader.take(width);
  return text(width === 8 ? bytes.readBigInt64LE() : bytes.readIntLE(0, width));
}

function text(number: number | bigint): Buffer {
  return Buffer.from(`${number}`, 'latin1');
}
