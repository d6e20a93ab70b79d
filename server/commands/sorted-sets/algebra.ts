/** What several sets have in common, together, and apart, with the scores that follow from theirs. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Member } from '../../datatypes/sorted-set.js';
import { eachOf, ITEMS_A_STEP } from '../../datatypes/work.js';

/** So many long sources of a union are asked for the score of a member. */
const LONG_SOURCES_MAX = 8;

/** A sorted set, or a plain set, whose members have the score 1. */
export interface Scores {
  readonly size: number;
  /** In any order. */
  names(): Iterable<string>;
  /** Undefined: it is no member. */
  score(name: string): number | undefined;
}

export interface Source {
  readonly scores: Scores;
  /** The scores are multiplied by it. */
  readonly weight: number;
}

export type Aggregate = (a: number, b: number) => number;

/**
 * By their names in `AGGREGATE`. A sum that is no number, as that of both infinities, is 0 in Redis. `b` may be no number, if it is infinity
 * times 0.
 */
export const AGGREGATES: Readonly<Record<string, Aggregate>> = {
  SUM: (a, b) => orZero(a + b),
  COUNT: (a, b) => orZero(a + b),
  MIN: (a, b) => (Number.isNaN(b) ? a : Math.min(a, b)),
  MAX: (a, b) => (Number.isNaN(b) ? a : Math.max(a, b)),
};

/** In no order. */
export function* union(sources: readonly Source[], aggregate: Aggregate): Work<readonly Member[]> {
  const rising = smallestFirst(sources);
  // A `Map` that grows moves all its items at once. So it only has the members of short sources, and long ones are asked.
  const long = rising.slice(-LONG_SOURCES_MAX).filter(({ scores }) => scores.size > ITEMS_A_STEP);
  const found = new Map<string, number>();
  let count = 0;
  for (const { scores, weight } of rising.slice(0, rising.length - long.length)) {
    for (const name of scores.names()) {
      const score = orZero(weighted(scores, name, weight));
      const other = found.get(name);
      found.set(name, other === undefined ? score : aggregate(other, score));
      if (++count % ITEMS_A_STEP === 0) yield;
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
  yield* eachOf(found, ([name, score]) => add(name, score, long));
  for (const [place, { scores, weight }] of long.entries()) {
    const [earlier, later] = [long.slice(0, place), long.slice(place + 1)];
    yield* eachOf(scores.names(), (name) => {
      if (found.has(name) || earlier.some((other) => other.scores.score(name) !== undefined)) return;
      add(name, orZero(weighted(scores, name, weight)), later);
    });
  }
  return members;
}

/** At most `countMax` of the members that are in all sources, in no order. */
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
    if (++count % ITEMS_A_STEP === 0) yield;
    if (!others.every(({ scores }) => scores.score(name) !== undefined)) continue;
    let score = orZero(weighted(smallest.scores, name, smallest.weight));
    for (const { scores, weight } of others) score = aggregate(score, weighted(scores, name, weight));
    found.push({ name, score });
  }
  return found;
}

/** The members of the first source that are in no other, in no order. */
export function* difference([first, ...others]: readonly Source[]): Work<readonly Member[]> {
  const found: Member[] = [];
  let count = 0;
  for (const name of first?.scores.names() ?? []) {
    if (++count % ITEMS_A_STEP === 0) yield;
    const score = first?.scores.score(name);
    if (score === undefined || others.some(({ scores }) => scores.score(name) !== undefined)) continue;
    found.push({ name, score });
  }
  return found;
}

/** The order in which Redis adds scores up, which shows in their last digits. */
function smallestFirst(sources: readonly Source[]): readonly Source[] {
  return [...sources].sort((a, b) => a.scores.size - b.scores.size);
}

function weighted(scores: Scores, name: string, weight: number): number {
  return (scores.score(name) ?? 0) * weight;
}

function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}
