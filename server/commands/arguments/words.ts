import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import { parseInteger } from '../../../cluster/versioning/decimal.js';
import { fail, NOT_AN_INTEGER } from '../command-error.js';

const LOWER_A = 97;

/** Returns the argument as an upper-case binary string, for comparison with option names. */
export function keyword(argument: Buffer | undefined): string {
  if (argument === undefined) return '';
  // Avoid `toUpperCase` if possible: it calls into C++, and most options are already in upper case.
  for (let at = 0; at < argument.length; at++) if (argument[at] >= LOWER_A) return binaryText(argument).toUpperCase();
  return binaryText(argument);
}

export const INT32_MIN = -(2n ** 31n);
export const INT32_MAX = 2n ** 31n - 1n;

/**
 * Parses a signed 64-bit integer as strictly as Redis: no `+`, leading zeros or whitespace. Returns undefined if it is
 * invalid or out of range.
 */
export function parseInt64(argument: Buffer): bigint | undefined {
  return parseInteger(argument);
}

/** Like `parseInt64`, but fails the command with `error` if the argument is not an integer. */
export function integerOf(argument: Buffer, error = NOT_AN_INTEGER): bigint {
  return parseInteger(argument) ?? fail(error);
}
