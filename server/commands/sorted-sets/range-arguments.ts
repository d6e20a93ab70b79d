/** Parses sorted set ranges: by rank, by score or lexicographic. */
import type { SortedSet } from '../../datatypes/sorted-set.js';
import { parseBound } from '../arguments/double.js';
import { integerOf, keyword } from '../arguments/words.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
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
  const [low, high] = [min, max].map((bound) => parseBound(bound[0] === OPEN ? bound.subarray(1) : bound));
  if (low === undefined || high === undefined) fail('ERR min or max is not a float');
  return {
    isBelow: min[0] === OPEN ? ({ score }) => score <= low : ({ score }) => score < low,
    isAbove: max[0] === OPEN ? ({ score }) => score >= high : ({ score }) => score > high,
    isLex: false,
  };
}

/** Parses lexicographic bounds such as `[a`, `(a` (exclusive), `-` and `+`. */
export function parseLexBounds(min: Buffer, max: Buffer): Bounds {
  const [low, high] = [readName(min), readName(max)];
  if (low === undefined || high === undefined) fail('ERR min or max not valid string range item');
  return {
    isBelow: ({ name }) => low.end === 'last' || (low.end === undefined && isOutside(name < low.name, name, low)),
    isAbove: ({ name }) => high.end === 'first' || (high.end === undefined && isOutside(name > high.name, name, high)),
    isLex: true,
  };
}

interface NameBound {
  readonly name: string;
  readonly isOpen: boolean;
  /** Set for `-` and `+`, which sort before and after all members. */
  readonly end?: 'first' | 'last';
}

function readName(bound: Buffer): NameBound | undefined {
  const text = bound.toString('latin1');
  if (text === '-' || text === '+') return { name: '', isOpen: false, end: text === '-' ? 'first' : 'last' };
  if (bound[0] !== OPEN && bound[0] !== CLOSED) return undefined;
  return { name: text.slice(1), isOpen: bound[0] === OPEN };
}

function isOutside(isBeyond: boolean, name: string, bound: NameBound): boolean {
  return isBeyond || (bound.isOpen && name === bound.name);
}
