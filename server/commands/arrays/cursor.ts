/** Commands that use the cursor of an array: it as a log, or as a ring of the latest values. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { INDEX_MAX, nameOfIndex, parseIndex } from '../../datatypes/array-names.js';
import { ARRAY, type SparseArray } from '../../datatypes/sparse-array.js';
import { eachOf } from '../../datatypes/work.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { onKey } from '../on-key.js';
import { onParsed } from '../parsed-row.js';
import { respond } from '../reply.js';
import { writeRange } from './elements.js';
import { INVALID_INDEX, type IndexRange, writeIndex } from './indexes.js';

function ringSizeOf(args: readonly Buffer[]): bigint {
  const size = integerOf(args[2], 'ERR invalid size');
  return size > 0n ? size : fail('ERR size must be positive');
}

/** `count` indexes back from `newest`, and on from the end of the array when 0 is passed. The ranges go backwards. */
function backFrom(newest: bigint, count: bigint, length: bigint): IndexRange[] {
  const beyond = count - newest - 1n;
  if (beyond <= 0n) return [{ start: newest, end: -beyond }];
  return [
    { start: newest, end: 0n },
    { start: length - 1n, end: length - beyond },
  ];
}

/** The latest values up to the first hole, at most `count`, the newest first. */
function* latestValues(array: SparseArray, count: bigint): Work<Buffer[]> {
  const { length, next } = array;
  const values: Buffer[] = [];
  for (const { start, end } of backFrom(next === 0n ? length - 1n : (next - 1n) % length, count, length)) {
    let wanted = start;
    // Behind a hole no element has the index that is wanted.
    yield* eachOf(array.between(start, end), ({ name, value }) => {
      if (name !== nameOfIndex(wanted)) return;
      values.push(value);
      wanted--;
    });
    if (wanted >= end) break;
  }
  return values;
}

/** A ring that shrinks, or grows after it has wrapped, begins anew at index 0 with its latest values. */
function* resize(array: SparseArray, size: bigint): Work<void> {
  const { length, next } = array;
  const hasWrapped = next !== 0n && next < length;
  if (size === length || (size > length && !hasWrapped)) return;
  const kept = (yield* latestValues(array, size < length ? size : length)).reverse();
  yield* eachOf(kept.entries(), ([at, value]) => array.set(BigInt(at), value));
  yield* eachOf(array.between(BigInt(kept.length), INDEX_MAX), ({ name }) => array.remove(name));
  array.seek(BigInt(kept.length));
}

function lastItemsOf(args: readonly Buffer[]): { readonly count: bigint; readonly isNewestFirst: boolean } {
  const count = integerOf(args[2], 'ERR invalid COUNT');
  if (args.length > 4) fail(wrongArity('arlastitems'));
  const isNewestFirst = args.length === 4;
  return isNewestFirst && keyword(args[3]) !== 'REV' ? fail(SYNTAX_ERROR) : { count, isNewestFirst };
}

const lastItems = onParsed(ARRAY, {
  name: 'arlastitems',
  summary: 'Get the values that were inserted last',
  parse: lastItemsOf,
  *run(array, asked, { out }) {
    const { length, next, size } = array;
    const count = Math.max(0, Math.min(Number(asked.count), size));
    out.array(count);
    if (count === 0) return undefined;
    const ranges = backFrom((next === 0n ? length : next) - 1n, BigInt(count), length);
    const ordered = asked.isNewestFirst
      ? ranges
      : ranges.reverse().map(({ start, end }) => ({ start: end, end: start }));
    for (const range of ordered) yield* writeRange(out, array, range);
    return undefined;
  },
});

export const arrayCursorCommands: readonly CommandRow[] = [
  onKey(ARRAY, {
    name: 'arinsert',
    summary: 'Set values of an array from its cursor on, and move the cursor',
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
    summary: 'Insert values into an array that wraps around at a size',
    parse: ringSizeOf,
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
    summary: 'Get the index that ARINSERT takes next',
    run({ next }, { out }) {
      if (next > INDEX_MAX) out.nullBulk();
      else writeIndex(out, next);
      return undefined;
    },
  }),
  onParsed(ARRAY, {
    name: 'arseek',
    summary: 'Set the index that ARINSERT and ARRING take next',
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
      // Redis then looks neither at the key nor at further arguments.
      if ((parseInt64(call.args[2]) ?? 1n) > 0n) return lastItems.run(call);
      respond(call.slot, []);
    },
  },
];
