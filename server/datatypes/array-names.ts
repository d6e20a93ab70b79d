/**
 * The elements of an array as they are stored.
 *
 * ```
 *   an element:  name: its index u64, big-endian      value: as it was given
 *   the cursor:  name: ARRAY_CURSOR, the highest      value: the index that ARINSERT takes next, u64, big-endian; 0 if there is none
 * ```
 */

/** 2^64 - 1 is no index. */
export const INDEX_MAX = 2n ** 64n - 2n;

const INDEX_BYTES = 8;

/** An index, or the cursor's value, as it is stored. */
export function indexBytes(index: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(INDEX_BYTES);
  bytes.writeBigUInt64BE(index);
  return bytes;
}

/** Names are in the order of their indexes. */
export function nameOfIndex(index: bigint): string {
  return indexBytes(index).toString('latin1');
}

export function indexOfName(name: string): bigint {
  return Buffer.from(name, 'latin1').readBigUInt64BE();
}

const LAX_INTEGER = /^[ \t-\r]*([+-]?)0*(\d{1,20})$/;
const NEGATIVE = /^-[1-9]/;

/** An argument as Redis reads an index, which is as lax as `strtoull` in C. Undefined: it is none, or above `max`. */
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
