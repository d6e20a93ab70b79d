/** Sorted set union, intersection and difference, with weighted score aggregation. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import type { Member } from '../sorted-set.js';

/** Maximum number of large sources that a union probes for scores instead of copying. */
const LARGE_SOURCES_MAX = 8;

/** A sorted set, or a plain set, whose members have the score 1. */
export interface Scores {
  readonly size: number;
  /** Member names, in no particular order. */
  names(): Iterable<string>;
  /** Returns undefined if `name` is not a member. */
  score(name: string): number | undefined;
}

export interface Source {
  readonly scores: Scores;
  /** Multiplier for this source's scores. */
  readonly weight: number;
}

export type Aggregate = (a: number, b: number) => number;

/**
 * The `AGGREGATE` functions. As in Redis, a NaN sum (inf + -inf) becomes 0. `b` may be NaN, from an infinite score with
 * weight 0. Of 0 and -0, the first is kept.
 */
export const AGGREGATES: Readonly<Record<string, Aggregate>> = {
  SUM: (a, b) => orZero(a + b),
  COUNT: (a, b) => orZero(a + b),
  MIN: (a, b) => (Number.isNaN(b) || a === b ? a : Math.min(a, b)),
  MAX: (a, b) => (Number.isNaN(b) || a === b ? a : Math.max(a, b)),
};

/** The result is unordered. */
export function* union(sources: readonly Source[], aggregate: Aggregate): Work<readonly Member[]> {
  const bySize = smallestFirst(sources);
  // A growing `Map` rehashes in one blocking step. So `found` holds only members of small sources, and large ones are
  // probed directly.
  const large = bySize.slice(-LARGE_SOURCES_MAX).filter(({ scores }) => scores.size > ITEMS_PER_STEP);
  const found = new Map<string, number>();
  let count = 0;
  for (const { scores, weight } of bySize.slice(0, bySize.length - large.length)) {
    for (const name of scores.names()) {
      const score = orZero(weighted(scores, name, weight));
      const other = found.get(name);
      found.set(name, other === undefined ? score : aggregate(other, score));
      if (++count % ITEMS_PER_STEP === 0) yield;
    }
  }
  const members: Member[] = [];
  const add = (name: string, first: number, later: readonly Source[]): void => {
    let score = first;
    for (const { scores, weight } of later) {
      const other = scores.score(name);
      if (other !== undefined) score = aggregate(score, orZero(other * weight));
    }
    members.push({ name, score });
  };
  yield* eachOf(found, ([name, score]) => add(name, score, large));
  for (const [index, { scores, weight }] of large.entries()) {
    const [earlier, later] = [large.slice(0, index), large.slice(index + 1)];
    yield* eachOf(scores.names(), (name) => {
      if (found.has(name) || earlier.some((other) => other.scores.score(name) !== undefined)) return;
      add(name, orZero(weighted(scores, name, weight)), later);
    });
  }
  return members;
}

/** Returns up to `countMax` members that are in all sources, unordered. */
export function* intersection(
  sources: readonly Source[],
  aggregate: Aggregate,
  countMax = Number.POSITIVE_INFINITY,
): Work<readonly Member[]> {
  const [smallest, ...others] = smallestFirst(sources);
  const found: Member[] = [];
  if (smallest === undefined) return found;
  let count = 0;
  for (const name of smallest.scores.names()) {
    if (found.length >= countMax) break;
    if (++count % ITEMS_PER_STEP === 0) yield;
    if (!others.every(({ scores }) => scores.score(name) !== undefined)) continue;
    let score = orZero(weighted(smallest.scores, name, smallest.weight));
    for (const { scores, weight } of others) score = aggregate(score, weighted(scores, name, weight));
    found.push({ name, score });
  }
  return found;
}

/** Returns the members of the first source that are in none of the others, unordered. */
export function* difference([first, ...others]: readonly Source[]): Work<readonly Member[]> {
  const found: Member[] = [];
  let count = 0;
  for (const name of first?.scores.names() ?? []) {
    if (++count % ITEMS_PER_STEP === 0) yield;
    const score = first?.scores.score(name);
    if (score === undefined || others.some(({ scores }) => scores.score(name) !== undefined)) continue;
    found.push({ name, score });
  }
  return found;
}

/** Redis sums scores in this order, which affects floating-point rounding. */
function smallestFirst(sources: readonly Source[]): readonly Source[] {
  return [...sources].sort((a, b) => a.scores.size - b.scores.size);
}

function weighted(scores: Scores, name: string, weight: number): number {
  return (scores.score(name) ?? 0) * weight;
}

function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}
