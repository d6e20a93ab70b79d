import test from 'ava';
import * as fc from 'fast-check';
import { BoundedCache } from '../../../../cluster/bytes/bounded-cache.js';

const WEIGHT_MAX = 40;

test('a cache stays within its weight, returns only the latest values, and keeps an entry that is in use', async (t) => {
  const writes = fc.array(fc.tuple(fc.constantFrom(...'abcdefghijkl'), fc.integer({ min: 1, max: 25 })), {
    size: 'max',
    maxLength: 60,
  });
  const property = fc.property(writes, (all) => {
    const cache = new BoundedCache<number>(WEIGHT_MAX, (_key, weight) => weight);
    cache.set('hot', 1);
    for (const [key, weight] of all) {
      cache.set(key, weight);
      t.is(cache.get('hot'), 1);
    }
    const kept = [...new Map(all)].filter(([key, weight]) => {
      const found = cache.get(key);
      t.true(found === undefined || found === weight);
      return found !== undefined;
    });
    t.true(kept.reduce((sum, [, weight]) => sum + weight, 0) <= WEIGHT_MAX);
  });
  await fc.assert(property);
});
