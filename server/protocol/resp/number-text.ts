/** Formats numbers as Redis does. */
import { grisuDigits } from './grisu.js';

/** Redis prints integers up to this size exactly. */
const INTEGER_MAX = 2 ** 62;
/** The maximum precision that JavaScript supports. Exact ties have far fewer digits. */
const DIGITS_MAX = 100;

/** Formats a score or another double. */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value < 0 ? '-inf' : 'inf';
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : `${value}`;
  if (value < 0) return `-${doubleText(-value)}`;
  if (Number.isInteger(value) && value <= INTEGER_MAX) return `${BigInt(value)}`;
  const { digits, exponent } = grisuDigits(value);
  const point = digits.length + exponent;
  if (exponent >= 0 && exponent < 8) return digits.padEnd(point, '0');
  if (exponent < 0 && (exponent > -7 || Math.abs(point - 1) < 4))
    return point > 0 ? `${digits.slice(0, point)}.${digits.slice(point)}` : `0.${'0'.repeat(-point)}${digits}`;
  return `${digits[0]}${digits.length > 1 ? '.' : ''}${digits.slice(1)}e${point > 0 ? '+' : ''}${point - 1}`;
}

/** Formats a number with a fixed number of decimals, like `%.4f` in C for `digits` = 4. */
export function fixedText(value: number, digits: number): string {
  if (!Number.isFinite(value)) return doubleText(value);
  // `toFixed` switches to exponent notation at 1e21.
  if (Math.abs(value) >= 1e21) return `${BigInt(value)}.${'0'.repeat(digits)}`;
  return `${Object.is(value, -0) ? '-' : ''}${rounded(value, digits)}`;
}

/** Rounds ties to even, like C's printf. JavaScript rounds them away from zero. */
function rounded(value: number, digits: number): string {
  const longer = value.toFixed(digits + 1);
  const isTie = longer.endsWith('5') && /^0*$/.test(value.toFixed(DIGITS_MAX).slice(longer.length));
  const truncated = longer.slice(0, digits === 0 ? -2 : -1);
  return isTie && Number(truncated.at(-1)) % 2 === 0 ? truncated : value.toFixed(digits);
}
