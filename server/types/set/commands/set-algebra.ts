/** Set intersection, union and difference. Results follow Redis's order where it has a defined one. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { ITEMS_PER_STEP } from '../../../datatypes/work.js';
import { inOrder, type MemberSet } from '../member-set.js';

/** Maximum number of large sets that a union probes for duplicates instead of copying. */
const LARGE_SOURCES_MAX = 8;

/** Returns up to `countMax` members that are in every set. */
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
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
  return members;
}

export function* union(sets: readonly MemberSet[]): Work<readonly string[]> {
  const members: string[] = [];
  // A growing `Set` rehashes in one blocking step. So `seen` holds only members of small sets, and large sets are
  // probed directly.
  const seen = new Set<string>();
  const large: MemberSet[] = [];
  let count = 0;
  for (const set of sets) {
    const isLarge = set.size > ITEMS_PER_STEP && large.length < LARGE_SOURCES_MAX;
    for (const member of set.names()) {
      if (!seen.has(member) && !large.some((other) => other.has(member))) {
        members.push(member);
        if (!isLarge) seen.add(member);
      }
      if (++count % ITEMS_PER_STEP === 0) yield;
    }
    if (isLarge) large.push(set);
  }
  return inOrder(members);
}

/** Returns the members of the first set that are in none of the others. */
export function* difference([first, ...others]: readonly MemberSet[]): Work<readonly string[]> {
  const members: string[] = [];
  let count = 0;
  for (const member of first?.names() ?? []) {
    if (!others.some((other) => other.has(member))) members.push(member);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
  return inOrder(members);
}
