import test from 'ava';
import type { Work } from '../../../../../cluster/collections/key-command.js';
import { ITEMS_PER_STEP } from '../../../../../server/datatypes/work.js';
import {
  AGGREGATES,
  difference,
  intersection,
  type Scores,
  union,
} from '../../../../../server/types/sorted-set/commands/algebra.js';

const MEMBERS = 10 * ITEMS_PER_STEP;

function scoresOf(names: readonly string[]): Scores {
  const held = new Set(names);
  return { size: held.size, names: () => held.keys(), score: (name) => (held.has(name) ? 1 : undefined) };
}

/** Runs the work to completion. Returns the number of times it yielded, and its result. */
function countYields<T>(work: Work<T>): { readonly yields: number; readonly result: T } {
  for (let yields = 0; ; yields++) {
    const { done, value } = work.next();
    if (done === true) return { yields, result: value };
  }
}

test('union, intersection and difference of large sorted sets yield regularly', (t) => {
  const names = Array.from({ length: MEMBERS }, (_, at) => `${at}`);
  const sources = [names, names.slice(1)].map((some) => ({ scores: scoresOf(some), weight: 1 }));
  const sum = AGGREGATES.SUM ?? Math.max;
  for (const [work, size] of [
    [union(sources, sum), MEMBERS],
    [intersection(sources, sum), MEMBERS - 1],
    [difference(sources), 1],
  ] as const) {
    const { yields, result } = countYields(work);
    t.true(yields >= MEMBERS / ITEMS_PER_STEP - 1);
    t.is(result.length, size);
  }
});
