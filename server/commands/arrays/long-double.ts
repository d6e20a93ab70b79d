/** The numbers with 64 binary digits in which Redis adds up elements: `long double` of C on x86. */

/** `units` × 2^`exponent`. */
interface Exact {
  readonly units: bigint;
  readonly exponent: number;
}

/** Zeros, infinities and NaN are plain numbers. */
export type LongDouble = Exact | number;

const DIGITS = 64;
/** All are below 2^this, and multiples of 2^`EXPONENT_MIN`. */
const MAGNITUDE_MAX = 16_384;
const EXPONENT_MIN = -16_445;
/** Further powers of ten are out of range, and are not written out. */
const TENS_MAX = 4_960;
const SHOWN_DIGITS = 17;
/** Longer texts are not numbers, as in Redis. */
const TEXT_BYTES_MAX = 5_119;
const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;

/** As `strtold` reads it. Undefined: it is no number, or out of range. */
export function parseLongDouble(bytes: Buffer): LongDouble | undefined {
  if (bytes.length > TEXT_BYTES_MAX) return undefined;
  const text = bytes.toString('latin1');
  const decimal = DECIMAL.exec(text);
  const [, sign, whole, fraction = '', power = '0'] = decimal ?? HEXADECIMAL.exec(text) ?? INFINITE.exec(text) ?? [];
  if (sign === undefined) return undefined;
  const one = sign === '-' ? -1 : 1;
  if (whole === undefined) return one * Number.POSITIVE_INFINITY;
  const units = BigInt(one) * BigInt(`${decimal === null ? '0x' : ''}${whole}${fraction}`);
  if (units === 0n) return one * 0;
  const value =
    decimal === null
      ? rounded(units, Number(power) - 4 * fraction.length)
      : timesTens(units, Number(power) - fraction.length);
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
  if (typeof a === 'number' || typeof b === 'number') return roughly(a) < roughly(b);
  const exponent = Math.min(a.exponent, b.exponent);
  return unitsAt(a, exponent) < unitsAt(b, exponent);
}

/** Without its fraction. Undefined: that is no integer of 64 bits. */
export function toInt64(value: LongDouble): bigint | undefined {
  if (typeof value === 'number') return value === 0 ? 0n : undefined;
  const whole = value.exponent >= 0 ? unitsAt(value, 0) : value.units / (1n << BigInt(-value.exponent));
  return BigInt.asIntN(64, whole) === whole ? whole : undefined;
}

/** As `%.17Lg` prints it. */
export function longDoubleText(value: LongDouble): string {
  if (typeof value === 'number') {
    if (Number.isNaN(value)) return 'nan';
    return `${value < 0 || Object.is(value, -0) ? '-' : ''}${value === 0 ? '0' : 'inf'}`;
  }
  const places = Math.max(0, -value.exponent);
  const all = magnitudeOf(value.units) * (places > 0 ? 5n ** BigInt(places) : 1n << BigInt(value.exponent));
  const dropped = Math.max(0, `${all}`.length - SHOWN_DIGITS);
  const shown = `${nearest(all, 10n ** BigInt(dropped))}`;
  const power = shown.length + dropped - places - 1;
  const isScientific = power < -4 || power >= SHOWN_DIGITS;
  const point = isScientific ? 1 : Math.max(1, power + 1);
  const digits = isScientific || power >= 0 ? shown : '0'.repeat(-power) + shown;
  const text = `${digits.slice(0, point)}.${digits.slice(point)}`.replace(/\.?0*$/, '');
  const tens = isScientific ? `e${power < 0 ? '-' : '+'}${`${Math.abs(power)}`.padStart(2, '0')}` : '';
  return `${value.units < 0n ? '-' : ''}${text}${tens}`;
}

function timesTens(units: bigint, tens: number): LongDouble {
  if (Math.abs(tens + `${units}`.length) > TENS_MAX) return Number.NaN;
  if (tens >= 0) return rounded(units * 10n ** BigInt(tens), 0);
  const divisor = 10n ** BigInt(-tens);
  const shift = bitsOf(divisor) + DIGITS + 2;
  const widened = magnitudeOf(units) << BigInt(shift);
  // The last bit says that something was left over, so that this is not taken for a tie.
  const quotient = (widened / divisor) | (widened % divisor === 0n ? 0n : 1n);
  return rounded(units < 0n ? -quotient : quotient, -shift);
}

function rounded(units: bigint, exponent: number): LongDouble {
  if (units === 0n) return 0;
  const magnitude = magnitudeOf(units);
  const bits = bitsOf(magnitude);
  if (bits + exponent > MAGNITUDE_MAX) return units < 0n ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  const dropped = Math.max(bits - DIGITS, EXPONENT_MIN - exponent);
  if (dropped <= 0) return { units, exponent };
  const kept = dropped > bits ? 0n : nearest(magnitude, 1n << BigInt(dropped));
  return kept === 0n ? 0 : { units: units < 0n ? -kept : kept, exponent: exponent + dropped };
}

/** The quotient; of two that are as near, the even one. */
function nearest(dividend: bigint, divisor: bigint): bigint {
  const [quotient, twiceLeft] = [dividend / divisor, 2n * (dividend % divisor)];
  return twiceLeft > divisor || (twiceLeft === divisor && quotient % 2n === 1n) ? quotient + 1n : quotient;
}

function unitsAt({ units, exponent }: Exact, lower: number): bigint {
  return units << BigInt(exponent - lower);
}

/** Enough to compare it with a zero or an infinity. */
function roughly(value: LongDouble): number {
  return typeof value === 'number' ? value : Number(value.units > 0n) - Number(value.units < 0n);
}

function magnitudeOf(units: bigint): bigint {
  return units < 0n ? -units : units;
}

function bitsOf(magnitude: bigint): number {
  return magnitude.toString(2).length;
}
