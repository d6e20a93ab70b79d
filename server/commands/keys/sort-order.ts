/** The order of `SORT`. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { sorted } from '../../datatypes/sorted.js';
import { ITEMS_A_STEP, mapped } from '../../datatypes/work.js';
import { parseDouble } from '../arguments/double.js';

const BLANKS = /^[ \t-\r]+/;
const PLAIN_NUMBER = /^-?\d{1,15}(?:\.\d{1,15})?$/;

/**
 * The places of the elements in the order of their weights; those without one come first, or weigh 0. Both are binary strings. Undefined: a
 * weight is no number, and they are not to be sorted by the alphabet.
 */
export function* orderOf(
  elements: readonly string[],
  weights: readonly (string | undefined)[],
  isAlphabetic: boolean,
  isDescending: boolean,
): Work<readonly number[] | undefined> {
  const sign = isDescending ? -1 : 1;
  const places = yield* mapped(elements.keys(), (place) => place);
  if (isAlphabetic) return yield* sorted(places, (a, b) => sign * compared(weights[a], weights[b]) || a - b);
  const numbers = new Float64Array(elements.length);
  for (let place = 0; place < elements.length; place++) {
    const number = numberIn(weights[place]);
    if (number === undefined) return undefined;
    numbers[place] = number;
    if ((place + 1) % ITEMS_A_STEP === 0) yield;
  }
  return yield* sorted(places, (a, b) => {
    if (numbers[a] !== numbers[b]) return numbers[a] < numbers[b] ? -sign : sign;
    // Elements of one weight have the order of the alphabet.
    return sign * compared(elements[a], elements[b]);
  });
}

function compared(a: string | undefined, b: string | undefined): number {
  if (a === b) return 0;
  return a === undefined || (b !== undefined && a < b) ? -1 : 1;
}

/** As `strtod` in C reads it: blanks may come first, and a NUL byte ends the text. Nothing is 0. */
function numberIn(text: string | undefined): number | undefined {
  if (text !== undefined && PLAIN_NUMBER.test(text)) return Number(text);
  const [number = ''] = (text ?? '').split('\0', 1);
  return number === '' ? 0 : parseDouble(Buffer.from(number.replace(BLANKS, ''), 'latin1'));
}
