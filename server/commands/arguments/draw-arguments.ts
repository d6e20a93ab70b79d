/** The arguments of `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER`. */

import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { keyword, parseInt64 } from './words.js';

/** Where an element may come several times, a small collection could fill any memory. Redis has no such limit. */
const REPEATS_MAX = 2 ** 20;
const LONG_MAX = 2n ** 63n - 1n;

export interface Draw {
  /** Undefined: one, not in an array. Negative: elements may repeat. */
  readonly count: number | undefined;
  readonly showsValues: boolean;
}

/** What is asked for, or the text of an error. `option`: the word that asks for values too, in upper case, if there is one. */
export function readDraw([, , given, word, ...more]: readonly Buffer[], option?: string): string | Draw {
  if (given === undefined) return { count: undefined, showsValues: false };
  if (option === undefined && word !== undefined) return SYNTAX_ERROR;
  const count = parseInt64(given);
  if (count === undefined) return NOT_AN_INTEGER;
  if (count < -LONG_MAX) return `ERR value is out of range, value must between -${LONG_MAX} and ${LONG_MAX}`;
  if (more.length > 0 || (word !== undefined && keyword(word) !== option)) return SYNTAX_ERROR;
  const showsValues = word !== undefined;
  if (showsValues && (count < -LONG_MAX / 2n || count > LONG_MAX / 2n)) return 'ERR value is out of range';
  if (count < -REPEATS_MAX) return `ERR at most ${REPEATS_MAX} elements are drawn if they may repeat`;
  return { count: Number(count), showsValues };
}
