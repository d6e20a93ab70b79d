/**
 * The variable-length integer encoding used in counters (`counter.ts`):
 *
 * ```
 *   length u8 (bit 7: negative) | magnitude, little-endian, without leading zero bytes
 * ```
 */
const NEGATIVE = 0x80;
const MAGNITUDE_BYTES_MAX = 0x7f;
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);
/** Numbers with at most this many bytes are always safe integers. */
const SAFE_BYTES = 6;
const BYTE_VALUES = 256;

/** Maximum encoded size of a number. */
export const UNITS_BYTES_MAX = 1 + MAGNITUDE_BYTES_MAX;

/** Writes the number and returns the end offset. */
export function writeUnits(bytes: Buffer, at: number, units: bigint): number {
  const magnitude = units < 0n ? -units : units;
  let end = at + 1;
  if (magnitude <= MAX_SAFE) {
    for (let left = Number(magnitude); left > 0; left = Math.floor(left / BYTE_VALUES))
      bytes[end++] = left % BYTE_VALUES;
  } else {
    const digits = magnitude.toString(16);
    const long = Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex').reverse();
    if (long.length > MAGNITUDE_BYTES_MAX) throw new Error('counter component is too large');
    end += long.copy(bytes, end);
  }
  bytes[at] = (end - at - 1) | (units < 0n ? NEGATIVE : 0);
  return end;
}

export function readUnits(bytes: Buffer, at: number): bigint {
  const end = unitsEnd(bytes, at);
  const magnitude =
    end - at - 1 <= SAFE_BYTES ? BigInt(safeMagnitude(bytes, at + 1, end)) : longMagnitude(bytes, at + 1, end);
  return isNegative(bytes, at) ? -magnitude : magnitude;
}

/** A much faster `readUnits` that returns a `number`, or NaN if the magnitude exceeds 6 bytes. */
export function readShortUnits(bytes: Buffer, at: number): number {
  const end = unitsEnd(bytes, at);
  if (end - at - 1 > SAFE_BYTES) return Number.NaN;
  const magnitude = safeMagnitude(bytes, at + 1, end);
  return isNegative(bytes, at) ? -magnitude : magnitude;
}

/** Returns the end offset of the number at `at`, which is past the buffer if the number is truncated. */
export function unitsEnd(bytes: Buffer, at: number): number {
  return at >= bytes.length ? at + 1 : at + 1 + (bytes[at] & MAGNITUDE_BYTES_MAX);
}

export function isNegative(bytes: Buffer, at: number): boolean {
  return (bytes[at] & NEGATIVE) !== 0;
}

/** Whether the complete number at `at` is in the form that `writeUnits` writes. */
export function isCanonicalUnits(bytes: Buffer, at: number): boolean {
  const end = unitsEnd(bytes, at);
  return end === at + 1 ? !isNegative(bytes, at) : bytes[end - 1] !== 0;
}

function safeMagnitude(bytes: Buffer, start: number, end: number): number {
  let magnitude = 0;
  for (let at = end - 1; at >= start; at--) magnitude = magnitude * BYTE_VALUES + bytes[at];
  return magnitude;
}

function longMagnitude(bytes: Buffer, start: number, end: number): bigint {
  return BigInt(`0x${Buffer.from(bytes.subarray(start, end)).reverse().toString('hex')}`);
}
