/** `AROP`: what the values in a range of an array come to. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { pointedText } from '../../datatypes/rdb/array-value.js';
import { ARRAY } from '../../datatypes/sparse-array.js';
import { eachOf } from '../../datatypes/work.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { onParsed } from '../parsed-row.js';
import { type IndexRange, rangeIn } from './indexes.js';
import { fromDouble, isBelow, type LongDouble, longDoubleText, parseLongDouble, plus, toInt64 } from './long-double.js';

/** Writes the reply. */
type Aggregation = (elements: readonly Element[], out: ReplyBuffer, args: readonly Buffer[]) => Work<void>;

/** Redis prints a double with an exponent if it has more zeros at its end, or if it is far from 1 and has many decimals. */
const PLAIN_DOUBLE = /^-?(?:0|[1-9]\d*(?<!0{8}))\.\d{1,6}$|^-?(?:0\.(?!000)|[1-9]\d{0,3}\.)\d+$/;
const DOUBLE_CHARS_MAX = 24;
const DOUBLE = Buffer.alloc(8);

/** Redis keeps a text as a double where that gives the same text again with two bits to spare, and then computes with that. */
export function keptDouble(value: Buffer): number | undefined {
  const text = value.length <= DOUBLE_CHARS_MAX ? value.toString('latin1') : '';
  if (!PLAIN_DOUBLE.test(text)) return undefined;
  const double = Number(text);
  DOUBLE.writeDoubleLE(double);
  return DOUBLE[0] % 4 === 0 && pointedText(double) === text ? double : undefined;
}

function numberIn(value: Buffer): LongDouble | undefined {
  const double = keptDouble(value);
  return double === undefined ? parseLongDouble(value) : fromDouble(double);
}

function integerIn(value: Buffer): bigint | undefined {
  const number = numberIn(value);
  return number === undefined ? undefined : toInt64(number);
}

/** Values that `read` does not take are left out. The reply is null if that leaves none. */
function folding<T>(
  read: (value: Buffer) => T | undefined,
  join: (a: T, b: T) => T,
  write: (out: ReplyBuffer, result: T) => void,
): Aggregation {
  return function* (elements, out) {
    let result: T | undefined;
    yield* eachOf(elements, ({ value }) => {
      const one = read(value);
      if (one !== undefined) result = result === undefined ? one : join(result, one);
    });
    if (result === undefined) out.nullBulk();
    else write(out, result);
  };
}

const ofNumbers = (join: (a: LongDouble, b: LongDouble) => LongDouble): Aggregation =>
  folding(numberIn, join, (out, result) => out.bulkText(longDoubleText(result)));
const ofBits = (join: (a: bigint, b: bigint) => bigint): Aggregation =>
  folding(integerIn, join, (out, result) => out.integer(result));

function* matching(elements: readonly Element[], out: ReplyBuffer, args: readonly Buffer[]): Work<void> {
  let count = 0;
  yield* eachOf(elements, ({ value }) => {
    if (value.equals(args[5])) count++;
  });
  out.integer(count);
}

/** `USED` looks at no element. */
const OPERATIONS: ReadonlyMap<string, Aggregation | undefined> = new Map([
  ['SUM', ofNumbers(plus)],
  ['MIN', ofNumbers((a, b) => (isBelow(b, a) ? b : a))],
  ['MAX', ofNumbers((a, b) => (isBelow(a, b) ? b : a))],
  ['AND', ofBits((a, b) => a & b)],
  ['OR', ofBits((a, b) => a | b)],
  ['XOR', ofBits((a, b) => a ^ b)],
  ['MATCH', matching],
  ['USED', undefined],
]);

function operationOf(args: readonly Buffer[]): IndexRange & { readonly operation: Aggregation | undefined } {
  const range = rangeIn(args);
  const name = keyword(args[4]);
  if (!OPERATIONS.has(name)) fail('ERR unknown operation');
  if (name === 'MATCH' && args.length !== 6) fail('ERR MATCH requires a value argument');
  if (name !== 'MATCH' && args.length !== 5) fail(wrongArity('arop'));
  return { ...range, operation: OPERATIONS.get(name) };
}

export const arrayAggregateCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arop',
    summary: 'Add up, compare, count or combine the bits of the values in a range',
    parse: operationOf,
    *run(array, { start, end, operation }, { args, out }) {
      if (operation === undefined) out.integer(array.countBetween(start, end));
      else yield* operation(array.between(start, end), out, args);
      return undefined;
    },
  }),
];
