/** Encodes RDB lengths and strings (see `rdb-reader.ts`). Strings are never compressed, which Redis accepts. */
import { INT_8, INT_16, INT_32, LENGTH_6_MAX, LENGTH_14, LENGTH_14_MAX, LENGTH_32, LENGTH_64 } from './rdb-reader.js';

/** Maximum length of a 32-bit integer in decimal. */
export const INTEGER_CHARS_MAX = 11;

export function encodeLength(length: number): Buffer {
  if (length <= LENGTH_6_MAX) return Buffer.of(length);
  if (length <= LENGTH_14_MAX) return Buffer.of(LENGTH_14 | (length >> 8), length & 0xff);
  const bytes = Buffer.alloc(5);
  bytes[0] = LENGTH_32;
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

/** Encodes an RDB length of up to 64 bits. */
export function longLength(length: bigint): Buffer {
  if (length < 2n ** 32n) return encodeLength(Number(length));
  const bytes = Buffer.alloc(9);
  bytes[0] = LENGTH_64;
  bytes.writeBigUInt64BE(length, 1);
  return bytes;
}

/** Returns the encoded string as consecutive buffers. */
export function encodeString(value: Buffer): readonly Buffer[] {
  const integer = value.length <= INTEGER_CHARS_MAX ? encodedInteger(value) : undefined;
  return integer === undefined ? [encodeLength(value.length), value] : [integer];
}

function encodedInteger(value: Buffer): Buffer | undefined {
  const text = value.toString('latin1');
  const number = Number(text) | 0;
  if (`${number}` !== text) return undefined;
  const bytes = Buffer.allocUnsafe(5);
  if (number === (number << 24) >> 24) {
    bytes[0] = INT_8;
    return bytes.subarray(0, bytes.writeInt8(number, 1));
  }
  if (number === (number << 16) >> 16) {
    bytes[0] = INT_16;
    return bytes.subarray(0, bytes.writeInt16LE(number, 1));
  }
  bytes[0] = INT_32;
  return bytes.subarray(0, bytes.writeInt32LE(number, 1));
}
