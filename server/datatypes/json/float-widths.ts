/** Narrow floating-point types, for `JSON.SET … FPHA` and the packed arrays of RedisJSON's dumps. */

import { JsonError } from './json-error.js';
import { isContainer, isNumber, type Json } from './value.js';

export interface FloatWidth {
  readonly exponentBits: number;
  readonly fractionBits: number;
}

export const FLOAT_WIDTHS = {
  FP16: { exponentBits: 5, fractionBits: 10 },
  BF16: { exponentBits: 8, fractionBits: 7 },
  FP32: { exponentBits: 8, fractionBits: 23 },
  FP64: { exponentBits: 11, fractionBits: 52 },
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

/** Rounds a double to the width, and returns the shortest decimal that rounds to the same. Infinite if it is too large. */
export function narrowed(value: number, width: FloatWidth): number {
  const exact = width === FLOAT_WIDTHS.FP64 ? undefined : rounded(value, width);
  if (exact === undefined || exact === 0 || !Number.isFinite(exact)) return exact ?? value;
  for (let digits = 1; digits < DOUBLE_DIGITS; digits++) {
    const short = Number(exact.toPrecision(digits));
    if (rounded(short, width) === exact) return short;
  }
  return exact;
}

/** Narrows, in place, the doubles of every array that holds only numbers. Throws `JsonError`. */
export function narrowArrays(value: Json, width: FloatWidth): void {
  if (!isContainer(value)) return;
  const { names, values } = value;
  const isNumeric = names === undefined && values.every(isNumber);
  for (const [at, child] of values.entries()) {
    if (!isNumeric) narrowArrays(child, width);
    else if (typeof child === 'number') values[at] = narrowed(child, width);
    if (values[at] === Infinity || values[at] === -Infinity)
      throw new JsonError('ERR value out of range for the FPHA type');
  }
}

/** Rounds to nearest, ties to even. */
function rounded(value: number, { exponentBits, fractionBits }: FloatWidth): number {
  if (value === 0 || !Number.isFinite(value)) return value;
  const bias = 2 ** (exponentBits - 1) - 1;
  const size = Math.abs(value);
  const unit = 2 ** (Math.max(1 - bias, Math.floor(Math.log2(size))) - fractionBits);
  const nearest = Math.round(size / unit);
  const units = nearest - size / unit === 0.5 ? nearest - (nearest % 2) : nearest;
  return Math.sign(value) * (units * unit >= 2 ** (bias + 1) ? Infinity : units * unit);
}
