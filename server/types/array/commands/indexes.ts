/** Parses array indexes from arguments and writes them to replies. */
import type { Element } from '../../../../cluster/versioning/collection.js';
import { integerOf } from '../../../commands/arguments/words.js';
import { fail } from '../../../commands/command-error.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { indexOfName, parseIndex } from '../names.js';

export const INVALID_INDEX = 'ERR invalid array index';
const INT64_MAX = 2n ** 63n - 1n;

/**
 * Parses every `step`th argument from `first` up to `end` (exclusive). Returns undefined if any is not a valid index.
 */
export function parseIndexes(
  args: readonly Buffer[],
  first: number,
  step = 1,
  end = args.length,
): bigint[] | undefined {
  const indexes: bigint[] = [];
  for (let at = first; at < end; at += step) {
    const index = parseIndex(args[at]);
    if (index === undefined) return undefined;
    indexes.push(index);
  }
  return indexes;
}

/** An inclusive range, descending if `start` is greater than `end`. */
export interface IndexRange {
  readonly start: bigint;
  readonly end: bigint;
}

/** Parses the `start end` arguments after the key. */
export function parseIndexRange(args: readonly Buffer[]): IndexRange {
  const [start, end] = parseIndexes(args, 2, 1, 4) ?? [];
  return start === undefined || end === undefined ? fail(INVALID_INDEX) : { start, end };
}

export function parseLimit(argument: Buffer): number {
  const limit = integerOf(argument);
  return limit > 0n ? Number(limit) : fail('ERR LIMIT must be positive');
}

/** RESP integers are signed 64-bit, so larger indexes are sent as big numbers. */
export function writeIndex(out: ReplyBuffer, index: bigint): void {
  if (index <= INT64_MAX) out.integer(index);
  else out.bigNumber(index);
}

export function writePair(out: ReplyBuffer, { name, value }: Element): void {
  out.array(2);
  writeIndex(out, indexOfName(name));
  out.bulk(value);
}
