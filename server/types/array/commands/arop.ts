/** `AROP`: aggregates the values in a range of an array. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, wrongArity } from '../../../commands/command-error.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { eachOf } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { inlineDouble } from '../memory.js';
import { ARRAY } from '../sparse-array.js';
import { type IndexRange, parseIndexRange } from './indexes.js';
import { fromDouble, isBelow, type LongDouble, longDoubleText, parseLongDouble, plus, toInt64 } from './long-double.js';

/** Aggregates `elements` and writes the result to `out`. */
type Aggregation = (elements: readonly Element[], out: ReplyBuffer, args: readonly Buffer[]) => Work<void>;

function numberIn(value: Buffer): LongDouble | undefined {
  const double = inlineDouble(value);
  return double === undefined ? parseLongDouble(value) : fromDouble(double);
}

function integerIn(value: Buffer): bigint | undefined {
  const number = numberIn(value);
  return number === undefined ? undefined : toInt64(number);
}

/** Builds an aggregation that skips the values `read` cannot parse. It replies null if no value remains. */
function reducer<T>(
  read: (value: Buffer) => T | undefined,
  join: (a: T, b: T) => T,
  write: (out: ReplyBuffer, result: T) => void,
): Aggregation {
  return function* (elements, out) {
    let result: T | undefined;
    yield* eachOf(elements, ({ value }) => {
      const parsed = read(value);
      if (parsed !== undefined) result = result === undefined ? parsed : join(result, parsed);
    });
    if (result === undefined) out.nullBulk();
    else write(out, result);
  };
}

const numericReducer = (join: (a: LongDouble, b: LongDouble) => LongDouble): Aggregation =>
  reducer(numberIn, join, (out, result) => out.bulkText(longDoubleText(result)));
const bitwiseReducer = (join: (a: bigint, b: bigint) => bigint): Aggregation =>
  reducer(integerIn, join, (out, result) => out.integer(result));

function* countMatches(elements: readonly Element[], out: ReplyBuffer, args: readonly Buffer[]): Work<void> {
  let count = 0;
  yield* eachOf(elements, ({ value }) => {
    if (value.equals(args[5])) count++;
  });
  out.integer(count);
}

/** `USED` has no aggregation, because it counts elements without reading them. */
const OPERATIONS: ReadonlyMap<string, Aggregation | undefined> = new Map([
  ['SUM', numericReducer(plus)],
  ['MIN', numericReducer((a, b) => (isBelow(b, a) ? b : a))],
  ['MAX', numericReducer((a, b) => (isBelow(a, b) ? b : a))],
  ['AND', bitwiseReducer((a, b) => a & b)],
  ['OR', bitwiseReducer((a, b) => a | b)],
  ['XOR', bitwiseReducer((a, b) => a ^ b)],
  ['MATCH', countMatches],
  ['USED', undefined],
]);

function parseOperation(args: readonly Buffer[]): IndexRange & { readonly operation: Aggregation | undefined } {
  const range = parseIndexRange(args);
  const name = keyword(args[4]);
  if (!OPERATIONS.has(name)) fail('ERR unknown operation');
  if (name === 'MATCH' && args.length !== 6) fail('ERR MATCH requires a value argument');
  if (name !== 'MATCH' && args.length !== 5) fail(wrongArity('arop'));
  return { ...range, operation: OPERATIONS.get(name) };
}

export const arrayAggregateCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arop',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Aggregate a range of an array, for example by sum, minimum or bitwise AND',
    parse: parseOperation,
    *run(array, { start, end, operation }, { args, out }) {
      if (operation === undefined) out.integer(array.countBetween(start, end));
      else yield* operation(array.between(start, end), out, args);
      return undefined;
    },
  }),
];
