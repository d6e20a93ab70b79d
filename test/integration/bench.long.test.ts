import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { clusterTarget, makeCluster, redisTarget } from '../../scripts/bench/throughput/bench-cluster.js';
import { comparisonOf, NAMES } from '../../scripts/bench/throughput/comparison.js';
import { runLoad } from '../../scripts/bench/throughput/load-run.js';
import { GROUPS, type Load, PLAIN } from '../../scripts/bench/throughput/plan.js';
import { buildRevision, RevisionError } from '../../scripts/bench/throughput/revision.js';
import { runRounds } from '../../scripts/bench/throughput/rounds.js';
import { strictStores, strictTable } from '../../scripts/bench/throughput/strict.js';
import { startAll } from '../../scripts/harness/processes/local-nodes.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../scripts/harness/processes/redis-server.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { byMode } from '../run-mode.js';
import { LONG_TIMEOUTS, READY_MS, TestCluster } from './processes.js';

const LOAD: Load = {
  ...PLAIN,
  name: 'small',
  tests: byMode(['SET', 'EVAL'], ['SET', 'INCR', 'MSET', 'EVAL']),
  pipeline: 16,
  keys: 100,
};
const SINGLE_NODE_ARGS = ['--n', '1', '--r', '1', '--w', '1'];
/** A long request timeout, because many processes may share a core. */
const CONTENDER = { name: 'single', nodeCount: 1, nodeArgs: [...SINGLE_NODE_ARGS, '--request-timeout-ms', '10000'] };

test('the benchmark runs the same load on a node and on redis-server, and reports CPU time', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  const [redisPort = 0] = await freePorts(1);
  const redis = RedisServer.launch(redisPort, dir);
  const side = await makeCluster(NAMES.present, CONTENDER, dir, undefined);
  t.teardown(async () => {
    redis.kill();
    await Promise.all(side.nodes.map((node) => node.kill()));
    rmSync(dir, { recursive: true, force: true });
  });
  await Promise.all([redis.ready(READY_MS), startAll(side.nodes, READY_MS)]);
  for (const { port } of [redis, ...side.nodes]) {
    const { operationsPerSecond, p50Ms, p99Ms } = await runLoad(port, LOAD, 'EXEC', byMode(100, 500));
    t.true(operationsPerSecond > 0 && p50Ms > 0 && p99Ms >= p50Ms);
  }
  const targets = [clusterTarget(side), redisTarget(redis)];
  const results = await runRounds(targets, LOAD, { rounds: 1, runSeconds: 0.1 }, (text) => t.log(text));
  t.deepEqual(
    results.map((result) => result.test),
    LOAD.tests,
  );
  for (const result of results) {
    const { present, redis: reference } = comparisonOf('single', result);
    for (const run of [...present, ...reference]) t.true(run.operationsPerSecond > 0);
    t.is(present.length, 1);
    t.is(reference.length, 1);
    if (process.platform === 'linux') t.true(present.every(({ cpuUs = 0 }) => cpuUs > 0));
  }
});

test('each queue benchmark measures its jobs once and leaves no keys behind', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  const load = GROUPS.get('queues')?.find(({ name }) => name === '{bull}');
  if (load === undefined) throw new Error('there is no such load');
  for (const row of byMode(load.tests.slice(0, 1), load.tests)) {
    const seen: string[] = [];
    const snapshot = async () =>
      seen.push(
        `${await sendCommand(port, 'GET', '{bull}:bench:id')} added, ${await sendCommand(port, 'ZCARD', '{bull}:bench:completed')} done`,
      );
    const { operationsPerSecond, p50Ms } = await runLoad(port, load, row, 20, async (part) => {
      await snapshot();
      return part().finally(snapshot);
    });
    t.true(operationsPerSecond > 0 && p50Ms > 0, row);
    if (row.startsWith('add')) t.deepEqual(seen, ['null added, 0 done', '20 added, 0 done'], row);
    else if (row === 'first-due') t.is(seen[0], '20 added, 0 done');
    else t.deepEqual(seen, ['20 added, 0 done', '20 added, 20 done'], row);
  }
  t.deepEqual(await sendCommand(port, 'KEYS', '*'), []);
});

test('building an unknown git revision fails with an error that names it', async (t) => {
  const error = await t.throwsAsync(buildRevision('no-such-revision', join(tmpdir(), 'cartwheel-never-made')), {
    instanceOf: RevisionError,
  });
  t.regex(error?.message ?? '', /'no-such-revision'/);
});

test.serial('the strict benchmark compares strict keys with non-strict keys and with Redis using WAIT', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  const stores = await strictStores(dir, LONG_TIMEOUTS);
  t.teardown(() => {
    for (const store of stores) store.kill();
    removeDir(dir);
  });
  const table = await strictTable(stores, { rounds: 1, runSeconds: 0.2 }, 100);
  for (const name of ['SET  durability fsync', 'GET  strict yes', 'SET  Redis'])
    t.regex(table, new RegExp(`^${name}.* \\d+ +\\d+\\.\\d\\d `, 'm'));
});
