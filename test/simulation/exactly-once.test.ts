import test from 'ava';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { MUTATIONS } from './commit-mutations.js';
import { simulateOnce } from './exactly-once.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

const SEEDS = byMode(10, 300);
const MUTATION_SEEDS_MAX = 200;

test.serial(`operations take effect exactly once around the faults of ${SEEDS} seeds`, async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, done } = await simulateOnce({ seed });
    t.deepEqual(violations, [], `replay: npm run simulate -- --only once --seed ${seed} --trace`);
    t.true(done > 10);
  }
});

test.serial(
  'a list that grew on a partitioned leader and a node receiving its partition is not mistaken for empty',
  async (t) => {
    t.deepEqual((await simulateOnce({ seed: 1251 })).violations, []);
  },
);

const EXPECTED_VIOLATIONS = [
  ['receipts', /^applied twice/],
  ['the version check of written keys', /^stale/],
  ['the leader writing last', /^applied twice/],
] as const;

for (const [rule, expected] of EXPECTED_VIOLATIONS.slice(0, byMode(1, EXPECTED_VIOLATIONS.length))) {
  longTest(`some seed fails without ${rule}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    MUTATIONS[rule](t);
    for (let seed = 1; seed <= MUTATION_SEEDS_MAX; seed++) {
      const found = (await simulateOnce({ seed })).violations.find((violation) => expected.test(violation));
      if (found === undefined) continue;
      t.log(`seed ${seed}: ${found}`);
      t.pass();
      return;
    }
    t.fail();
  });
}
