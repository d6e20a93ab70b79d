/** The arguments of `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER`. */

import { fail, SYNTAX_ERROR } from '../command-error.js';
import { keyword, negatableIntegerOf } from './words.js';

/**
 * Maximum sample size for a negative count. Elements may then repeat, so even a small collection could exhaust memory.
 * Redis has no such limit.
 */
const REPEATS_MAX = 2 ** 20;
const LONG_MAX = 2n ** 63n - 1n;

interface SampleOptions {
  /** If undefined, the reply is a single element instead of an array. If negative, elements may repeat. */
  readonly count: number | undefined;
  readonly withValues: boolean;
}

/**
 * Parses `key [count [option]]`. `option` is the command's keyword for including values, such as `WITHVALUES`, if it
 * has one.
 */
export function parseSampleOptions([, , given, word, ...more]: readonly Buffer[], option?: string): SampleOptions {
  if (given === undefined) return { count: undefined, withValues: false };
  if (option === undefined && word !== undefined) fail(SYNTAX_ERROR);
  const count = negatableIntegerOf(given);
  if (more.length > 0 || (word !== undefined && keyword(word) !== option)) fail(SYNTAX_ERROR);
  const withValues = word !== undefined;
  if (withValues && (count < -LONG_MAX / 2n || count > LONG_MAX / 2n)) fail('ERR value is out of range');
  if (count < -REPEATS_MAX) fail(`ERR at most ${REPEATS_MAX} elements can be requested with a negative count`);
  return { count: Number(count), withValues };
}
