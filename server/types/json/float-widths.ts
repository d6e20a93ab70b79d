/**
 * Narrow floating-point types. RedisJSON packs an array of floats into one whenever that loses nothing, or when
 * `JSON.SET … FPHA` asks for it. Paths see the exact items, but the array as a whole is printed with fewer digits.
 */

import { isNumber, type Json } from './value.js';

export interface FloatWidth {
  /** As in RedisJSON's errors. */
  readonly name: string;
  readonly exponentBits: number;
  readonly fractionBits: number;
}

export const FLOAT_WIDTHS = {
  FP16: { name: 'F16', exponentBits: 5, fractionBits: 10 },
  BF16: { name: 'BF16', exponentBits: 8, fractionBits: 7 },
  FP32: { name: 'F32', exponentBits: 8, fractionBits: 23 },
  FP64: { name: 'F64', exponentBits: 11, fractionBits: 52 },
} as const satisfies Record<string, FloatWidth>;

const DOUBLE_DIGITS = 17;

/** The value of a float of at most 32 bits. Infinite if its exponent is all ones. */
export function floatOf(bits: number, { exponentBits, fractionBits }: FloatWidth): number {
  const bias = 2 ** (exponentBits - 1) - 1;
  const exponent = (bits >>> fractionBits) % 2 ** exponentBits;
  const fraction = (bits % 2 ** fractionBits) / 2 ** fractionBits;
  const size = exponent === 0 ? fraction * 2 ** (1 - bias) : (1 + fraction) * 2 ** (exponent - bias);
  return (bits >>> (exponentBits + fractionBits) === 0 ? 1 : -1) * (exponent > 2 * bias ? Infinity : size);
}

export function fitsIn(value: number, width: FloatWidth): boolean {
  return Number.isFinite(rounded(value, width));
}

/**
 * Applies `FPHA` in place: the numbers before the first other item become floats of the width, as `JSON.GET` would
 * print them. They must fit.
 */
export function narrowItems(items: Json[], width: FloatWidth): void {
  const isPacked = items.every(isNumber);
  for (let at = 0; isNumber(items[at]); at++) {
    const exact = rounded(Number(items[at]), width);
    items[at] = isPacked ? printedAs(exact, width) : exact;
  }
}

/** The shortest decimal that rounds to `exact`. A whole float of 16 bits keeps all its digits. */
function printedAs(exact: number, width: FloatWidth): number {
  if (width === FLOAT_WIDTHS.FP64 || exact === 0 || (width !== FLOAT_WIDTHS.FP32 && Number.isInteger(exact)))
    return exact;
  for (let digits = 1; digits < DOUBLE_DIGITS; digits++) {
    const short = Number(exact.toPrecision(digits));
    if (rounded(short, width) === exact) return short;
  }
  return exact;
}

/** Rounds to nearest, ties to even. Infinite if the value is too large. */
function rounded(value: number, width: FloatWidth): number {
  if (value === 0 || width === FLOAT_WIDTHS.FP64) return value;
  if (width === FLOAT_WIDTHS.FP32) return Math.fround(value);
  const bias = 2 ** (width.exponentBits - 1) - 1;
  const size = Math.abs(value);
  const unit = 2 ** (Math.max(1 - bias, Math.floor(Math.log2(size))) - width.fractionBits);
  const nearest = Math.round(size / unit);
  const units = nearest - size / unit === 0.5 ? nearest - (nearest % 2) : nearest;
  return Math.sign(value) * (units * unit >= 2 ** (bias + 1) ? Infinity : units * unit);
}
