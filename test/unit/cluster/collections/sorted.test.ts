import test from 'ava';
import { sorted } from '../../../../cluster/collections/sorted.js';
import { ITEMS_PER_STEP } from '../../../../server/datatypes/work.js';
import { Prng } from '../../../simulation/world/prng.js';

for (const size of [0, 1, ITEMS_PER_STEP, ITEMS_PER_STEP + 1, 7 * ITEMS_PER_STEP]) {
  test(`${size} items are sorted incrementally`, (t) => {
    const random = new Prng(size);
    const items = Array.from({ length: size }, () => random.below(1_000_000));
    const work = sorted(items, (a, b) => a - b);
    let yields = 0;
    let step = work.next();
    for (; step.done !== true; step = work.next()) yields++;
    t.deepEqual(
      step.value,
      items.toSorted((a, b) => a - b),
    );
    t.true(yields >= size / ITEMS_PER_STEP - 1);
  });
}
