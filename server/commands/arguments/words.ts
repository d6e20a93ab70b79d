import { binaryText } from '../../../cluster/short-bytes.js';
import { parseInteger } from '../../../cluster/version/decimal.js';

/** An argument in upper case, for comparison with option names. One character for each byte. */
export function keyword(argument: Buffer | undefined): string {
  return argument === undefined ? '' : binaryText(argument).toUpperCase();
}

export const INT32_MIN = -(2n ** 31n);
export const INT32_MAX = 2n ** 31n - 1n;

/**
 * An argument as a signed 64-bit integer. Undefined if Redis answers `value is not an integer or out of range`: no `+`,
 * no leading zeros, no blanks.
 */
export function parseInt64(argument: Buffer): bigint | undefined {
  return parseInteger(argument);
}
