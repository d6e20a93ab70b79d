import test from 'ava';
import { byMode, sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { simulateCollections } from './collections.js';
import type { TroubleKind } from './troubles.js';

const FIRST_SEED = 12_000;
const SEEDS = byMode(1, 2);
const DURATION_MS = 1_500;

const SCENES: Readonly<Record<string, readonly TroubleKind[]>> = {
  'all nodes show the same collections, whatever clients do at once': [],
  'no element is lost or taken twice while nodes stand still': ['pauses'],
  'no element is lost or taken twice while disks are nearly full': ['fullDisks'],
  'no element is lost while nodes are killed': ['kills'],
  'additions on both sides of a cut are all there': ['splits'],
};

for (const [title, troubles] of sampledVariants(Object.entries(SCENES), 2)) {
  test.serial(title, async (t) => {
    t.timeout(BUSY_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, acknowledged } = await simulateCollections({ seed, durationMs: DURATION_MS, troubles });
      t.deepEqual(violations, [], `seed ${seed}`);
      t.true(acknowledged > 10);
    }
  });
}
