/** Tests the claims of `server/docs/embedding.md`. `installed.long.test.ts` runs its example. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
const PROGRAM = fileURLToPath(new URL('../../program/main.js', import.meta.url));
const WITH_MODULE = fileURLToPath(new URL('../../../test/commands/saved/redis.rdb', import.meta.url));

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
    [{ rdb: 1 }, /must be a path/],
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

/** Exports keys of several kinds and a function library, and returns the file's path. */
async function savedRdb(t: ExecutionContext): Promise<string> {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const { port, stop } = await started(t);
  await sendCommand(port, 'SET', 'session', 'v', 'EX', '86400');
  await sendCommand(port, 'SADD', 'large', ...Array.from({ length: 2000 }, (_, at) => `${at}`));
  await sendCommand(port, 'FUNCTION', 'LOAD', "#!lua name=l\nredis.register_function('f', function() return 7 end)");
  const path = join(dir, 'saved.rdb');
  t.like(await runProgram(process.execPath, [PROGRAM, 'export', path, '--port', `${port}`]), { code: 0 });
  await stop();
  return path;
}

test.serial('an RDB file becomes the data of all nodes, whatever their users may do', async (t) => {
  const options = { ...TIMEOUTS, user: 'default on nopass ~* +@read +fcall' };
  const { nodes, port, advanceTime } = await started(t, { nodes: 3, rdb: await savedRdb(t), options });
  for (const node of nodes) {
    t.is(await sendCommand(node.port, 'GET', 'session'), 'v');
    t.is(await sendCommand(node.port, 'SCARD', 'large'), 2000);
    t.is(await sendCommand(node.port, 'FCALL', 'f', '0'), 7);
  }
  await advanceTime(86_400_000);
  t.is(await sendCommand(port, 'DBSIZE'), 1);
});

test.serial('an RDB file that cannot be loaded leaves neither a process nor data', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const [port] = await freePorts(1);
  const rdb = await savedRdb(t);
  const damaged = join(dir, 'damaged.rdb');
  writeFileSync(damaged, readFileSync(rdb).subarray(0, -4));
  const cases: [StartOptions, RegExp][] = [
    [{ rdb: join(dir, 'missing.rdb') }, /missing.rdb cannot be loaded: ENOENT/],
    [{ rdb: damaged }, /damaged.rdb cannot be loaded/],
    [{ rdb: WITH_MODULE }, /a module type/],
    [{ rdb, options: { 'key-max-len': 1 } }, /saved.rdb cannot be loaded: .*key-max-len/],
  ];
  for (const [given, message] of cases) {
    await t.throwsAsync(started(t, { ...given, dir, options: { port, ...given.options } }), { message });
    t.is(await listenError(port), undefined);
  }
  await (await started(t, { dir, rdb })).stop();
  await t.throwsAsync(started(t, { dir, rdb }), { message: /already holds data/ });
});

test.serial('await using stops the nodes', async (t) => {
  const portOfEnded = async (): Promise<number> => {
    await using cluster = await start();
    return cluster.port;
  };
  t.is(await listenError(await portOfEnded()), undefined);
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
