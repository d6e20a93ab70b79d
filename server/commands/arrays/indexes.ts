/** Indexes of arrays in arguments and in replies. */
import type { Element } from '../../../cluster/versioning/collection.js';
import { indexOfName, parseIndex } from '../../datatypes/array-names.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { integerOf } from '../arguments/words.js';
import { fail } from '../command-error.js';

export const INVALID_INDEX = 'ERR invalid array index';
const INT64_MAX = 2n ** 63n - 1n;

/** The arguments from `first` on, each `step`th one, before `end`. Undefined: one of them is no index. */
export function indexesIn(args: readonly Buffer[], first: number, step = 1, end = args.length): bigint[] | undefined {
  const indexes: bigint[] = [];
  for (let at = first; at < end; at += step) {
    const index = parseIndex(args[at]);
    if (index === undefined) return undefined;
    indexes.push(index);
  }
  return indexes;
}

/** Both ends count. It goes backwards if `start` is the higher one. */
export interface IndexRange {
  readonly start: bigint;
  readonly end: bigint;
}

/** The two arguments behind the key. */
export function rangeIn(args: readonly Buffer[]): IndexRange {
  const [start, end] = indexesIn(args, 2, 1, 4) ?? [];
  return start === undefined || end === undefined ? fail(INVALID_INDEX) : { start, end };
}

/** What follows `LIMIT`. */
export function limitOf(argument: Buffer): number {
  const limit = integerOf(argument);
  return limit > 0n ? Number(limit) : fail('ERR LIMIT must be positive');
}

/** The integers of RESP have a sign, so higher ones are big numbers. */
export function writeIndex(out: ReplyBuffer, index: bigint): void {
  if (index <= INT64_MAX) out.integer(index);
  else out.bigNumber(index);
}

export function writePair(out: ReplyBuffer, { name, value }: Element): void {
  out.array(2);
  writeIndex(out, indexOfName(name));
  out.bulk(value);
}
