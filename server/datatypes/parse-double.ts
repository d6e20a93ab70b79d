/** Parses floating-point arguments like C's `strtod`. */
import { binaryText } from '../../cluster/bytes/short-bytes.js';
import { safeInteger } from '../../cluster/types/decimal.js';

export const NOT_A_FLOAT = 'ERR value is not a valid float';
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x(?:([\da-f]+)(?:\.([\da-f]*))?|\.([\da-f]+))(?:p([+-]?\d+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;
const NOT_ZERO = /^[+-]?(?:0x[0.]*[1-9a-f]|[0.]*[1-9])/i;
const BLANKS = /^[ \t-\r]+/;

/** Returns undefined where Redis replies `NOT_A_FLOAT`, including on overflow or underflow of a double. */
export function parseDouble(argument: Buffer): number | undefined {
  const integer = safeInteger(argument);
  if (integer !== undefined) return integer;
  const text = binaryText(argument);
  const value = parseNumber(text);
  if (value === undefined) return undefined;
  const isOutOfRange = value === 0 ? NOT_ZERO.test(text) : !Number.isFinite(value) && !INFINITE.test(text);
  return isOutOfRange ? undefined : value;
}

/**
 * Lenient `parseDouble` for range bounds. Like Redis, accepts leading whitespace, an empty string and out-of-range
 * numbers.
 */
export function parseBound(argument: Buffer): number | undefined {
  const integer = safeInteger(argument);
  if (integer !== undefined) return integer;
  const whole = binaryText(argument);
  if (DECIMAL.test(whole)) return Number(whole);
  if (INFINITE.test(whole)) return whole[0] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  // A C string ends at the first NUL byte.
  const [text = ''] = whole.split('\0', 1);
  return text === '' ? 0 : parseNumber(text.replace(BLANKS, ''));
}

function parseNumber(text: string): number | undefined {
  if (DECIMAL.test(text)) return Number(text);
  const infinite = INFINITE.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  const hexadecimal = HEXADECIMAL.exec(text);
  if (hexadecimal === null) return undefined;
  const [, sign, whole = '', fraction = '', onlyFraction = '', exponent = '0'] = hexadecimal;
  const decimals = fraction + onlyFraction;
  const value = Number(BigInt(`0x${whole}${decimals}`)) * 2 ** (Number(exponent) - 4 * decimals.length);
  if (Number.isNaN(value)) return undefined;
  return sign === '-' ? -value : value;
}
