/**
 * HOT PATH. Reads and writes little-endian words at any offset of a Buffer. Unlike Node's accessors, these do not check
 * their arguments, so callers read only bytes that `objectError` has validated.
 */
const TWO_TO_32 = 2 ** 32;

/** The four bytes at `at` as a signed integer, for comparisons. */
export function readWord(bytes: Uint8Array, at: number): number {
  return bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
}

export function readU32(bytes: Uint8Array, at: number): number {
  return readWord(bytes, at) >>> 0;
}

export function readU16(bytes: Uint8Array, at: number): number {
  return bytes[at] | (bytes[at + 1] << 8);
}

export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Exact up to 2^53 - 1. */
export function readU64(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) + readU32(bytes, at + 4) * TWO_TO_32;
}

/** `value` must be a safe integer of at least 0. */
export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / TWO_TO_32);
  writeU32(bytes, at, value - high * TWO_TO_32);
  writeU32(bytes, at + 4, high);
}

/** Copies a few bytes. Up to some dozens this is faster than `copy` or `set`, which create a view first. */
export function copyShort(from: Uint8Array, fromAt: number, to: Uint8Array, toAt: number, count: number): void {
  for (let i = 0; i < count; i++) to[toAt + i] = from[fromAt + i];
}
