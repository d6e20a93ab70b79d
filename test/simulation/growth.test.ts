import test from 'ava';
import { longTest } from '../long-test.js';
import { byMode, SEED } from '../run-mode.js';
import { simulateGrowth } from './growth.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

const SEEDS = Array.from({ length: byMode(1, 20) }, (_, index) => SEED + index);
/** Limits on the elements of one row, against collections of 3 to about 20 elements. */
const NEVER_GROWS = 512;
const ALREADY_LARGE = 1;
const GROWS = 8;

for (const [size, rowElementsMax] of Object.entries({ 'one row': NEVER_GROWS, 'many rows': ALREADY_LARGE })) {
  test.serial(`collections of ${size} keep the acknowledged writes of both sides of a network partition`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (const seed of SEEDS) {
      const { violations, acknowledged } = await simulateGrowth({ seed, rowElementsMax });
      t.deepEqual(violations, [], `seed ${seed}`);
      t.true(acknowledged > 50, `seed ${seed}`);
    }
  });
}

test.serial('collections that grow during a network partition keep every acknowledged write', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (const seed of SEEDS) {
    const { violations, grown } = await simulateGrowth({ seed, rowElementsMax: GROWS });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(grown > 0, `seed ${seed}`);
  }
});

longTest('a side with one replica and a fallback accepts additions to large collections', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (const seed of SEEDS) {
    const { rejections } = await simulateGrowth({ seed, rowElementsMax: ALREADY_LARGE });
    t.deepEqual(rejections, [], `seed ${seed}`);
  }
});
