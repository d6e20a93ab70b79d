/** As `outbound-random.system.test.ts`, with the data that only Redis 8.8 can hold. */
import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { TestCluster } from '../processes.js';
import { followToScenario, replicaScenario } from './outbound-scenario.js';

const redis8 = process.env.REDIS_8_SERVER;
if (redis8 === undefined) throw new Error('REDIS_8_SERVER must name the program of a Redis 8.8');

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: byMode(1, 3) });
});
test.after.always(() => cluster.close());

for (let seed = SEED; seed < SEED + 3; seed++) {
  test.serial(`follow --to gives Redis 8.8 field TTLs, IDMP state and arrays (seed ${seed})`, (t) =>
    followToScenario(t, { seed, port: cluster.node(0).port, rounds: 2, redis8 }),
  );
  test.serial(`a Redis 8.8 replica gets field TTLs, IDMP state and arrays (seed ${seed})`, (t) =>
    replicaScenario(t, { seed, port: cluster.node(0).port, rounds: 2, redis8 }),
  );
}
