/** Formats numbers like C's printf, which rounds ties to even. JavaScript rounds them away from zero. */
const DOUBLE_DIGITS = 17;
/** The maximum precision that JavaScript supports. Exact ties have far fewer digits. */
const DIGITS_MAX = 100;

/** A number as Redis 7.0 writes it, `%.17g` in C: so 3.1 becomes 3.1000000000000001. */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value < 0 ? '-inf' : 'inf';
  if (Number.isInteger(value) && Math.abs(value) < 1e17) return Object.is(value, -0) ? '-0' : `${value}`;
  const [digits = '', exponent = ''] = rounded(value, DOUBLE_DIGITS - 1, 'toExponential').split('e');
  const power = Number(exponent);
  if (power >= DOUBLE_DIGITS || power < -4) {
    return `${trimTrailingZeros(digits)}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`;
  }
  return trimTrailingZeros(rounded(value, DOUBLE_DIGITS - 1 - power, 'toFixed'));
}

/** Formats a number with a fixed number of decimals, like `%.4f` in C for `digits` = 4. */
export function fixedText(value: number, digits: number): string {
  if (!Number.isFinite(value)) return doubleText(value);
  // `toFixed` switches to exponent notation at 1e21.
  if (Math.abs(value) >= 1e21) return `${BigInt(value)}.${'0'.repeat(digits)}`;
  return `${Object.is(value, -0) ? '-' : ''}${rounded(value, digits, 'toFixed')}`;
}

/** Removes trailing zeros after the decimal point. */
export function trimTrailingZeros(text: string): string {
  return text.includes('.') ? text.replace(/\.?0+$/, '') : text;
}

function rounded(value: number, digits: number, form: 'toFixed' | 'toExponential'): string {
  const text = value[form](digits);
  const [longer = ''] = value[form](digits + 1).split('e');
  if (!longer.endsWith('5')) return text;
  const [exact = ''] = value[form](DIGITS_MAX).split('e');
  const isTie = /^0*$/.test(exact.slice(longer.length));
  const isEven = Number(longer.at(-2) === '.' ? longer.at(-3) : longer.at(-2)) % 2 === 0;
  if (!isTie || !isEven) return text;
  const [, exponent] = text.split('e');
  const truncated = longer.slice(0, digits === 0 ? -2 : -1);
  return exponent === undefined ? truncated : `${truncated}e${exponent}`;
}
