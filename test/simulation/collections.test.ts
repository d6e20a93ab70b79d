import test from 'ava';
import { byMode, sampledVariants } from '../run-mode.js';
import { simulateCollections } from './collections.js';
import type { InjectorKind } from './fault-injectors.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

const FIRST_SEED = 12_000;
const SEEDS = byMode(1, 2);
const DURATION_MS = 1_500;

const SCENARIOS: Readonly<Record<string, readonly InjectorKind[]>> = {
  'collections converge on all nodes under concurrent clients': [],
  'no element is lost or popped twice while nodes stall': ['pauses'],
  'no element is lost or popped twice while disks are nearly full': ['fullDisks'],
  'no element is lost while nodes are killed': ['kills'],
  'elements added on both sides of a network partition all survive': ['splits'],
};

for (const [title, faults] of sampledVariants(Object.entries(SCENARIOS), 4)) {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, acknowledged } = await simulateCollections({
        seed,
        durationMs: DURATION_MS,
        faults,
      });
      t.deepEqual(violations, [], `seed ${seed}`);
      t.true(acknowledged > 10);
    }
  });
}
