/** A connection's commands on the same key take effect in order, pipelined or not, through any node. */
import test from 'ava';
import { TestCluster } from '../integration/processes.js';
import { byMode } from '../run-mode.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';
import { pipelineOf } from './request.js';

/** A long request timeout, so that a busy machine does not fail the tests. */
const LONG_TIMEOUT_ARGS = ['--login-delay-max-ms', '0', '--request-timeout-ms', '10000'];

/** Each pipeline is sent repeatedly, because the state of the replicas varies between attempts. */
const REPEATS = byMode(1, 5);
const PIPELINES: readonly (readonly string[])[] = [
  // A command that waits for an earlier one keeps its database, even if another is selected after it.
  ['SET c abc', 'GET c', 'BITOP OR d c', 'SELECT 1'],
  ['SELECT 1', 'SET c one', 'GET c', 'BITOP OR d c', 'SELECT 0'],
  ['SET c abc', 'GET c', 'RENAME c d', 'GET d', 'COPY d c', 'SELECT 1'],
  // Keyspace-wide commands see all earlier commands and no later ones.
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

const redis = await Reference.open('cluster-pipelines');
const cluster = await TestCluster.start({ args: LONG_TIMEOUT_ARGS });

test.after.always(async () => {
  await cluster.close();
  await redis.close();
});

test.serial('a deferred command in a pipeline sees the database and keys as of its position', async (t) => {
  const [first = 0] = cluster.ports;
  const comparison = new Comparison(redis, first);
  for (const lines of PIPELINES) {
    const raw = pipelineOf(lines).toString('latin1');
    for (let time = 0; time < REPEATS; time++) t.deepEqual(await comparison.differences([{ raw }], 2, true), []);
  }
});
