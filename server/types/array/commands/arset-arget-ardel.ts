/** Commands that read, write and delete elements of an array by their indexes. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { writeReply } from '../../../commands/reply.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { INDEX_MAX, indexOfName, nameOfIndex, parseIndex } from '../names.js';
import { ARRAY, type SparseArray } from '../sparse-array.js';
import {
  INVALID_INDEX,
  type IndexRange,
  parseIndexes,
  parseIndexRange,
  parseLimit,
  writeIndex,
  writePair,
} from './indexes.js';
import { CONSECUTIVE_INDEXES, LISTED_INDEXES, NO_INDEX, PAIRED_INDEXES } from './needed-indexes.js';

/**
 * Maximum length of an `ARGETRANGE` range, as in Redis. Holes are returned as nulls, so the reply would otherwise be
 * unbounded.
 */
const RANGE_MAX = 1_000_000n;

function firstIndexOf(args: readonly Buffer[]): bigint {
  const first = parseIndex(args[2]);
  if (first === undefined) fail(INVALID_INDEX);
  return first + BigInt(args.length - 4) > INDEX_MAX ? fail('ERR array index overflow') : first;
}

/** Returns a parser for arguments that come in pairs. `step` is 2 for index-value pairs and 1 for pairs of indexes. */
function pairedIndexes(name: string, step: number): (args: readonly Buffer[]) => bigint[] {
  return (args) =>
    args.length % 2 === 0 ? (parseIndexes(args, 2, step) ?? fail(INVALID_INDEX)) : fail(wrongArity(name));
}

function parseScan(args: readonly Buffer[]): IndexRange & { readonly limit: number } {
  const range = parseIndexRange(args);
  if (args.length === 4) return { ...range, limit: Number.POSITIVE_INFINITY };
  if (args.length !== 6) fail(wrongArity('arscan'));
  return keyword(args[4]) === 'LIMIT' ? { ...range, limit: parseLimit(args[5]) } : fail(SYNTAX_ERROR);
}

/** Writes the value at each index of the range, or null for a hole. The caller must bound the size of the range. */
export function* writeRange(out: ReplyBuffer, array: SparseArray, { start, end }: IndexRange): Work<void> {
  const step = start <= end ? 1n : -1n;
  let [next, written] = [start, 0];
  const writeHolesUpTo = function* (index: bigint): Work<void> {
    for (let left = Number((index - next) * step); left > 0; left--) {
      out.nullBulk();
      if (++written % ITEMS_PER_STEP === 0) yield;
    }
  };
  for (const { name, value } of array.between(start, end)) {
    const index = indexOfName(name);
    if (index !== next) yield* writeHolesUpTo(index);
    out.bulk(value);
    next = index + step;
    if (++written % ITEMS_PER_STEP === 0) yield;
  }
  yield* writeHolesUpTo(end + step);
}

export const arrayElementCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arset',
    needs: CONSECUTIVE_INDEXES,
    onlyAdds: () => true,
    complexity: 'O(M) for M indexes',
    summary: 'Set consecutive values of an array, starting at an index',
    parse: firstIndexOf,
    *run(array, first, { args, out }) {
      const { size } = array;
      yield* eachOf(args.slice(3).entries(), ([at, value]) => array.set(first + BigInt(at), value));
      out.integer(array.size - size);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'armset',
    needs: PAIRED_INDEXES,
    onlyAdds: () => true,
    complexity: 'O(M) for M indexes',
    summary: 'Set the values at several indexes of an array',
    parse: pairedIndexes('armset', 2),
    *run(array, indexes, { args, out }) {
      const { size } = array;
      yield* eachOf(indexes.entries(), ([at, index]) => array.set(index, args[3 + 2 * at]));
      out.integer(array.size - size);
      return undefined;
    },
  }),
  onKey(ARRAY, {
    name: 'arget',
    needs: LISTED_INDEXES,
    summary: 'Get the value at an index of an array',
    run(array, { args, out }) {
      const index = parseIndex(args[2]);
      if (index === undefined) return INVALID_INDEX;
      writeReply(out, array.get(index));
      return undefined;
    },
  }),
  onKey(ARRAY, {
    name: 'armget',
    needs: LISTED_INDEXES,
    complexity: 'O(M) for M indexes',
    summary: 'Get the values at several indexes of an array',
    *run(array, { args, out }) {
      const indexes = parseIndexes(args, 2);
      if (indexes === undefined) return INVALID_INDEX;
      const values: (Buffer | undefined)[] = [];
      yield* eachOf(indexes, (index) => values.push(array.get(index)));
      const error = replySizeError(values.map((value) => value?.length ?? 0));
      if (error !== undefined) return error;
      out.array(values.length);
      yield* eachOf(values, (value) => writeReply(out, value));
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'argetrange',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Get the values in a range of indexes, with null for unset indexes',
    parse: parseIndexRange,
    *run(array, range, { out }) {
      const { start, end } = range;
      const count = (start <= end ? end - start : start - end) + 1n;
      if (count > RANGE_MAX) return `ERR range exceeds maximum of ${RANGE_MAX} items`;
      out.array(Number(count));
      yield* writeRange(out, array, range);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'arscan',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Get the indexes and values in a range, skipping unset indexes',
    parse: parseScan,
    *run(array, { start, end, limit }, { out }) {
      const found = array.between(start, end, limit);
      out.array(found.length);
      yield* eachOf(found, (element) => writePair(out, element));
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'ardel',
    needs: LISTED_INDEXES,
    complexity: 'O(M) for M indexes',
    summary: 'Delete the values at some indexes of an array',
    parse: (args) => parseIndexes(args, 2) ?? fail(INVALID_INDEX),
    *run(array, indexes, { out }) {
      const { size } = array;
      yield* eachOf(indexes, (index) => array.remove(nameOfIndex(index)));
      out.integer(size - array.size);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'ardelrange',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Delete the values in ranges of indexes',
    parse: pairedIndexes('ardelrange', 1),
    *run(array, ends, { out }) {
      const { size } = array;
      for (let at = 0; at < ends.length; at += 2) {
        yield* eachOf(array.between(ends[at], ends[at + 1]), ({ name }) => array.remove(name));
        if ((at + 2) % ITEMS_PER_STEP === 0) yield;
      }
      out.integer(size - array.size);
      return undefined;
    },
  }),
  onKey(ARRAY, {
    name: 'arlen',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Get the highest index of an array, plus one',
    run: (array, { out }) => void writeIndex(out, array.length),
  }),
  onKey(ARRAY, {
    name: 'arcount',
    needs: NO_INDEX,
    summary: 'Count the values of an array',
    run: (array, { out }) => void out.integer(array.size),
  }),
];
