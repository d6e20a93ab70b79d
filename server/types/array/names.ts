/**
 * Storage format of array elements.
 *
 * ```
 *   an element:  name: its index u64, big-endian      value: as it was given
 *   the cursor:  name: ARRAY_CURSOR, the highest      value: the index that ARINSERT takes next, u64, big-endian; 0 if there is none
 * ```
 */

import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import type { Element } from '../../../cluster/versioning/collection.js';

/** The highest valid index. 2^64 - 1 is reserved. */
export const INDEX_MAX = 2n ** 64n - 2n;

const INDEX_BYTES = 8;

export function isArrayElement({ name, value }: Element): boolean {
  return name.length === INDEX_BYTES && (name !== ARRAY_CURSOR || value.length === INDEX_BYTES);
}

/** Encodes an index or the insert cursor for storage. */
export function indexBytes(index: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(INDEX_BYTES);
  bytes.writeBigUInt64BE(index);
  return bytes;
}

/** Returns the element name for an index. Names sort in index order. */
export function nameOfIndex(index: bigint): string {
  return indexBytes(index).toString('latin1');
}

export function indexOfName(name: string): bigint {
  return Buffer.from(name, 'latin1').readBigUInt64BE();
}

const LAX_INTEGER = /^[ \t-\r]*([+-]?)0*(\d{1,20})$/;
const NEGATIVE = /^-[1-9]/;

/**
 * Parses an index as leniently as Redis, which uses C's `strtoull`. Returns undefined if it is invalid or above `max`.
 */
export function parseIndex(argument: Buffer, max = INDEX_MAX): bigint | undefined {
  const end = argument.indexOf(0);
  const text = argument.toString('latin1', 0, end < 0 ? argument.length : end);
  const [, sign, digits] = LAX_INTEGER.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const magnitude = BigInt(digits);
  if (magnitude > INDEX_MAX + 1n || (end < 0 && NEGATIVE.test(text) && magnitude <= 2n ** 63n)) return undefined;
  const index = sign === '-' ? BigInt.asUintN(64, -magnitude) : magnitude;
  return index <= max ? index : undefined;
}
