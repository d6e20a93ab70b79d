import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { ORDER_EVENTS, ORDER_WORKLOADS, simulateOrder } from './run.js';

const SEEDS = byMode(1, 5);
/** The short run has each workload once, and only the first during every event. */
const VARIANTS = [...ORDER_WORKLOADS.keys()].flatMap((orderWorkload, at) =>
  (at === 0 ? ORDER_EVENTS : byMode(['nothing'], ORDER_EVENTS)).map((orderEvent) => ({ orderWorkload, orderEvent })),
);

for (const [at, variant] of VARIANTS.entries()) {
  const flags = `--workload ${variant.orderWorkload} --during ${variant.orderEvent}`;
  test.serial(`a healthy cluster behaves as one Redis: ${flags}`, async (t) => {
    for (let seed = at * SEEDS; seed < (at + 1) * SEEDS; seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const { violations } = await simulateOrder({ seed, ...variant });
      t.deepEqual(violations, [], `replay: npm run simulate -- --only order ${flags} --seed ${seed} --trace`);
    }
  });
}

test.serial('a seed determines its whole run of the order checks', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.is((await simulateOrder({ seed: 1 })).traceHash, (await simulateOrder({ seed: 1 })).traceHash);
});

for (const [seed, behaviour] of [
  [332_262, 'a pop that was rolled back does not let a later client overtake it'],
  [333_542, 'a client does not time out on a full key whose waiters are served slowly'],
  [901_215, 'a large record does not wait for a slow witness'],
] as const) {
  test.serial(behaviour, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual((await simulateOrder({ seed })).violations, []);
  });
}

test.serial('the order checks let a transaction abort while a key that it does not watch is locked', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.deepEqual((await simulateOrder({ seed: 185, orderWorkload: 'advancedTime' })).violations, []);
});
