/** Reads which members a command is about: by rank, score or name. */
import type { SortedSet } from '../../datatypes/sorted-set.js';
import { parseBound } from '../arguments/double.js';
import { integerOf, keyword } from '../arguments/words.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { type Bounds, type Limit, NO_LIMIT, type Section, sectionOfRanks, sectionWithin } from './sections.js';

const OPEN = 40; // (
const CLOSED = 91; // [

export type RangeBy = 'rank' | 'score' | 'name';

/** What the name of a command says already. The rest is up to options. */
export interface RangeForm {
  readonly by?: RangeBy;
  readonly isBack?: boolean;
}

export interface RangeWish {
  readonly section: (members: SortedSet) => Section;
  readonly showsScores: boolean;
}

/** Reads `key min max [options]` from `args[1]` on. */
export function readRange(args: readonly Buffer[], form: RangeForm, mayShowScores = true): RangeWish {
  let { by, isBack } = form;
  let limit = NO_LIMIT;
  let showsScores = false;
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'WITHSCORES' && mayShowScores) {
      showsScores = true;
    } else if (word === 'LIMIT' && at + 2 < args.length) {
      limit = { offset: Number(integerOf(args[at + 1])), count: Number(integerOf(args[at + 2])) };
      at += 2;
    } else if (word === 'REV' && isBack === undefined) {
      isBack = true;
    } else if ((word === 'BYLEX' || word === 'BYSCORE') && by === undefined) {
      by = word === 'BYLEX' ? 'name' : 'score';
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return rangeOf(args, { by: by ?? 'rank', isBack: isBack ?? false }, limit, showsScores);
}

function rangeOf(
  [, , first, last]: readonly Buffer[],
  { by, isBack }: Required<RangeForm>,
  limit: Limit,
  showsScores: boolean,
): RangeWish {
  if (first === undefined || last === undefined) fail(SYNTAX_ERROR);
  if (by === 'rank') {
    if (limit.count !== NO_LIMIT.count) {
      fail('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
    }
    const ranks = readRanks(first, last);
    return { section: (members) => sectionOfRanks(members, ...ranks, isBack), showsScores };
  }
  if (by === 'name' && showsScores) fail('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  const bounds = (by === 'score' ? readScores : readNames)(isBack ? last : first, isBack ? first : last);
  return { section: (members) => sectionWithin(members, bounds, isBack, limit), showsScores };
}

export function readRanks(first: Buffer, last: Buffer): readonly [first: number, last: number] {
  return [Number(integerOf(first)), Number(integerOf(last))];
}

/** Bounds such as `5`, `(5` (without 5 itself) and `-inf`. */
export function readScores(min: Buffer, max: Buffer): Bounds {
  const [low, high] = [min, max].map((bound) => parseBound(bound[0] === OPEN ? bound.subarray(1) : bound));
  if (low === undefined || high === undefined) fail('ERR min or max is not a float');
  return {
    isBelow: min[0] === OPEN ? ({ score }) => score <= low : ({ score }) => score < low,
    isAbove: max[0] === OPEN ? ({ score }) => score >= high : ({ score }) => score > high,
    ofNames: false,
  };
}

/** Bounds such as `[a`, `(a` (without `a` itself), `-` and `+`. */
export function readNames(min: Buffer, max: Buffer): Bounds {
  const [low, high] = [readName(min), readName(max)];
  if (low === undefined || high === undefined) fail('ERR min or max not valid string range item');
  return {
    isBelow: ({ name }) => low.end === 'last' || (low.end === undefined && isOutside(name < low.name, name, low)),
    isAbove: ({ name }) => high.end === 'first' || (high.end === undefined && isOutside(name > high.name, name, high)),
    ofNames: true,
  };
}

interface NameBound {
  readonly name: string;
  readonly isOpen: boolean;
  /** It is before or behind all names. */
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
