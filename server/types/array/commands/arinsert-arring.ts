/**
 * `ARINSERT`, `ARRING`, `ARNEXT`, `ARSEEK`, `ARLASTITEMS`: use an array as a log or ring buffer through its insert
 * cursor.
 */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { integerOf, keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { respond } from '../../../commands/reply.js';
import { eachOf } from '../../../datatypes/work.js';
import { INDEX_MAX, nameOfIndex, parseIndex } from '../names.js';
import { ARRAY, type SparseArray } from '../sparse-array.js';
import { writeRange } from './arset-arget-ardel.js';
import { INVALID_INDEX, type IndexRange, writeIndex } from './indexes.js';
import { NO_INDEX } from './needed-indexes.js';

function parseRingSize(args: readonly Buffer[]): bigint {
  const size = integerOf(args[2], 'ERR invalid size');
  return size > 0n ? size : fail('ERR size must be positive');
}

/** Returns descending ranges that cover `count` indexes from `newest` down, wrapping from 0 to the end of the array. */
function reverseRanges(newest: bigint, count: bigint, length: bigint): IndexRange[] {
  const beyond = count - newest - 1n;
  if (beyond <= 0n) return [{ start: newest, end: -beyond }];
  return [
    { start: newest, end: 0n },
    { start: length - 1n, end: length - beyond },
  ];
}

/** Returns up to `count` of the latest values, newest first. Stops at the first hole. */
function* latestValues(array: SparseArray, count: bigint): Work<Buffer[]> {
  const { length, next } = array;
  const values: Buffer[] = [];
  for (const { start, end } of reverseRanges(next === 0n ? length - 1n : (next - 1n) % length, count, length)) {
    let expected = start;
    // After a hole no element has the expected index, so the rest are skipped.
    yield* eachOf(array.between(start, end), ({ name, value }) => {
      if (name !== nameOfIndex(expected)) return;
      values.push(value);
      expected--;
    });
    if (expected >= end) break;
  }
  return values;
}

/** If the ring shrinks, or grows after it has wrapped, rebuilds it from index 0 with its latest values. */
function* resize(array: SparseArray, size: bigint): Work<void> {
  const { length, next } = array;
  const hasWrapped = next !== 0n && next < length;
  if (size === length || (size > length && !hasWrapped)) return;
  const kept = (yield* latestValues(array, size < length ? size : length)).reverse();
  yield* eachOf(kept.entries(), ([at, value]) => array.set(BigInt(at), value));
  yield* eachOf(array.between(BigInt(kept.length), INDEX_MAX), ({ name }) => array.remove(name));
  array.seek(BigInt(kept.length));
}

function parseLastItems(args: readonly Buffer[]): { readonly count: bigint; readonly isNewestFirst: boolean } {
  const count = integerOf(args[2], 'ERR invalid COUNT');
  if (args.length > 4) fail(wrongArity('arlastitems'));
  const isNewestFirst = args.length === 4;
  return isNewestFirst && keyword(args[3]) !== 'REV' ? fail(SYNTAX_ERROR) : { count, isNewestFirst };
}

const lastItems = onParsed(ARRAY, {
  name: 'arlastitems',
  complexity: 'O(N) to load all N elements of the array',
  summary: 'Get the values that were inserted last',
  parse: parseLastItems,
  *run(array, options, { out }) {
    const { length, next, size } = array;
    const count = Math.max(0, Math.min(Number(options.count), size));
    out.array(count);
    if (count === 0) return undefined;
    const ranges = reverseRanges((next === 0n ? length : next) - 1n, BigInt(count), length);
    const ordered = options.isNewestFirst
      ? ranges
      : ranges.reverse().map(({ start, end }) => ({ start: end, end: start }));
    for (const range of ordered) yield* writeRange(out, array, range);
    return undefined;
  },
});

export const arrayCursorCommands: readonly CommandRow[] = [
  onKey(ARRAY, {
    name: 'arinsert',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Insert values at the cursor of an array, and advance the cursor',
    *run(array, { args, out }) {
      const first = array.next;
      const last = first + BigInt(args.length - 3);
      if (last > INDEX_MAX) return 'ERR insert index overflow';
      yield* eachOf(args.slice(2).entries(), ([at, value]) => array.set(first + BigInt(at), value));
      array.seek(last + 1n);
      writeIndex(out, last);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'arring',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Insert values into an array used as a fixed-size ring buffer',
    parse: parseRingSize,
    *run(array, size, { args, out }) {
      yield* resize(array, size);
      let { next } = array;
      yield* eachOf(args.slice(3), (value) => {
        next %= size;
        array.set(next++, value);
      });
      array.seek(next);
      writeIndex(out, next - 1n);
      return undefined;
    },
  }),
  onKey(ARRAY, {
    name: 'arnext',
    needs: NO_INDEX,
    summary: 'Get the index that ARINSERT writes next',
    run({ next }, { out }) {
      if (next > INDEX_MAX) out.nullBulk();
      else writeIndex(out, next);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'arseek',
    needs: NO_INDEX,
    summary: 'Set the index that ARINSERT and ARRING write next',
    parse: (args) => parseIndex(args[2], INDEX_MAX + 1n) ?? fail(INVALID_INDEX),
    run(array, next, { out }) {
      if (array.size > 0) array.seek(next);
      out.integer(array.size > 0 ? 1 : 0);
      return undefined;
    },
  }),
  {
    ...lastItems,
    run(call) {
      // For a count of zero or less, Redis checks neither the key nor the remaining arguments.
      if ((parseInt64(call.args[2]) ?? 1n) > 0n) return lastItems.run(call);
      respond(call.slot, []);
    },
  },
];
