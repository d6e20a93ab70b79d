import test from 'ava';
import type { Work } from '../../../../../cluster/collections/key-command.js';
import {
  AGGREGATES,
  difference,
  intersection,
  type Scores,
  union,
} from '../../../../../server/commands/sorted-sets/algebra.js';
import { ITEMS_PER_STEP } from '../../../../../server/datatypes/work.js';

const MEMBERS = 10 * ITEMS_PER_STEP;

function scoresOf(names: readonly string[]): Scores {
  const held = new Set(names);
  return { size: held.size, names: () => held.keys(), score: (name) => (held.has(name) ? 1 : undefined) };
}

/** How many times others could have their turn, and the result. */
function turnsOf<T>(work: Work<T>): { readonly turns: number; readonly result: T } {
  for (let turns = 0; ; turns++) {
    const { done, value } = work.next();
    if (done === true) return { turns, result: value };
  }
}

test('others can have their turn while large sorted sets are combined', (t) => {
  const names = Array.from({ length: MEMBERS }, (_, at) => `${at}`);
  const sources = [names, names.slice(1)].map((some) => ({ scores: scoresOf(some), weight: 1 }));
  const sum = AGGREGATES.SUM ?? Math.max;
  for (const [work, size] of [
    [union(sources, sum), MEMBERS],
    [intersection(sources, sum), MEMBERS - 1],
    [difference(sources), 1],
  ] as const) {
    const { turns, result } = turnsOf(work);
    t.true(turns >= MEMBERS / ITEMS_PER_STEP - 1);
    t.is(result.length, size);
  }
});
