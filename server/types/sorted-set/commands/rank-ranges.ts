/** A run of consecutive sorted set members, ascending or descending. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Member, SortedSet } from '../sorted-set.js';

export interface RankRange {
  /** Rank of the first member. */
  readonly rank: number;
  readonly count: number;
  readonly isReverse: boolean;
}

/** The members in [from, to). Lexicographic bounds use only the names. */
export interface Bounds {
  readonly from: Member;
  readonly to: Member;
  /** Whether the bounds are lexicographic. Members are in lexicographic order only if all scores are equal. */
  readonly isLex: boolean;
}

/** The `LIMIT offset count` option. A negative count means no limit. */
export interface Limit {
  readonly offset: number;
  readonly count: number;
}

export const NO_LIMIT: Limit = { offset: 0, count: -1 };

/** Resolves an inclusive range of ranks. Negative ranks count from the end. */
export function rangeOfRanks({ size }: SortedSet, first: number, last: number, isReverse: boolean): RankRange {
  const from = Math.max(0, first < 0 ? first + size : first);
  const to = Math.min(size - 1, last < 0 ? last + size : last);
  return { rank: isReverse ? size - 1 - from : from, count: Math.max(0, to - from + 1), isReverse };
}

export function rangeWithin(members: SortedSet, bounds: Bounds, isReverse = false, limit = NO_LIMIT): RankRange {
  const { offset, count: countMax } = limit;
  if (offset < 0) return { rank: 0, count: 0, isReverse };
  if (bounds.isLex && !members.hasOneScore) return scanLexRange(members, bounds, isReverse, limit);
  const score = bounds.isLex ? members.at(0)?.score : undefined;
  const low = members.countBefore(score === undefined ? bounds.from : { name: bounds.from.name, score });
  const high = members.countBefore(score === undefined ? bounds.to : { name: bounds.to.name, score });
  const left = Math.max(0, high - low - offset);
  const count = countMax < 0 ? left : Math.min(left, countMax);
  return { rank: isReverse ? high - 1 - offset : low + offset, count, isReverse };
}

/** Resolves a lexicographic range over mixed scores with a linear scan, matching Redis's result for small sets. */
function scanLexRange(members: SortedSet, bounds: Bounds, isReverse: boolean, { offset, count }: Limit): RankRange {
  const { size } = members;
  const none = { rank: 0, count: 0, isReverse };
  const all = [...members.from(isReverse ? size - 1 : 0, isReverse)];
  const isBelow = ({ name }: Member): boolean => name < bounds.from.name;
  const isAbove = ({ name }: Member): boolean => name >= bounds.to.name;
  const [isBefore, isAfter] = isReverse ? [isAbove, isBelow] : [isBelow, isAbove];
  const [start, end] = [all[0], all[size - 1]];
  if (start === undefined || end === undefined || isAfter(start) || isBefore(end)) return none;
  const first = all.findIndex((member) => !isBefore(member));
  if (isAfter(all[first] ?? start)) return none;
  const from = first + offset;
  const to = all.findIndex((member, index) => index >= from && (index === from + count || isAfter(member)));
  return { rank: isReverse ? size - 1 - from : from, count: Math.max(0, (to < 0 ? size : to) - from), isReverse };
}

export function membersOf(members: SortedSet, { rank, count, isReverse }: RankRange): Work<readonly Member[]> {
  return members.range(rank, count, isReverse);
}
