/**
 * Exact decimal numbers, read and printed as in Redis: integers, and fixed-point numbers with 17 digits after the
 * point, as many as `INCRBYFLOAT` prints.
 */
import { binaryText } from '../bytes/short-bytes.js';

/** Digits after the point; 0 for integers. */
export type Scale = 0 | 17;

/** `units` × 10^-`scale`. */
export interface Decimal {
  readonly units: bigint;
  readonly scale: Scale;
}

const FRACTION_DIGITS = 17;
const ONE = 10n ** 17n;
const MAGNITUDE_MAX = 10n ** 200n;
const INT64_MAX = 2n ** 63n - 1n;
const DIGIT_ZERO = 0x30;
const MINUS = 0x2d;
/** Integers of up to this many digits, and the sum of two of them, are safe integers. */
const SAFE_DIGITS = 15;
export const SAFE_MAX = 10 ** SAFE_DIGITS - 1;
const INT64_MIN = -(2n ** 63n);
/** Larger exponents are rejected before the number is expanded. */
const EXPONENT_MAX = 400;
/** The exponent limit for hexadecimal floats. */
const BINARY_EXPONENT_MAX = 1330;
/** Maximum length of a string that is parsed as a number, as in Redis. */
const TEXT_BYTES_MAX = 5119;

/**
 * Parses a 64-bit integer as strictly as Redis: no spaces, plus sign or leading zeros. Returns undefined if invalid.
 */
export function parseInteger(text: Buffer): bigint | undefined {
  if (text.length === 0 || text.length > 20) return undefined;
  const short = text[text[0] === MINUS ? 1 : 0] > DIGIT_ZERO || text.length === 1 ? safeInteger(text) : undefined;
  if (short !== undefined) return BigInt(short);
  const digits = binaryText(text);
  if (!/^(?:0|-?[1-9]\d*)$/.test(digits)) return undefined;
  const value = BigInt(digits);
  return isInt64(value) ? value : undefined;
}

/** Parses a decimal integer. Returns undefined if the text is not an integer or has too many digits. */
export function safeInteger(bytes: Buffer, start = 0, end = bytes.length): number | undefined {
  const first = bytes[start] === MINUS ? start + 1 : start;
  if (end <= first || end - first > SAFE_DIGITS) return undefined;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - DIGIT_ZERO;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return first === start ? value : -value;
}

export function isInt64(value: bigint): boolean {
  return value >= INT64_MIN && value <= INT64_MAX;
}

/**
 * Parses a decimal with an optional exponent, rounded to 17 fractional digits. Returns 'infinite' for text that C
 * parses as infinity, and undefined if invalid.
 */
export function parseDecimal(text: Buffer): Decimal | 'infinite' | undefined {
  if (text.length > TEXT_BYTES_MAX) return undefined;
  const written = text.toString('latin1');
  if (/^[+-]?inf(?:inity)?$/i.test(written)) return 'infinite';
  const match = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,5}))?$/i.exec(written);
  if (match === null) return parseHexadecimal(written);
  const [, sign, whole = '', fraction = '', exponentText = '0'] = match;
  if (whole === '' && fraction === '') return undefined;
  const exponent = Number(exponentText);
  const digits = BigInt(whole + fraction);
  if (digits === 0n) return { units: 0n, scale: 0 };
  if (exponent > EXPONENT_MAX) return 'infinite';
  const places = fraction.length - exponent;
  const negative = sign === '-' ? -1n : 1n;
  if (places <= 0) return { units: negative * digits * 10n ** BigInt(-places), scale: 0 };
  if (places <= FRACTION_DIGITS) return reduced(negative * digits * 10n ** BigInt(FRACTION_DIGITS - places));
  if (places - FRACTION_DIGITS > digits.toString().length) return { units: 0n, scale: 0 };
  const divisor = 10n ** BigInt(places - FRACTION_DIGITS);
  return reduced(negative * ((digits + divisor / 2n) / divisor));
}

/** Parses a C hexadecimal float such as `0x1f.8p-2`. */
function parseHexadecimal(text: string): Decimal | 'infinite' | undefined {
  const match = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)\.?([\da-f]*)(?:p([+-]?\d{1,5}))?$/i.exec(text);
  if (match === null) return undefined;
  const [, sign, whole = '', fraction = '', exponent = '0'] = match;
  const digits = BigInt(`0x${whole}${fraction}`) * (sign === '-' ? -1n : 1n);
  const binaryExponent = Number(exponent) - 4 * fraction.length;
  if (digits !== 0n && binaryExponent > BINARY_EXPONENT_MAX) return 'infinite';
  if (digits === 0n || binaryExponent >= 0)
    return { units: digits * 2n ** BigInt(Math.max(0, binaryExponent)), scale: 0 };
  return reduced((digits * ONE) / 2n ** BigInt(-binaryExponent));
}

/** Converts `decimal` to units of `scale`, which must not be lower than its own scale. */
export function unitsAt(decimal: Decimal, scale: Scale): bigint {
  return decimal.scale === scale ? decimal.units : decimal.units * ONE;
}

/** Formats the number as Redis does: no exponent, no trailing zeros. */
export function decimalText({ units, scale }: Decimal): string {
  if (scale === 0) return units.toString();
  const magnitude = units < 0n ? -units : units;
  const fraction = (magnitude % ONE).toString().padStart(FRACTION_DIGITS, '0').replace(/0+$/, '');
  const text = fraction === '' ? `${magnitude / ONE}` : `${magnitude / ONE}.${fraction}`;
  return units < 0n ? `-${text}` : text;
}

/** Builds a decimal from scale-17 units, using scale 0 if it is an integer. */
function reduced(units: bigint): Decimal {
  return units % ONE === 0n ? { units: units / ONE, scale: 0 } : { units, scale: FRACTION_DIGITS };
}

export function addDecimals(a: Decimal, b: Decimal): Decimal {
  const scale = a.scale === 0 ? b.scale : a.scale;
  return { units: unitsAt(a, scale) + unitsAt(b, scale), scale };
}

/** Whether the magnitude is below 10^200, the limit of `INCRBYFLOAT`. */
export function isModerate({ units, scale }: Decimal): boolean {
  const bound = scale === 0 ? MAGNITUDE_MAX : MAGNITUDE_MAX * ONE;
  return units < bound && units > -bound;
}
