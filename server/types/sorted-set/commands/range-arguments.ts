/** Parses sorted set ranges: by rank, by score or lexicographic. */
import { AFTER_ALL } from '../../../../cluster/collections/data-type.js';
import { integerOf, keyword } from '../../../commands/arguments/words.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { parseBound } from '../../../datatypes/parse-double.js';
import type { SortedSet } from '../sorted-set.js';
import { type Bounds, type Limit, NO_LIMIT, type RankRange, rangeOfRanks, rangeWithin } from './rank-ranges.js';

const OPEN = 40; // ASCII `(`
const CLOSED = 91; // ASCII `[`

export type RangeBy = 'rank' | 'score' | 'name';

/** Settings implied by the command name. Options determine the others. */
export interface RangeForm {
  readonly by?: RangeBy;
  readonly isReverse?: boolean;
}

export interface RangeQuery {
  readonly section: (members: SortedSet) => RankRange;
  readonly withScores: boolean;
}

/** Reads `key min max [options]` from `args[1]` on. */
export function readRange(args: readonly Buffer[], form: RangeForm, mayShowScores = true): RangeQuery {
  let { by, isReverse } = form;
  let limit = NO_LIMIT;
  let withScores = false;
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'WITHSCORES' && mayShowScores) {
      withScores = true;
    } else if (word === 'LIMIT' && at + 2 < args.length) {
      limit = { offset: Number(integerOf(args[at + 1])), count: Number(integerOf(args[at + 2])) };
      at += 2;
    } else if (word === 'REV' && isReverse === undefined) {
      isReverse = true;
    } else if ((word === 'BYLEX' || word === 'BYSCORE') && by === undefined) {
      by = word === 'BYLEX' ? 'name' : 'score';
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return rangeOf(args, { by: by ?? 'rank', isReverse: isReverse ?? false }, limit, withScores);
}

function rangeOf(
  [, , first, last]: readonly Buffer[],
  { by, isReverse }: Required<RangeForm>,
  limit: Limit,
  withScores: boolean,
): RangeQuery {
  if (first === undefined || last === undefined) fail(SYNTAX_ERROR);
  if (by === 'rank') {
    if (limit.count !== NO_LIMIT.count) {
      fail('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
    }
    const ranks = readRanks(first, last);
    return { section: (members) => rangeOfRanks(members, ...ranks, isReverse), withScores };
  }
  if (by === 'name' && withScores) fail('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  const bounds = (by === 'score' ? parseScoreBounds : parseLexBounds)(
    isReverse ? last : first,
    isReverse ? first : last,
  );
  return { section: (members) => rangeWithin(members, bounds, isReverse, limit), withScores };
}

export function readRanks(first: Buffer, last: Buffer): readonly [first: number, last: number] {
  return [Number(integerOf(first)), Number(integerOf(last))];
}

/** Parses score bounds such as `5`, `(5` (exclusive) and `-inf`. */
export function parseScoreBounds(min: Buffer, max: Buffer): Bounds {
  const low = parseBound(min[0] === OPEN ? min.subarray(1) : min);
  const high = parseBound(max[0] === OPEN ? max.subarray(1) : max);
  if (low === undefined || high === undefined) fail('ERR min or max is not a float');
  return {
    from: { score: low, name: min[0] === OPEN ? AFTER_ALL : '' },
    to: { score: high, name: max[0] === OPEN ? '' : AFTER_ALL },
    isLex: false,
  };
}

/** Parses lexicographic bounds such as `[a`, `(a` (exclusive), `-` and `+`. */
export function parseLexBounds(min: Buffer, max: Buffer): Bounds {
  return { from: { score: 0, name: readName(min, OPEN) }, to: { score: 0, name: readName(max, CLOSED) }, isLex: true };
}

/** A bound that starts with the byte `after` lies just after its name. */
function readName(bound: Buffer, after: number): string {
  const text = bound.toString('latin1');
  if (text === '-' || text === '+') return text === '-' ? '' : AFTER_ALL;
  if (bound[0] !== OPEN && bound[0] !== CLOSED) fail('ERR min or max not valid string range item');
  return bound[0] === after ? `${text.slice(1)}\0` : text.slice(1);
}
