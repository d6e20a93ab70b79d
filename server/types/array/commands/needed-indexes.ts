/** Which elements the array commands load from a large array. */

import { ARRAY_CURSOR } from '../../../../cluster/types/array.js';
import { type NeededElements, named } from '../../../datatypes/needed-elements.js';
import { INDEX_MAX, nameOfIndex, parseIndex } from '../names.js';

const indexesIn = (words: readonly Buffer[]): bigint[] => words.flatMap((word) => parseIndex(word) ?? []);

/** `indexes` receives the arguments after the key. The insert cursor is loaded too, to exclude it from the count. */
function atIndexes(indexes: (words: readonly Buffer[]) => readonly bigint[]): NeededElements {
  return named((args) => [
    ARRAY_CURSOR,
    ...indexes(args.slice(2))
      .filter((index) => index <= INDEX_MAX)
      .map(nameOfIndex),
  ]);
}

export const NO_INDEX = atIndexes(() => []);
export const LISTED_INDEXES = atIndexes(indexesIn);
export const PAIRED_INDEXES = atIndexes((words) => indexesIn(words.filter((_word, at) => at % 2 === 0)));
/** An index, followed by the values from there on. */
export const CONSECUTIVE_INDEXES = atIndexes((words) =>
  indexesIn(words.slice(0, 1)).flatMap((first) => words.slice(1).map((_, at) => first + BigInt(at))),
);
