/** Clusters of real nodes with `storage memory`. */
import { existsSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { byMode, IS_LONG_RUN } from '../run-mode.js';
import { CATCH_UP_MS, type ClusterOptions, dirOf, runProgram, TestCluster, waitUntilCaughtUp } from './processes.js';

const MB = 1024 ** 2;
const LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)";

const field = async (port: number, section: string, name: string) => Number(await infoField(port, section, name));
const names = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}:${at}`);

async function start(t: ExecutionContext, options: ClusterOptions = {}) {
  const args = ['--storage', 'memory', '--partitions', byMode('16', '256'), ...(options.args ?? [])];
  const cluster = await TestCluster.start({ ...options, args });
  const clients = cluster.ports.map((port) =>
    new Redis({ port, maxRetriesPerRequest: null }).on('error', () => undefined),
  );
  t.teardown(() => {
    for (const client of clients) client.disconnect();
    return cluster.close();
  });
  return { cluster, clients };
}

/** Follows the manual's procedure. The short run saves the cost of its program. */
async function restart(cluster: TestCluster, index: number): Promise<void> {
  await waitUntilCaughtUp(cluster.ports);
  if (IS_LONG_RUN)
    await waitUntil('the node can stop', CATCH_UP_MS, async () => {
      const { code, output } = await runProgram(process.execPath, [
        NODE_PROGRAM,
        'status',
        '-p',
        cluster.ports[index],
        '--can-stop',
      ]);
      return code === 0 || output;
    });
  await cluster.restart(index, []);
}

test.serial('a rolling restart loses no key, user or function, and creates no directory', async (t) => {
  const { cluster, clients } = await start(t);
  const [client] = clients;
  const batches = names('key', byMode(1, 100)).map((prefix) => names(prefix, 300));
  for (const keys of batches) {
    await Promise.all(keys.map((key) => client.set(key, key)));
    await client.sadd('all', keys);
  }
  await client.acl('SETUSER', 'alice', 'on');
  await client.function('LOAD', LIBRARY);
  const during: string[] = [];
  for (const index of byMode([0], [0, 1, 2])) {
    const restarted = restart(cluster, index).then(() => true);
    do {
      const key = `during:${index}:${during.length}`;
      if (await clients[(index + 1) % clients.length].set(key, key).catch(() => false)) during.push(key);
    } while (!(await Promise.race([restarted, pause(byMode(100, 2))])));
  }
  await waitUntilCaughtUp(cluster.ports);
  await waitUntil('the first node has its own copy', CATCH_UP_MS, async () => {
    const [own, other] = await Promise.all(cluster.ports.map((port) => field(port, 'memory', 'data_bytes')));
    return own > 0.9 * other || `${own} of ${other} bytes`;
  });
  for (const each of clients) {
    for (const keys of [...batches, during]) t.deepEqual(await each.mget(keys), keys);
    t.is(await each.scard('all'), batches.flat().length);
    t.deepEqual(await each.acl('USERS'), ['alice', 'default']);
    t.is(await each.fcall('one', 0), 1);
  }
  t.deepEqual(cluster.nodes.map(dirOf).filter(existsSync), []);
});

test.serial('with eviction, memory stays level while ten times maxmemory is written', async (t) => {
  const limit = byMode(8, 64) * MB;
  const value = Buffer.alloc(byMode(100_000, 5000), 'v');
  const batchSize = byMode(3, 90);
  const { cluster, clients } = await start(t, {
    args: ['--maxmemory', `${limit}`, '--maxmemory-policy', 'allkeys-lru'],
  });
  const highest = async (section: string, name: string) =>
    Math.max(...(await Promise.all(cluster.ports.map((port) => field(port, section, name)))));
  const peaks: number[] = [];
  for (let round = 0; round < 10; round++) {
    for (let bytes = 0; bytes < limit; bytes += batchSize * value.length)
      await Promise.all(
        names(`${round}:${bytes}`, batchSize).map((key, at) => clients[at % clients.length].set(key, value)),
      );
    t.true((await highest('memory', 'data_bytes')) < 1.2 * limit);
    t.true((await highest('persistence', 'store_memory_bytes')) < 2 * limit);
    peaks.push(await highest('memory', 'used_memory_rss_peak'));
  }
  t.log(`peak RSS in MiB after each round: ${peaks.map((bytes) => Math.round(bytes / MB)).join(' ')}`);
  // The short run writes too little to reach the garbage collector's steady state.
  if (IS_LONG_RUN) t.true(peaks[9] < 1.15 * peaks[4]);
});

longTest('a full cluster accepts writes again after each kind of deletion', async (t) => {
  const { cluster, clients } = await start(t, { args: ['--maxmemory', '8mb'] });
  const [client] = clients;
  const value = 'v'.repeat(500);
  const set = (key: string) => client.set(key, value);
  const ways: [(key: string) => Promise<unknown>, (keys: string[]) => Promise<unknown>][] = [
    [set, (keys) => Promise.all(keys.map((key) => client.del(key)))],
    [set, (keys) => Promise.all(keys.map((key) => client.pexpire(key, 500)))],
    [set, () => client.flushall()],
    [(key) => client.hset('hash', key, value), () => client.del('hash')],
  ];
  for (const [add, remove] of ways) {
    const batches = names('key', 150).map((prefix) => names(prefix, 100));
    await t.throwsAsync(
      async () => {
        for (const keys of batches) await Promise.all(keys.map(add));
      },
      { message: /^OOM/ },
    );
    await remove(batches.flat());
    await waitUntil('the memory is free', CATCH_UP_MS, async () => {
      const sizes = await Promise.all(cluster.ports.map((port) => field(port, 'memory', 'data_bytes')));
      return Math.max(...sizes) < MB || sizes.join(' ');
    });
    t.is(await set('again'), 'OK');
  }
});

longTest('after all nodes have stopped, they form an empty cluster', async (t) => {
  const { cluster, clients } = await start(t);
  await clients[0].set('k', 'old');
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await Promise.all(cluster.nodes.map((_, index) => cluster.revive(index)));
  t.is(await sendCommand(cluster.ports[0], 'SET', 'k', 'new', 'NX'), 'OK');
});

longTest('with mixed engines, only disks count for WAITAOF, and tombstones keep their grace period', async (t) => {
  const { cluster, clients } = await start(t, {
    argsOf: (index) => (index === 0 ? ['--storage', 'rocksdb'] : ['--maxmemory', '1gb']),
  });
  const keys = names('key', 50);
  for (const key of [...keys, 'kept']) await clients[0].set(key, 'v');
  t.deepEqual(await clients[0].call('WAITAOF', 1, 1, 2000), [1, 0]);
  await clients[0].del(keys);
  await pause(12_000);
  t.is(await field(cluster.ports[0], 'healing', 'reaped_keys'), 0);
  await Promise.all([1, 2].map((index) => cluster.node(index).kill()));
  await Promise.all([1, 2].map((index) => cluster.revive(index)));
  await waitUntilCaughtUp(cluster.ports);
  t.deepEqual(await clients[1].keys('*'), ['kept']);
});

test.serial(
  'only a node with a limit reaps tombstones early, so WATCH on another still sees a deleted key',
  async (t) => {
    const [free, limited] = await Promise.all(
      [[], ['--maxmemory', '1gb']].map((args) => start(t, { nodeCount: 1, args })),
    );
    await free.clients[0].watch('k');
    for (const round of [1, 2]) {
      for (const {
        clients: [client],
      } of round === 1 ? [free, limited] : [limited])
        await client.pipeline().set('k', 'v').del('k').exec();
      await waitUntil(
        'the tombstone is reaped',
        CATCH_UP_MS,
        async () => (await field(limited.cluster.ports[0], 'healing', 'reaped_keys')) >= round || 'not yet',
      );
    }
    t.is(await free.clients[0].multi().set('k', 'v').exec(), null);
  },
);
