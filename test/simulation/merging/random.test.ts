/** Random histories at three or four sites, and at the sides of a partitioned cluster, against the oracle. */
import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { runMerging } from './run.js';
import { VALUE_TYPES } from './value-types.js';

const KEYS_PER_TYPE = byMode(2, 24);
/** Twelve consecutive seeds cover every set-up with every size of collection. */
const SEEDS = 12;
const HISTORIES = SEEDS * KEYS_PER_TYPE * Object.keys(VALUE_TYPES).length;

test.serial(`${HISTORIES} random histories of concurrent writes agree with the oracle (seed ${SEED})`, async (t) => {
  const limits = new Map<string, number>();
  const violations: string[] = [];
  let [histories, comparisons] = [0, 0];
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    const result = await runMerging(seed, KEYS_PER_TYPE);
    violations.push(...result.violations.map((text) => `runMerging(${seed}, ${KEYS_PER_TYPE}):\n${text}`));
    histories += result.histories;
    comparisons += result.comparisons;
    for (const [limit, count] of Object.entries(result.limits)) limits.set(limit, (limits.get(limit) ?? 0) + count);
  }
  t.log(`${comparisons} comparisons; histories that met a limit:`, Object.fromEntries(limits));
  t.is(violations.join('\n\n'), '');
  t.is(histories, HISTORIES);
  t.true([...limits.values()].reduce((sum, count) => sum + count, 0) < histories / 4);
});
