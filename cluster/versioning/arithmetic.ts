/**
 * Adds the numbers in strings, hash fields, scores and JSON documents. Amounts are text, so that decimals stay exact.
 */
import { addDecimals, decimalText, parseDecimal } from './decimal.js';
import { JSON_TYPE } from './json-type.js';

export interface Arithmetic {
  readonly isNumber: (value: Buffer) => boolean;
  readonly read: (value: Buffer) => string;
  readonly write: (amount: string) => Buffer;
  readonly add: (a: string, b: string) => string;
  readonly negate: (amount: string) => string;
}

const SCORE_BYTES = 8;
/** Matches integers small enough that the sum of two is exact as a double. */
const SHORT_INTEGER = /^-?\d{1,15}$/;

const DOUBLES: Arithmetic = {
  isNumber: (value) => value.length === SCORE_BYTES,
  read: (value) => String(value.readDoubleLE(0)),
  write(amount) {
    const value = Buffer.alloc(SCORE_BYTES);
    value.writeDoubleLE(Number(amount), 0);
    return value;
  },
  // +inf plus -inf is 0, as in `ZUNION`.
  add: (a, b) => String(Number(a) + Number(b) || 0),
  negate: (amount) => String(-Number(amount)),
};

const DECIMALS: Arithmetic = {
  isNumber: (value) => typeof parseDecimal(value) === 'object',
  read: (value) => value.toString('latin1'),
  write: (amount) => Buffer.from(amount, 'latin1'),
  add(a, b) {
    if (SHORT_INTEGER.test(a) && SHORT_INTEGER.test(b)) return String(Number(a) + Number(b));
    return decimalText(addDecimals(decimal(a), decimal(b)));
  },
  negate: (amount) => (amount.startsWith('-') ? amount.slice(1) : amount === '0' ? amount : `-${amount}`),
};

const INTEGER = /^-?\d+$/;

/** Integers stay exact. Any other result is a double, which its exponent marks as such, and which stays finite. */
const JSON_NUMBERS: Arithmetic = {
  ...DECIMALS,
  isNumber: () => true,
  add(a, b) {
    if (INTEGER.test(a) && INTEGER.test(b)) return `${BigInt(a) + BigInt(b)}`;
    return Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, Number(a) + Number(b))).toExponential();
  },
};

function decimal(text: string): { units: bigint; scale: 0 | 17 } {
  const number = parseDecimal(Buffer.from(text, 'latin1'));
  return number === undefined || number === 'infinite' ? { units: 0n, scale: 0 } : number;
}

export function arithmeticOf(type: string): Arithmetic {
  return type === 'zset' ? DOUBLES : type === JSON_TYPE ? JSON_NUMBERS : DECIMALS;
}
