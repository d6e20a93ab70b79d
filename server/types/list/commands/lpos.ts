/** `LPOS`. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { keyword, negatableIntegerOf, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { writeReply } from '../../../commands/reply.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import { LIST, type List } from '../list.js';

const ZERO_RANK =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

interface Search {
  /** The first match to return, counting from 1. */
  readonly rank: number;
  /** Whether to search from the tail. */
  readonly isReverse: boolean;
  /** Number of matches to return, or 0 for all. If undefined, the reply is a single index instead of an array. */
  readonly count: number | undefined;
  /** Maximum number of values to compare, or 0 for no limit. */
  readonly maxLen: number;
}

function parseSearch(args: readonly Buffer[]): Search {
  let rank = 1n;
  let count: bigint | undefined;
  let maxLen = 0n;
  for (let at = 3; at < args.length; at += 2) {
    const word = keyword(args[at]);
    if (!['RANK', 'COUNT', 'MAXLEN'].includes(word) || at + 1 === args.length) fail(SYNTAX_ERROR);
    const given = parseInt64(args[at + 1]);
    if (word === 'RANK') {
      rank = negatableIntegerOf(args[at + 1]);
      if (rank === 0n) fail(ZERO_RANK);
    } else {
      if (given === undefined || given < 0n) fail(`ERR ${word} can't be negative`);
      if (word === 'COUNT') count = given;
      else maxLen = given;
    }
  }
  // Redis treats a rank of -2^63 as -1.
  const distance = rank === -(2n ** 63n) ? 1n : rank < 0n ? -rank : rank;
  return {
    rank: Number(distance),
    isReverse: rank < 0n,
    count: count === undefined ? undefined : Number(count),
    maxLen: Number(maxLen),
  };
}

function* search(list: List, { rank, isReverse, count, maxLen }: Search, wanted: Buffer): Work<number[]> {
  const found: number[] = [];
  const enough = count === 0 ? Number.POSITIVE_INFINITY : (count ?? 1);
  let matches = 0;
  let compared = 0;
  for (const { value } of list.from(isReverse ? list.size - 1 : 0, isReverse)) {
    if (value.equals(wanted) && ++matches >= rank) found.push(isReverse ? list.size - 1 - compared : compared);
    compared++;
    if (found.length === enough || compared === maxLen) break;
    if (compared % ITEMS_PER_STEP === 0) yield;
  }
  return found;
}

function* writePositions(list: List, wanted: Search, { args, out }: KeyCall): Work<undefined> {
  const found = yield* search(list, wanted, args[2]);
  if (wanted.count !== undefined) {
    out.array(found.length);
    yield* eachOf(found, (index) => out.integer(index));
  } else {
    writeReply(out, found[0]);
  }
}

export const positionCommand: CommandRow = onParsed(LIST, {
  name: 'lpos',
  complexity: 'O(S) for S searched elements',
  summary: 'Find a value in a list. Returns its index, or several with COUNT',
  parse: parseSearch,
  run: writePositions,
});
