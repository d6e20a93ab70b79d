import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import { parseInteger } from '../../../cluster/versioning/decimal.js';
import { fail, NOT_AN_INTEGER } from '../command-error.js';

const LOWER_A = 97;

/** An argument in upper case, for comparison with option names. One character for each byte. */
export function keyword(argument: Buffer | undefined): string {
  if (argument === undefined) return '';
  // `toUpperCase` calls into C++, and most options come in upper case.
  for (let at = 0; at < argument.length; at++) if (argument[at] >= LOWER_A) return binaryText(argument).toUpperCase();
  return binaryText(argument);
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

/** As `parseInt64`, but ends the command with `error` if the argument is no integer. */
export function integerOf(argument: Buffer, error = NOT_AN_INTEGER): bigint {
  return parseInteger(argument) ?? fail(error);
}
