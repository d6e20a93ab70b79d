/** What several sets have in common, together, and apart. The results are in the order of Redis, as far as it has one. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { inOrder, type MemberSet } from '../../datatypes/member-set.js';
import { ITEMS_A_STEP } from '../../datatypes/work.js';

/** So many long sets of a union are asked whether they have a member. */
const LONG_SOURCES_MAX = 8;

/** The members of all sets: at most `countMax`. */
export function* intersection(
  sets: readonly MemberSet[],
  countMax = Number.POSITIVE_INFINITY,
): Work<readonly string[]> {
  const [smallest, ...others] = [...sets].sort((a, b) => a.size - b.size);
  const members: string[] = [];
  let count = 0;
  for (const member of smallest?.names() ?? []) {
    if (members.length >= countMax) break;
    if (others.every((other) => other.has(member))) members.push(member);
    if (++count % ITEMS_A_STEP === 0) yield;
  }
  return members;
}

/** The members of any of the sets. */
export function* union(sets: readonly MemberSet[]): Work<readonly string[]> {
  const members: string[] = [];
  // A `Set` that grows moves all its items at once. So it only has those of short sets, and long ones are asked.
  const ofShort = new Set<string>();
  const long: MemberSet[] = [];
  let count = 0;
  for (const set of sets) {
    const isLong = set.size > ITEMS_A_STEP && long.length < LONG_SOURCES_MAX;
    for (const member of set.names()) {
      if (!ofShort.has(member) && !long.some((other) => other.has(member))) {
        members.push(member);
        if (!isLong) ofShort.add(member);
      }
      if (++count % ITEMS_A_STEP === 0) yield;
    }
    if (isLong) long.push(set);
  }
  return inOrder(members);
}

/** The members of the first set that are in no other. */
export function* difference([first, ...others]: readonly MemberSet[]): Work<readonly string[]> {
  const members: string[] = [];
  let count = 0;
  for (const member of first?.names() ?? []) {
    if (!others.some((other) => other.has(member))) members.push(member);
    if (++count % ITEMS_A_STEP === 0) yield;
  }
  return inOrder(members);
}
