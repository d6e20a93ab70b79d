import test from 'ava';
import { longTest } from '../../long-test.js';
import { byMode, SEED } from '../../run-mode.js';
import { TestCluster } from '../processes.js';
import { followToScenario, replicaScenario } from './outbound-scenario.js';

const ROUNDS = byMode(1, 3);

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: byMode(1, 3) });
});
test.after.always(() => cluster.close());

for (let seed = SEED; seed < SEED + byMode(1, 2); seed++) {
  longTest(`follow --to is exact after stalls, cuts and restarts (seed ${seed})`, (t) =>
    followToScenario(t, { seed, port: cluster.node(0).port, rounds: ROUNDS }),
  );
  test.serial(`a Redis replica is exact after stalls, cuts and restarts (seed ${seed})`, (t) =>
    replicaScenario(t, { seed, port: cluster.node(0).port, rounds: ROUNDS }),
  );
}
