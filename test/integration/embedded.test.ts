/** Tests the claims of `server/docs/embedding.md`. `installed.long.test.ts` runs its example. */
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { freePorts, listenError } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { type Cluster, type StartOptions, start } from '../../server/embedded/start.js';
import { byMode } from '../run-mode.js';
import { READY_MS, runProgram, TIMEOUTS, temporaryDir } from './processes.js';

const COMMON_JS = fileURLToPath(new URL('../../helper/embedded/start.cjs', import.meta.url));

async function started(t: ExecutionContext, options?: StartOptions): Promise<Cluster> {
  const cluster = await start(options);
  t.teardown(cluster.stop);
  return cluster;
}

function runApplication(body: string) {
  const source = `const { start } = require(${JSON.stringify(COMMON_JS)}); (async () => { ${body} })();`;
  return runProgram(process.execPath, ['--no-warnings', '-e', source]);
}

function ended(port: number) {
  return waitUntil('the node has ended', READY_MS, async () => (await listenError(port)) ?? true);
}

test.serial('instances are independent, and take any option', async (t) => {
  const [port] = await freePorts(1);
  const options = { port, requirepass: 'p@ss wörd/', 'latency-tracking': false, 'maxmemory-policy': 'allkeys-lru' };
  const [plain, configured] = await Promise.all([started(t), started(t, { options })]);
  const redis = new Redis(configured.url);
  t.teardown(() => redis.disconnect());
  t.is(configured.port, port);
  t.is(await sendCommand(plain.port, 'SET', 'k', 'v'), 'OK');
  t.is(await redis.get('k'), null);
  t.regex(JSON.stringify(await redis.config('GET', 'latency-tracking')), /"no"/);
  await t.throwsAsync(redis.call('DEBUG', 'CLOCK-AHEAD', '1'), { message: /not allowed/ });
  await t.throwsAsync(started(t, { options: { port } }), { message: /the address is in use/ });
});

test.serial('invalid arguments reject the promise', async (t) => {
  const cases: [unknown, RegExp][] = [
    [3, /takes an object/],
    [{ port: 1 }, /belong in 'options'/],
    [{ nodes: 0 }, /from 1 to 16/],
    [{ dir: '' }, /must be a path/],
    [{ options: { dir: 'x' } }, /beside 'options'/],
    [{ options: { storage: 'rocksdb' } }, /needs start\(\{ dir \}\)/],
    [{ options: { maxmemory: null } }, /must be a string/],
    [{ options: { maxmemoryPolicy: 'x' } }, /did you mean 'maxmemory-policy'/],
    [{ options: { durability: 'fsync' } }, /memory/],
    [{ nodes: 2, options: { port: 20_000 } }, /different ports/],
  ];
  for (const [given, message] of cases) await t.throwsAsync(started(t, given as StartOptions), { message });
});

test.serial('nodes in memory can be partitioned, killed and restarted without losing a write', async (t) => {
  const { nodes, partition, heal } = await started(t, { nodes: 3, options: { r: 1, w: 1 } });
  const membersAt = async ({ port }: { port: number }) =>
    [await sendCommand(port, 'SMEMBERS', 's')].flat().sort().join();
  await t.throwsAsync(partition(nodes), { message: /two sides/ });
  await t.throwsAsync(partition([nodes[0]], [nodes[0]]), { message: /twice/ });
  await partition([nodes[0]]);
  for (const index of [0, 1]) await sendCommand(nodes[index].port, 'SADD', 's', `${index}`);
  t.deepEqual([await membersAt(nodes[0]), await membersAt(nodes[1])], ['0', '1']);
  await nodes[2].restart();
  t.is(await infoField(nodes[2].port, 'dynamo', 'nodes_reachable'), '2', 'the partition outlasts a restart');
  await heal();
  t.deepEqual(await Promise.all(nodes.map(membersAt)), ['0,1', '0,1', '0,1']);
  for (const node of byMode([nodes[0]], nodes)) {
    await node.kill();
    t.is(await listenError(node.port), undefined);
    await node.restart();
    t.is(await membersAt(node), '0,1');
  }
});

test.serial('a directory keeps its data through a crash of all nodes, and for the next start', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const first = await started(t, { nodes: 2, dir, options: TIMEOUTS });
  await sendCommand(first.port, 'SET', 'k', 'v');
  await Promise.all(first.nodes.map(({ kill }) => kill()));
  await Promise.all(first.nodes.map(({ restart }) => restart()));
  await first.stop();
  await t.throwsAsync(started(t, { dir }), { message: /holds the data of start\(\{ nodes: 2 \}\)/ });
  const second = await started(t, { nodes: 2, dir, options: TIMEOUTS });
  t.is(await sendCommand(second.port, 'GET', 'k'), 'v');
});

test.serial('stop() cancels waiting changes, and reports a node that has failed by itself', async (t) => {
  const { nodes, port, stop } = await start();
  process.kill(Number(await infoField(port, 'server', 'process_id')), 'SIGKILL');
  await nodes[0].restart();
  const cancelled = t.throwsAsync(nodes[0].restart(), { message: /has been stopped/ });
  await t.throwsAsync(stop(), { message: 'Cartwheel node 0: it has ended with SIGKILL' });
  await cancelled;
  t.is(await listenError(port), undefined);
});

test.serial(
  'the application keeps its process to itself, also with fake timers and after a failed start',
  async (t) => {
    const { code, output, errorOutput } = await runApplication(`
    require('node:test').mock.timers.enable();
    Object.assign(process.env, { CARTWHEEL_PORT: 'none', NODE_OPTIONS: '--require ./missing' });
    const state = () => JSON.stringify([process.eventNames(), require('node:v8').cachedDataVersionTag(), Object.keys(globalThis)]);
    const before = state();
    await start({ nodes: 2, options: (index) => ({ maxmemory: ['1gb', 'much'][index] }) }).catch(() => undefined);
    const { nodes, stop } = await start();
    await nodes[0].restart();
    const during = state();
    await stop();
    console.log(during === before ? 'unchanged' : during);`);
    t.deepEqual({ code, output, errorOutput }, { code: 0, output: 'unchanged\n', errorOutput: '' });
  },
);

test.serial('the nodes end when the application is killed', async (t) => {
  const { output } = await runApplication(
    `process.stdout.write(String((await start()).port), () => process.kill(process.pid, 'SIGKILL'));`,
  );
  t.regex(output, /^\d+$/);
  await ended(Number(output));
});
