import test from 'ava';
import { Tails } from '../../../cluster/quorum/batches/tails.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { simulateServer } from './run.js';

const SEEDS = byMode(12, 150);
const REPEATED_SEEDS = byMode(3, 10);
/** One of the few seeds that kill a sender between two messages of a record. */
const PARTIAL_COMMIT_SEED = 342;
const STEP_DOWN_SEED = 1_100_063;

test.serial(`the server keeps its guarantees under the faults of ${SEEDS} seeds`, async (t) => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    const { violations } = await simulateServer({ seed });
    t.deepEqual(violations, [], `replay: npm run simulate -- --only server --seed ${seed} --trace`);
  }
});

test.serial(`each of ${REPEATED_SEEDS} seeds determines its whole run of the server`, async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const hashes = async (seeds: readonly number[]): Promise<string[]> => {
    const found: string[] = [];
    for (const seed of seeds) found.push((await simulateServer({ seed })).traceHash);
    return found;
  };
  const seeds = Array.from({ length: REPEATED_SEEDS }, (_, at) => at + 1);
  const first = await hashes(seeds);
  // In another order, so that state which leaks from one run into the next changes a trace.
  t.deepEqual((await hashes(seeds.toReversed())).toReversed(), first);
  t.is(new Set(first).size, REPEATED_SEEDS);
});

test.serial('a node that steps down while it announces its view announces that too', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.deepEqual((await simulateServer({ seed: STEP_DOWN_SEED })).violations, []);
});

longTest('the checkers detect witnesses that do not complete a record', async (t) => {
  stubMethod(t, Tails.prototype, 'complete', async () => false);
  let isDetected = false;
  for (let seed = PARTIAL_COMMIT_SEED; seed < PARTIAL_COMMIT_SEED + SEEDS && !isDetected; seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    isDetected = (await simulateServer({ seed })).violations.some((violation) => violation.startsWith('partial'));
  }
  t.true(isDetected);
});
