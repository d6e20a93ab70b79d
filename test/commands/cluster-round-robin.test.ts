/** With R = W = N, replies do not depend on which node receives the command. */
import test from 'ava';
import { TestCluster } from '../integration/processes.js';
import { byMode } from '../run-mode.js';
import { compareOneByOne } from './compare-random.js';
import { Comparison } from './comparison.js';
import { RedisProcess } from './redis-process.js';

const RUNS = byMode(2, 25);
const FULL_QUORUM_ARGS = [
  '--n',
  '3',
  '--r',
  '3',
  '--w',
  '3',
  '--login-delay-max-ms',
  '0',
  '--request-timeout-ms',
  '10000',
];

const redis = await RedisProcess.start();
const cluster = await TestCluster.start({ args: FULL_QUORUM_ARGS });
const [first = 0, ...others] = cluster.ports;
const comparison = new Comparison(redis.port, first, ...others);

test.after.always(async () => {
  await cluster.close();
  await redis.stop();
});

for (const resp of [2, 3] as const) {
  test.serial(`random commands sent round-robin to three nodes match a single Redis (RESP${resp})`, async (t) => {
    await t.notThrowsAsync(compareOneByOne(comparison, { resp, runs: RUNS }));
  });
}
