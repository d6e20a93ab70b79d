import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import { parseInteger } from '../../../cluster/types/decimal.js';
import { fail, NOT_AN_INTEGER } from '../command-error.js';

const LOWER_A = 97;

/** Returns the argument as an upper-case binary string, for comparison with option names. */
export function keyword(argument: Buffer | undefined): string {
  if (argument === undefined) return '';
  // Avoid `toUpperCase` if possible: it calls into C++, and most options are already in upper case.
  for (let at = 0; at < argument.length; at++) if (argument[at] >= LOWER_A) return binaryText(argument).toUpperCase();
  return binaryText(argument);
}

const INT64_MAX = 2n ** 63n - 1n;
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

/** Like `integerOf`, for an argument whose sign selects a direction, and which must therefore have a negation. */
export function negatableIntegerOf(argument: Buffer): bigint {
  const value = integerOf(argument);
  return value < -INT64_MAX
    ? fail(`ERR value is out of range, value must between -${INT64_MAX} and ${INT64_MAX}`)
    : value;
}

/** Parses a timeout in milliseconds. */
export function timeoutMsOf(argument: Buffer): number {
  return checkedTimeout(Number(integerOf(argument, 'ERR timeout is not an integer or out of range')));
}

export function checkedTimeout(ms: number): number {
  if (ms < 0) fail('ERR timeout is negative');
  return ms >= INT64_MAX ? fail('ERR timeout is out of range') : ms;
}
