/** Computes the memory that Redis 7.0 would use for a string key. Tools use this to compare key sizes. */

/** Sizes of Redis's object header and hash table entry. */
export const OBJECT_BYTES = 16;
export const TABLE_ENTRY_BYTES = 24;
/** A value up to this length shares an allocation with its object header (embstr). */
const EMBEDDED_BYTES_MAX = 44;
const EMBEDDED_HEADER_BYTES = 3;
const TERMINATOR_BYTES = 1;
/** SDS header sizes, by exclusive length limit. Values never use the smallest header. */
const HEADERS: readonly (readonly [lengthBelow: number, bytes: number])[] = [
  [32, 1],
  [256, 3],
  [65_536, 5],
  [Number.POSITIVE_INFINITY, 9],
];
/** Size classes of the allocator: 8, 16, 32 … 128, then four for each doubling. */
const SMALLEST_BYTES = 8;
const QUANTUM_BYTES = 16;
const CLASSES_PER_DOUBLING = 4;

/** Returns the `MEMORY USAGE` of a key name of this length. */
export function keyUsage(keyBytes: number): number {
  return TABLE_ENTRY_BYTES + stringBytes(keyBytes, keyBytes === 0 ? 1 : 0);
}

/** Returns the `MEMORY USAGE` of a string value. */
export function valueUsage(bytes: number, isInteger: boolean): number {
  if (isInteger) return OBJECT_BYTES;
  if (bytes <= EMBEDDED_BYTES_MAX) {
    return allocated(OBJECT_BYTES + EMBEDDED_HEADER_BYTES + bytes + TERMINATOR_BYTES);
  }
  return OBJECT_BYTES + stringBytes(bytes, 1);
}

/** @param headerIndexMin index in `HEADERS` of the smallest header that may be used */
export function stringBytes(length: number, headerIndexMin: number): number {
  const header = HEADERS.slice(headerIndexMin).find(([lengthBelow]) => length < lengthBelow)?.[1] ?? 0;
  return allocated(header + length + TERMINATOR_BYTES);
}

export function allocated(bytes: number): number {
  if (bytes <= SMALLEST_BYTES) return SMALLEST_BYTES;
  const doubling = 2 ** Math.ceil(Math.log2(bytes));
  const step = Math.max(QUANTUM_BYTES, doubling / 2 / CLASSES_PER_DOUBLING);
  return Math.ceil(bytes / step) * step;
}
