/** The arguments of `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER`. */

import { fail, SYNTAX_ERROR } from '../command-error.js';
import { integerOf, keyword } from './words.js';

/** Where an element may come several times, a small collection could fill any memory. Redis has no such limit. */
const REPEATS_MAX = 2 ** 20;
const LONG_MAX = 2n ** 63n - 1n;

interface Draw {
  /** Undefined: one, not in an array. Negative: elements may repeat. */
  readonly count: number | undefined;
  readonly showsValues: boolean;
}

/** What is asked for. `option`: the word that asks for values too, in upper case, if there is one. */
export function readDraw([, , given, word, ...more]: readonly Buffer[], option?: string): Draw {
  if (given === undefined) return { count: undefined, showsValues: false };
  if (option === undefined && word !== undefined) fail(SYNTAX_ERROR);
  const count = integerOf(given);
  if (count < -LONG_MAX) fail(`ERR value is out of range, value must between -${LONG_MAX} and ${LONG_MAX}`);
  if (more.length > 0 || (word !== undefined && keyword(word) !== option)) fail(SYNTAX_ERROR);
  const showsValues = word !== undefined;
  if (showsValues && (count < -LONG_MAX / 2n || count > LONG_MAX / 2n)) fail('ERR value is out of range');
  if (count < -REPEATS_MAX) fail(`ERR at most ${REPEATS_MAX} elements are drawn if they may repeat`);
  return { count: Number(count), showsValues };
}
