import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ClosedLoop } from '../../scripts/bench/scale/closed-loop.js';
import { clusterTarget, redisTarget } from '../../scripts/bench/throughput/bench-cluster.js';
import { comparisonOf } from '../../scripts/bench/throughput/comparison.js';
import { runLoad } from '../../scripts/bench/throughput/load-run.js';
import { GROUPS, type Load, PLAIN } from '../../scripts/bench/throughput/plan.js';
import { buildRevision } from '../../scripts/bench/throughput/revision.js';
import { runRounds } from '../../scripts/bench/throughput/rounds.js';
import { requestOf } from '../../scripts/harness/load/request-pipe.js';
import { Cluster, startRedis } from '../../scripts/harness/processes/launcher.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { ScriptError } from '../../scripts/harness/script.js';
import { byMode } from '../run-mode.js';
import { runProgram, TestCluster } from './processes.js';

const LOAD: Load = {
  ...PLAIN,
  name: 'small',
  tests: byMode(['SET', 'EVAL'], ['SET', 'INCR', 'MSET', 'EVAL']),
  pipeline: 16,
  keys: 100,
};
const SINGLE_NODE_ARGS = ['--n', '1', '--r', '1', '--w', '1'];
/** A long request timeout, because many processes may share a core. */
const NODE_ARGS = [...SINGLE_NODE_ARGS, '--request-timeout-ms', '10000'];

test('the benchmark runs the same load on a node and on redis-server, and reports CPU time', async (t) => {
  const side = await Cluster.start(1, NODE_ARGS);
  const redis = await startRedis([], side.dir);
  t.teardown(() => side.stop());
  t.teardown(() => redis.kill());
  for (const { port } of [redis, ...side.nodes]) {
    const { operationsPerSecond, p50Ms, p99Ms } = await runLoad(port, LOAD, 'EXEC', byMode(100, 500));
    t.true(operationsPerSecond > 0 && p50Ms > 0 && p99Ms >= p50Ms);
  }
  const targets = [clusterTarget(side), redisTarget(redis)];
  const results = await runRounds(targets, LOAD, { rounds: 1, runSeconds: 0.1 });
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
    instanceOf: ScriptError,
  });
  t.regex(error?.message ?? '', /'no-such-revision'/);
});

test.serial('the strict benchmark compares strict keys with non-strict keys and with Redis using WAIT', async (t) => {
  const args = 'dist/scripts/bench/main.js --strict --rounds 1 --seconds 0.2'.split(' ');
  const { output: table, code, errorOutput } = await runProgram(process.execPath, args);
  t.is(code, 0, errorOutput);
  for (const name of ['SET  durability fsync', 'GET  strict yes', 'SET  Redis'])
    t.regex(table, new RegExp(`^${name}.* \\d+ +\\d+\\.\\d\\d `, 'm'));
});

test('the clients of the scale benchmark report a failed request', async (t) => {
  const redis = await startRedis();
  t.teardown(() => redis.kill());
  const source = { port: redis.port, next: () => requestOf('GET') };
  const loop = await ClosedLoop.start([source], { connections: 2, depth: 2 });
  await t.throwsAsync(loop.finish(), { instanceOf: ScriptError, message: /failed: ERR wrong number of arguments/ });
});

for (const [args, row] of [
  ['import-speed --keys 2000 --rate 50', /^import +\d.*\nfollow +\d/m],
  ['console-cost --quick --nodes 2 --views load', /^load +[\d.]+ +[\d.]+$/m],
  ['exchange --keys 2000 --missed 10', /the replicas are equal/],
  [
    'scale --sizes 1,3 --loads GET,script --connections 2 --rounds 1 --seconds 0.3 --warm-up 0',
    /^script, aware( +[\d,]+ \([\d.]+\)){2}$/m,
  ],
] as const) {
  test.serial(`bench ${args} prints its results`, async (t) => {
    const { code, output, errorOutput } = await runProgram(process.execPath, [
      'dist/scripts/bench/main.js',
      ...args.split(' '),
    ]);
    t.is(code, 0, errorOutput);
    t.regex(output, row);
  });
}
