/** Commands that read a list, or change it anywhere. */

import { hasSameBytes } from '../../../cluster/bytes/short-bytes.js';
import { LIST } from '../../datatypes/list.js';
import { eachOf, ITEMS_A_STEP } from '../../datatypes/work.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { onKey } from '../on-key.js';
import { onParsed } from '../parsed-row.js';
import { itemRange } from '../strings/index-range.js';
import { positionCommand } from './positions.js';

/** The indexes of `LRANGE key start stop`. */
function parseRange(args: readonly Buffer[]): [start: bigint, stop: bigint] {
  return [integerOf(args[2]), integerOf(args[3])];
}

export const listCommands: readonly CommandRow[] = [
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
    summary: 'Get the value at an index of a list. Negative ones count from the end',
    run(list, { args, out }) {
      const index = parseInt64(args[2]);
      if (list.size > 0 && index === undefined) return NOT_AN_INTEGER;
      const value = list.at(placeOf(index ?? 0n, list.size));
      if (value === undefined) out.nullBulk();
      else out.bulk(value);
      return undefined;
    },
  }),
  onParsed(LIST, {
    name: 'lrange',
    complexity: 'O(N) where N is the number of elements in the specified range.',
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
      for (let done = 0; done < count; done += ITEMS_A_STEP) {
        if (done > 0) yield;
        for (const value of list.some(range.first + done, Math.min(ITEMS_A_STEP, count - done))) out.bulk(value);
      }
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'lset',
    summary: 'Replace the value at an index of a list',
    run(list, { args, out }) {
      if (list.size === 0) return 'ERR no such key';
      const index = parseInt64(args[2]);
      if (index === undefined) return NOT_AN_INTEGER;
      const place = placeOf(index, list.size);
      if (place < 0 || place >= list.size) return 'ERR index out of range';
      list.set(place, args[3]);
      out.ok();
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'linsert',
    complexity: 'O(N) where N is the number of elements to traverse before seeing the value pivot.',
    summary: 'Insert a value before or behind another one of a list',
    check: (args) => (['BEFORE', 'AFTER'].includes(keyword(args[2])) ? undefined : SYNTAX_ERROR),
    *run(list, { args, out }) {
      let index = 0;
      for (const { value } of list.from(0)) {
        if (hasSameBytes(value, args[3])) break;
        if (++index % ITEMS_A_STEP === 0) yield;
      }
      const isFound = index < list.size;
      if (isFound) list.insert(keyword(args[2]) === 'BEFORE' ? index : index + 1, args[4]);
      out.integer(isFound || list.size === 0 ? list.size : -1);
      return undefined;
    },
  }),
  onKey(LIST, {
    name: 'lrem',
    complexity: 'O(N+M) where N is the length of the list and M is the number of elements removed.',
    summary: 'Remove a value from a list, everywhere or so many times from one end',
    check: (args) => (parseInt64(args[2]) === undefined ? NOT_AN_INTEGER : undefined),
    *run(list, { args, out }) {
      const count = Number(parseInt64(args[2]) ?? 0n);
      const isBack = count < 0;
      const most = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
      const found: number[] = [];
      let index = isBack ? list.size - 1 : 0;
      let compared = 0;
      for (const { value } of list.from(index, isBack)) {
        if (hasSameBytes(value, args[3])) found.push(index);
        if (found.length === most) break;
        index += isBack ? -1 : 1;
        if (++compared % ITEMS_A_STEP === 0) yield;
      }
      // The last ones first, so that the other indexes stay right.
      yield* eachOf(isBack ? found : found.reverse(), (at) => list.remove(at));
      out.integer(found.length);
      return undefined;
    },
  }),
  onParsed(LIST, {
    name: 'ltrim',
    complexity: 'O(N) where N is the number of elements to be removed by the operation.',
    summary: 'Keep only the values between two indexes of a list',
    parse: parseRange,
    *run(list, [start, stop], { out }) {
      const range = itemRange(start, stop, list.size);
      const { first, last } = range === undefined ? { first: list.size, last: list.size } : range;
      yield* list.popSome(false, list.size - 1 - last);
      yield* list.popSome(true, first);
      out.ok();
      return undefined;
    },
  }),
  positionCommand,
];

/** From the first on. It may lie outside. */
function placeOf(index: bigint, length: number): number {
  return index < 0n ? length + Number(index) : Number(index);
}
