import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { TestCluster } from '../processes.js';
import { copyUnderFaults } from './follow-random.js';

test(`follow copies random writes exactly while it is stalled, cut and restarted (TEST_SEED=${SEED})`, async (t) => {
  const cluster = await TestCluster.start({ nodeCount: byMode(1, 3) });
  t.teardown(() => cluster.close());
  await copyUnderFaults(t, cluster.node(0).port, { seed: SEED, rounds: byMode(1, 3), flushes: true });
});
