/** Adds the numbers in strings and elements. Amounts are text, so that decimals stay exact. */
import { addDecimals, decimalText, parseDecimal } from './decimal.js';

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

export const DOUBLES: Arithmetic = {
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

export const DECIMALS: Arithmetic = {
  isNumber: (value) => typeof parseDecimal(value) === 'object',
  read: (value) => value.toString('latin1'),
  write: (amount) => Buffer.from(amount, 'latin1'),
  add(a, b) {
    if (SHORT_INTEGER.test(a) && SHORT_INTEGER.test(b)) return String(Number(a) + Number(b));
    return decimalText(addDecimals(decimal(a), decimal(b)));
  },
  negate: (amount) => (amount.startsWith('-') ? amount.slice(1) : amount === '0' ? amount : `-${amount}`),
};

function decimal(text: string): { units: bigint; scale: 0 | 17 } {
  const number = parseDecimal(Buffer.from(text, 'latin1'));
  return number === undefined || number === 'infinite' ? { units: 0n, scale: 0 } : number;
}
