/** `LLEN`, `LINDEX`, `LRANGE`, `LSET`, `LINSERT`, `LREM` and `LTRIM`. */

import { hasSameBytes } from '../../../../cluster/bytes/short-bytes.js';
import { integerOf, keyword, negatableIntegerOf, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { itemRange } from '../../../commands/strings/index-range.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import { LIST } from '../list.js';
import { positionCommand } from './lpos.js';

/** Parses `start` and `stop` in `LRANGE key start stop`. */
function parseRange(args: readonly Buffer[]): [start: bigint, stop: bigint] {
  return [integerOf(args[2]), integerOf(args[3])];
}

export const indexCommands: readonly CommandRow[] = [
  onKey(LIST, {
    name: 'llen',
    summary: 'Get the length of a list',
    run(list, { out }) {
      out.integer(list.size);
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'lindex',
    complexity: 'O(D) at distance D from the nearer end',
    summary: 'Get the value at an index of a list. Negative indexes count from the end',
    run(list, { args, out }) {
      const index = parseInt64(args[2]);
      if (list.size > 0 && index === undefined) return NOT_AN_INTEGER;
      const value = list.at(resolveIndex(index ?? 0n, list.size));
      if (value === undefined) out.nullBulk();
      else out.bulk(value);
      return undefined;
    },
  }),
  onParsed(LIST, {
    name: 'lrange',
    complexity: 'O(D+M) for M elements at distance D from the nearer end',
    summary: 'Get the values between two indexes of a list',
    parse: parseRange,
    *run(list, [start, stop], { out }) {
      const range = itemRange(start, stop, list.size);
      if (range === undefined) {
        out.array(0);
        return undefined;
      }
      const count = range.last - range.first + 1;
      out.array(count);
      for (let done = 0; done < count; done += ITEMS_PER_STEP) {
        if (done > 0) yield;
        for (const value of list.range(range.first + done, Math.min(ITEMS_PER_STEP, count - done))) out.bulk(value);
      }
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'lset',
    complexity: 'O(D) at distance D from the nearer end',
    summary: 'Replace the value at an index of a list',
    run(list, { args, out }) {
      if (list.size === 0) return 'ERR no such key';
      const index = parseInt64(args[2]);
      if (index === undefined) return NOT_AN_INTEGER;
      const position = resolveIndex(index, list.size);
      if (position < 0 || position >= list.size) return 'ERR index out of range';
      list.set(position, args[3]);
      out.ok();
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'linsert',
    complexity: 'O(S) for S searched elements',
    summary: 'Insert a value before or after another value of a list',
    check: (args) => (['BEFORE', 'AFTER'].includes(keyword(args[2])) ? undefined : SYNTAX_ERROR),
    *run(list, { args, out }) {
      let index = 0;
      for (const { value } of list.from(0)) {
        if (hasSameBytes(value, args[3])) break;
        if (++index % ITEMS_PER_STEP === 0) yield;
      }
      const isFound = index < list.size;
      if (isFound) list.insert(keyword(args[2]) === 'BEFORE' ? index : index + 1, args[4]);
      out.integer(isFound || list.size === 0 ? list.size : -1);
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'lrem',
    complexity: 'O(S) for S searched elements',
    summary: 'Remove all occurrences of a value from a list, or a given number from one end',
    check: (args) => void negatableIntegerOf(args[2]),
    *run(list, { args, out }) {
      const count = Number(parseInt64(args[2]) ?? 0n);
      const isReverse = count < 0;
      const limit = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
      const found: number[] = [];
      let index = isReverse ? list.size - 1 : 0;
      let compared = 0;
      for (const { value } of list.from(index, isReverse)) {
        if (hasSameBytes(value, args[3])) found.push(index);
        if (found.length === limit) break;
        index += isReverse ? -1 : 1;
        if (++compared % ITEMS_PER_STEP === 0) yield;
      }
      // Remove from the highest index down, so that the remaining indexes stay valid.
      yield* eachOf(isReverse ? found : found.reverse(), (at) => list.remove(at));
      out.integer(found.length);
      return undefined;
    },
  }),
  onParsed(LIST, {
    name: 'ltrim',
    complexity: 'O(M) for M removed elements',
    summary: 'Keep only the values between two indexes of a list',
    parse: parseRange,
    *run(list, [start, stop], { out }) {
      const range = itemRange(start, stop, list.size);
      const { first, last } = range === undefined ? { first: list.size, last: list.size } : range;
      yield* list.popMany(false, list.size - 1 - last);
      yield* list.popMany(true, first);
      out.ok();
      return undefined;
    },
  }),
  positionCommand,
];

/** Converts a negative index to an offset from the start. The result may be out of range. */
function resolveIndex(index: bigint, length: number): number {
  return index < 0n ? length + Number(index) : Number(index);
}
