/** Members of a sorted set that follow each other, in its order or back. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Member, SortedSet } from '../../datatypes/sorted-set.js';
import { ITEMS_A_STEP } from '../../datatypes/work.js';

export interface Section {
  /** Of the first member. */
  readonly rank: number;
  readonly count: number;
  readonly isBack: boolean;
}

/** No member is both below and above. */
export interface Bounds {
  isBelow(member: Member): boolean;
  isAbove(member: Member): boolean;
  /** They are about names. Only members with one score are in the order of their names. */
  readonly ofNames: boolean;
}

/** Which members of those within the bounds: all but the first `offset`, and up to `count` of them. A negative count: all. */
export interface Limit {
  readonly offset: number;
  readonly count: number;
}

export const NO_LIMIT: Limit = { offset: 0, count: -1 };

/** From a rank to another, which belongs to it. Negative ones count from the end. */
export function sectionOfRanks({ size }: SortedSet, first: number, last: number, isBack: boolean): Section {
  const from = Math.max(0, first < 0 ? first + size : first);
  const to = Math.min(size - 1, last < 0 ? last + size : last);
  return { rank: isBack ? size - 1 - from : from, count: Math.max(0, to - from + 1), isBack };
}

export function sectionWithin(members: SortedSet, bounds: Bounds, isBack = false, limit = NO_LIMIT): Section {
  const { offset, count: countMax } = limit;
  if (offset < 0) return { rank: 0, count: 0, isBack };
  if (bounds.ofNames && !members.hasOneScore) return walkedSection(members, bounds, isBack, limit);
  const low = members.countBefore((member) => bounds.isBelow(member));
  const high = members.countBefore((member) => !bounds.isAbove(member));
  const left = Math.max(0, high - low - offset);
  const count = countMax < 0 ? left : Math.min(left, countMax);
  return { rank: isBack ? high - 1 - offset : low + offset, count, isBack };
}

/** What Redis finds by names among members with several scores, as long as there are few: it goes from one to the next. */
function walkedSection(members: SortedSet, bounds: Bounds, isBack: boolean, { offset, count }: Limit): Section {
  const { size } = members;
  const none = { rank: 0, count: 0, isBack };
  const all = [...members.from(isBack ? size - 1 : 0, isBack)];
  const isBefore = (member: Member): boolean => (isBack ? bounds.isAbove(member) : bounds.isBelow(member));
  const isBehind = (member: Member): boolean => (isBack ? bounds.isBelow(member) : bounds.isAbove(member));
  const [start, end] = [all[0], all[size - 1]];
  if (start === undefined || end === undefined || isBehind(start) || isBefore(end)) return none;
  const first = all.findIndex((member) => !isBefore(member));
  if (isBehind(all[first] ?? start)) return none;
  const from = first + offset;
  const to = all.findIndex((member, place) => place >= from && (place === from + count || isBehind(member)));
  return { rank: isBack ? size - 1 - from : from, count: Math.max(0, (to < 0 ? size : to) - from), isBack };
}

export function* membersOf(members: SortedSet, { rank, count, isBack }: Section): Work<readonly Member[]> {
  const found: Member[] = [];
  if (count === 0) return found;
  for (const member of members.from(rank, isBack)) {
    found.push(member);
    if (found.length === count) break;
    if (found.length % ITEMS_A_STEP === 0) yield;
  }
  return found;
}
