/** Orders the elements of `SORT` by weight. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { sorted } from '../../../cluster/collections/sorted.js';
import { parseDouble } from '../../datatypes/parse-double.js';
import { ITEMS_PER_STEP, mapped } from '../../datatypes/work.js';

const PLAIN_NUMBER = /^-?\d{1,15}(?:\.\d{1,15})?$/;

/**
 * Returns the element indexes sorted by weight. Elements and weights are binary strings. A missing weight sorts first
 * with `ALPHA`, and otherwise counts as 0. Returns undefined if a numeric sort meets a non-numeric weight.
 */
export function* orderOf(
  elements: readonly string[],
  weights: readonly (string | undefined)[],
  isAlphabetic: boolean,
  isDescending: boolean,
): Work<readonly number[] | undefined> {
  const sign = isDescending ? -1 : 1;
  const indexes = yield* mapped(elements.keys(), (index) => index);
  if (isAlphabetic) return yield* sorted(indexes, (a, b) => sign * compare(weights[a], weights[b]) || a - b);
  const numbers = new Float64Array(elements.length);
  for (let index = 0; index < elements.length; index++) {
    const number = parseWeight(weights[index]);
    if (number === undefined) return undefined;
    numbers[index] = number;
    if ((index + 1) % ITEMS_PER_STEP === 0) yield;
  }
  return yield* sorted(indexes, (a, b) => {
    if (numbers[a] !== numbers[b]) return numbers[a] < numbers[b] ? -sign : sign;
    // Break ties lexicographically.
    return sign * compare(elements[a], elements[b]);
  });
}

function compare(a: string | undefined, b: string | undefined): number {
  if (a === b) return 0;
  return a === undefined || (b !== undefined && a < b) ? -1 : 1;
}

/** A missing weight is 0. */
function parseWeight(text = '0'): number | undefined {
  return PLAIN_NUMBER.test(text) ? Number(text) : parseDouble(Buffer.from(text, 'latin1'));
}
