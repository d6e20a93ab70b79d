/**
 * Grisu2 (Loitsch, "Printing floating-point numbers quickly and accurately with integers", 2010), which Redis uses. Its
 * digits always parse back to the same double, but they are not always the shortest ones, which JavaScript prints.
 */

/** The number `significand` × 2^`twos`, which approximates 10^`tens`. */
interface Power {
  readonly significand: bigint;
  readonly twos: number;
  readonly tens: number;
}

const BYTES = new DataView(new ArrayBuffer(8));
const HIDDEN_BIT = 1n << 52n;
const HALF = 1n << 63n;
/** The algorithm's table holds every eighth power of ten from this one on. */
const FIRST_POWER = -348;
const POWER_STEP = 8;
const POWERS: Power[] = [];
/** Extra decimal places, so that every digit position is an integer. */
const GUARD_DIGITS = 20;
const TENS = Array.from({ length: 2 * GUARD_DIGITS }, (_, power) => 10n ** BigInt(power));

function powerAt(index: number): Power {
  if (POWERS[index] === undefined) {
    const tens = FIRST_POWER + index * POWER_STEP;
    const twos = Math.floor(tens * Math.log2(10)) - 63;
    const doubled = ((10n ** BigInt(Math.max(0, tens))) << BigInt(1 - twos)) / 10n ** BigInt(Math.max(0, -tens));
    POWERS[index] = { significand: (doubled + 1n) >> 1n, twos, tens };
  }
  return POWERS[index];
}

/** Returns the power of ten that brings the binary exponent `twos` into the range from -60 to -32. */
function scaleFor(twos: number): Power {
  let index = Math.trunc((Math.trunc(-(twos + 87) * Math.log10(2)) - FIRST_POWER) / POWER_STEP);
  while (twos + powerAt(index).twos + 64 < -60) index++;
  while (twos + powerAt(index).twos + 64 > -32) index--;
  return powerAt(index);
}

/** Writes a finite positive number as `digits` × 10^`exponent`. */
export function grisuDigits(value: number): { digits: string; exponent: number } {
  BYTES.setFloat64(0, value);
  const biased = BYTES.getUint16(0) >> 4;
  const fraction = (BYTES.getBigUint64(0) & (HIDDEN_BIT - 1n)) | (biased === 0 ? 0n : HIDDEN_BIT);
  const shift = biased === 0 ? 64 - fraction.toString(2).length : 11;
  const twos = Math.max(1, biased) - 1075 - shift;
  const scale = scaleFor(twos);
  const scaled = (number: bigint): bigint => (number * scale.significand + HALF) >> 64n;
  const exact = fraction << BigInt(shift);
  const halfGap = 1n << BigInt(shift - 1);
  // Every number between the bounds rounds to `value`. They are narrowed by the possible error of the scaling.
  const upper = (scaled(exact + halfGap) - 1n) * TENS[GUARD_DIGITS];
  const lower = (scaled(exact - (fraction === HIDDEN_BIT ? halfGap / 2n : halfGap)) + 1n) * TENS[GUARD_DIGITS];
  const point = BigInt(-(twos + scale.twos + 64));
  const width = upper - lower;
  let place = `${width >> point}`.length;
  const rest = upper % (TENS[place] << point);
  // The lower bound itself is acceptable only if it is an integer after scaling.
  if (rest > width || (rest === width && lower % (TENS[GUARD_DIGITS] << point) !== 0n)) place--;
  const unit = TENS[place] << point;
  const target = scaled(exact) * TENS[GUARD_DIGITS];
  let units = upper / unit;
  while ((units - 1n) * unit >= lower && 2n * (units * unit - target) > unit) units--;
  const text = `${units}`;
  const digits = text.replace(/0+$/, '');
  return { digits, exponent: place - GUARD_DIGITS - scale.tens + text.length - digits.length };
}
