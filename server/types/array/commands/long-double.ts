/** Emulates the x86 `long double` (64-bit significand), which Redis uses to sum array elements. */

/** `units` × 2^`exponent`. */
interface Exact {
  readonly units: bigint;
  readonly exponent: number;
}

/** Zeros, infinities and NaN are plain numbers. */
export type LongDouble = Exact | number;

const SIGNIFICAND_BITS = 64;
/** Finite values are below 2^`MAGNITUDE_MAX` and are multiples of 2^`EXPONENT_MIN`. */
const MAGNITUDE_MAX = 16_384;
const EXPONENT_MIN = -16_445;
/** Larger decimal exponents are out of range, and are rejected without computing the power. */
const DECIMAL_EXPONENT_MAX = 4_960;
const SHOWN_DIGITS = 17;
/** As in Redis, longer strings are not parsed as numbers. */
const TEXT_BYTES_MAX = 5_119;
const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;

/** Parses like `strtold`. Returns undefined if the input is invalid or out of range. */
export function parseLongDouble(bytes: Buffer): LongDouble | undefined {
  if (bytes.length > TEXT_BYTES_MAX) return undefined;
  const text = bytes.toString('latin1');
  const decimal = DECIMAL.exec(text);
  const [, sign, integerPart, fraction = '', power = '0'] =
    decimal ?? HEXADECIMAL.exec(text) ?? INFINITE.exec(text) ?? [];
  if (sign === undefined) return undefined;
  const one = sign === '-' ? -1 : 1;
  if (integerPart === undefined) return one * Number.POSITIVE_INFINITY;
  const units = BigInt(one) * BigInt(`${decimal === null ? '0x' : ''}${integerPart}${fraction}`);
  if (units === 0n) return one * 0;
  const value =
    decimal === null
      ? rounded(units, Number(power) - 4 * fraction.length)
      : scaleByPowerOfTen(units, Number(power) - fraction.length);
  return typeof value === 'number' ? undefined : value;
}

export function fromDouble(value: number): LongDouble {
  if (value === 0 || !Number.isFinite(value)) return value;
  let [units, exponent] = [value, 0];
  for (; !Number.isInteger(units); exponent--) units *= 2;
  return { units: BigInt(units), exponent };
}

export function plus(a: LongDouble, b: LongDouble): LongDouble {
  if (typeof a === 'number') return typeof b === 'number' ? a + b : a === 0 ? b : a;
  if (typeof b === 'number') return b === 0 ? a : b;
  const exponent = Math.min(a.exponent, b.exponent);
  return rounded(unitsAt(a, exponent) + unitsAt(b, exponent), exponent);
}

export function isBelow(a: LongDouble, b: LongDouble): boolean {
  if (typeof a === 'number' || typeof b === 'number') return signOrSpecial(a) < signOrSpecial(b);
  const exponent = Math.min(a.exponent, b.exponent);
  return unitsAt(a, exponent) < unitsAt(b, exponent);
}

/** Truncates towards zero. Returns undefined if the result does not fit a signed 64-bit integer. */
export function toInt64(value: LongDouble): bigint | undefined {
  if (typeof value === 'number') return value === 0 ? 0n : undefined;
  const integerPart = value.exponent >= 0 ? unitsAt(value, 0) : value.units / (1n << BigInt(-value.exponent));
  return BigInt.asIntN(64, integerPart) === integerPart ? integerPart : undefined;
}

/** Formats like `%.17Lg`. */
export function longDoubleText(value: LongDouble): string {
  if (typeof value === 'number') {
    if (Number.isNaN(value)) return 'nan';
    return `${value < 0 || Object.is(value, -0) ? '-' : ''}${value === 0 ? '0' : 'inf'}`;
  }
  const decimals = Math.max(0, -value.exponent);
  const all = magnitudeOf(value.units) * (decimals > 0 ? 5n ** BigInt(decimals) : 1n << BigInt(value.exponent));
  const dropped = Math.max(0, `${all}`.length - SHOWN_DIGITS);
  const shown = `${divideRounded(all, 10n ** BigInt(dropped))}`;
  const power = shown.length + dropped - decimals - 1;
  const isScientific = power < -4 || power >= SHOWN_DIGITS;
  const point = isScientific ? 1 : Math.max(1, power + 1);
  const digits = isScientific || power >= 0 ? shown : '0'.repeat(-power) + shown;
  const text = `${digits.slice(0, point)}.${digits.slice(point)}`.replace(/\.?0*$/, '');
  const tens = isScientific ? `e${power < 0 ? '-' : '+'}${`${Math.abs(power)}`.padStart(2, '0')}` : '';
  return `${value.units < 0n ? '-' : ''}${text}${tens}`;
}

function scaleByPowerOfTen(units: bigint, tens: number): LongDouble {
  if (Math.abs(tens + `${units}`.length) > DECIMAL_EXPONENT_MAX) return Number.NaN;
  if (tens >= 0) return rounded(units * 10n ** BigInt(tens), 0);
  const divisor = 10n ** BigInt(-tens);
  const shift = bitsOf(divisor) + SIGNIFICAND_BITS + 2;
  const widened = magnitudeOf(units) << BigInt(shift);
  // Sticky bit: record a non-zero remainder in the lowest bit, so that rounding does not see a false tie.
  const quotient = (widened / divisor) | (widened % divisor === 0n ? 0n : 1n);
  return rounded(units < 0n ? -quotient : quotient, -shift);
}

function rounded(units: bigint, exponent: number): LongDouble {
  if (units === 0n) return 0;
  const magnitude = magnitudeOf(units);
  const bits = bitsOf(magnitude);
  if (bits + exponent > MAGNITUDE_MAX) return units < 0n ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  const dropped = Math.max(bits - SIGNIFICAND_BITS, EXPONENT_MIN - exponent);
  if (dropped <= 0) return { units, exponent };
  const kept = dropped > bits ? 0n : divideRounded(magnitude, 1n << BigInt(dropped));
  return kept === 0n ? 0 : { units: units < 0n ? -kept : kept, exponent: exponent + dropped };
}

/** Divides and rounds to the nearest integer, ties to even. */
function divideRounded(dividend: bigint, divisor: bigint): bigint {
  const [quotient, twiceRemainder] = [dividend / divisor, 2n * (dividend % divisor)];
  return twiceRemainder > divisor || (twiceRemainder === divisor && quotient % 2n === 1n) ? quotient + 1n : quotient;
}

function unitsAt({ units, exponent }: Exact, lower: number): bigint {
  return units << BigInt(exponent - lower);
}

/** Reduces a finite non-zero value to its sign, which suffices to compare it with zero or infinity. */
function signOrSpecial(value: LongDouble): number {
  return typeof value === 'number' ? value : Number(value.units > 0n) - Number(value.units < 0n);
}

function magnitudeOf(units: bigint): bigint {
  return units < 0n ? -units : units;
}

function bitsOf(magnitude: bigint): number {
  return magnitude.toString(2).length;
}
