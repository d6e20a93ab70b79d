/** Commands of one connection to one key take effect in their order, pipelined or not, through any node. */
import test from 'ava';
import { TestCluster } from '../integration/processes.js';
import { byMode } from '../run-mode.js';
import { comparePipelines } from './compare-random.js';
import { Comparison } from './comparison.js';
import { RedisProcess } from './redis-process.js';
import { pipelineOf } from './request.js';

const RUNS = byMode(2, 30);
/** A long timeout: these tests do not ask whether a busy machine answers in time. */
const PATIENT = ['--login-delay-max-ms', '0', '--request-timeout-ms', '10000'];

/** Each is sent many times in one write, because the replicas are in different states. */
const TIMES = byMode(5, 20);
const STAGED: readonly (readonly string[])[] = [
  // A command that waits for an earlier one keeps its database, even if another is selected after it.
  ['SET c abc', 'GET c', 'BITOP OR d c', 'SELECT 1'],
  ['SELECT 1', 'SET c one', 'GET c', 'BITOP OR d c', 'SELECT 0'],
  ['SET c abc', 'GET c', 'RENAME c d', 'GET d', 'COPY d c', 'SELECT 1'],
  // Commands about all keys see everything that was sent before them, and nothing that was sent later.
  ['SET a 1', 'KEYS *', 'DEL a', 'KEYS *', 'DBSIZE', 'SET b 2', 'RANDOMKEY', 'SCAN 0 COUNT 1000', 'DBSIZE', 'DEL b'],
  [
    'SET a 1',
    'MULTI',
    'DEL a',
    'KEYS a',
    'DBSIZE',
    'SET b 2',
    'KEYS *',
    'SCAN 0 COUNT 1000',
    'DEL b',
    'EXEC',
    'DBSIZE',
  ],
];

const redis = await RedisProcess.start();
const cluster = await TestCluster.start({ args: PATIENT });

test.after.always(async () => {
  await cluster.close();
  await redis.stop();
});

cluster.nodes.forEach(({ port }, index) => {
  test.serial(`random pipelines are answered as by Redis through node ${index} of three`, async (t) => {
    await t.notThrowsAsync(comparePipelines(new Comparison(redis.port, port), { resp: 3, runs: RUNS }));
  });
});

test.serial('what waits for others in a pipeline is about what it was sent for', async (t) => {
  const [first = 0] = cluster.ports;
  const comparison = new Comparison(redis.port, first);
  for (const lines of STAGED) {
    const raw = pipelineOf(lines).toString('latin1');
    for (let time = 0; time < TIMES; time++) t.deepEqual(await comparison.differences([{ raw }], 2, true), []);
  }
});
