/** Computes the memory that Redis 8.8 would use for a string key. Tools use this to compare key sizes. */

/** The object header, and the byte that locates the key name behind it. */
const OBJECT_BYTES = 17;
/** From this key length, the object reserves room for an expiry time. */
const LONG_KEY_BYTES = 128;
const EXPIRY_BYTES = 8;
const EMBEDDED_HEADER_BYTES = 3;
const TERMINATOR_BYTES = 1;
/** SDS header sizes, by exclusive length limit. */
const HEADERS: readonly (readonly [lengthBelow: number, bytes: number])[] = [
  [32, 1],
  [253, 3],
  [65_531, 5],
  [Number.POSITIVE_INFINITY, 9],
];
/** Size classes of the allocator: 8, 16, 24 … 64, then four for each doubling. */
const QUANTUM_BYTES = 8;
const CLASSES_PER_DOUBLING = 4;

/** Returns the size of a key's object, which holds its name and `embeddedBytes` of its value. */
export function keyUsage(keyBytes: number, embeddedBytes = 0): number {
  const expiry = keyBytes >= LONG_KEY_BYTES ? EXPIRY_BYTES : 0;
  return allocated(OBJECT_BYTES + expiry + headerBytes(keyBytes) + keyBytes + TERMINATOR_BYTES + embeddedBytes);
}

/** Returns the `MEMORY USAGE` of a key with a string value. `encoding` is as in `OBJECT ENCODING`. */
export function stringUsage(keyBytes: number, valueBytes: number, encoding: string): number {
  if (encoding === 'embstr') return keyUsage(keyBytes, EMBEDDED_HEADER_BYTES + valueBytes + TERMINATOR_BYTES);
  return keyUsage(keyBytes) + (encoding === 'int' ? 0 : stringBytes(valueBytes));
}

/** The smallest header does not record the size of the allocation, so Redis counts only the bytes in use. */
export function stringBytes(length: number): number {
  const header = headerBytes(length);
  const bytes = header + length + TERMINATOR_BYTES;
  return header === 1 && length > 0 ? bytes : allocated(bytes);
}

function headerBytes(length: number): number {
  return HEADERS.find(([lengthBelow]) => length < lengthBelow)?.[1] ?? 0;
}

export function allocated(bytes: number): number {
  const doubling = 2 ** Math.ceil(Math.log2(bytes));
  const step = Math.max(QUANTUM_BYTES, doubling / 2 / CLASSES_PER_DOUBLING);
  return Math.ceil(bytes / step) * step;
}
