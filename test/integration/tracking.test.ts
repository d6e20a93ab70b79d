/** Tests client-side caching (`CLIENT TRACKING`) across the nodes of a cluster. */

import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { BasicClientSideCache, createClient, WatchError } from 'redis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { TestCluster } from './processes.js';
import { cluster } from './shared-cluster.js';

const TIMEOUT_MS = 60_000;
const ROUNDS = byMode(30, 100);
const KEYS = ['a', 'b', 'c'];

function connect(t: ExecutionContext, port: number, protocol: 2 | 3 = 3): Redis {
  const client = new Redis({ port, protocol });
  client.on('error', () => undefined);
  t.teardown(() => client.disconnect());
  return client;
}

async function connectCaching(t: ExecutionContext, port: number) {
  const cache = new BasicClientSideCache({ ttl: 0, maxEntries: 0 });
  const client = createClient({ socket: { host: '127.0.0.1', port }, RESP: 3, clientSideCache: cache });
  client.on('error', () => undefined);
  await client.connect();
  t.teardown(() => client.destroy());
  return { client, cache };
}

longTest('the node-redis cache is invalidated by writes through other nodes, even when one is killed', async (t) => {
  const readers = await Promise.all([0, 1].map((index) => connectCaching(t, cluster.node(index).port)));
  const write = async (writer: Redis, from: number): Promise<void> => {
    for (let round = from; round < from + ROUNDS; round++) {
      const key = KEYS[round % KEYS.length] ?? '';
      await writer.set(key, round);
      for (const { client } of readers) {
        await waitUntil('the new value is seen', TIMEOUT_MS, async () => {
          const value = await client.get(key);
          return value === `${round}` || `${value}`;
        });
        await client.get(key);
      }
    }
  };
  await write(connect(t, cluster.node(2).port), 0);
  for (const { cache } of readers) t.true(cache.stats().hitCount > 0);
  cluster.node(2).signal('SIGKILL');
  await write(connect(t, cluster.node(1).port), ROUNDS);
  for (const { cache } of readers) t.true(cache.stats().hitCount > 0);
  await cluster.revive(2);
  await write(connect(t, cluster.node(2).port), 2 * ROUNDS);
});

test('the node-redis cache drops keys that are expired, deleted or flushed', async (t) => {
  const { client } = await connectCaching(t, cluster.node(0).port);
  const writer = connect(t, cluster.node(1).port);
  const waitForValue = (key: string, value: string | null) =>
    waitUntil(`${key} is ${value}`, TIMEOUT_MS, async () => {
      const now = await client.get(key);
      return now === value || `${now}`;
    });
  const removals = [
    () => writer.pexpire('key', 100),
    () => writer.del('key'),
    () => writer.flushdb(),
    () => writer.swapdb(0, 1),
  ];
  for (const remove of removals) {
    await writer.set('key', 'value');
    await waitForValue('key', 'value');
    await remove();
    await waitForValue('key', null);
  }
  t.pass();
});

test('a RESP2 client receives invalidations from another node through REDIRECT', async (t) => {
  const [reader, subscriber, writer] = [0, 0, 1].map((index) => connect(t, cluster.node(index).port, 2));
  if (reader === undefined || subscriber === undefined || writer === undefined) throw new Error('a client is missing');
  const received: unknown[] = [];
  subscriber.on('message', (channel, keys) => received.push([channel, keys]));
  const id = await subscriber.client('ID');
  await subscriber.subscribe('__redis__:invalidate');
  await reader.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', String(id));
  await reader.get('key');
  await writer.set('key', 'value');
  await waitUntil('an invalidation arrives', TIMEOUT_MS, async () => received.length > 0 || 'none');
  t.deepEqual(received[0], ['__redis__:invalidate', 'key']);
  await writer.flushall();
  // ioredis reports the null key list of a flush as an empty string.
  await waitUntil('the flush invalidation arrives', TIMEOUT_MS, async () => {
    return JSON.stringify(received).includes('["__redis__:invalidate",""]') || JSON.stringify(received);
  });
  t.regex(await reader.info('clients'), /tracking_clients:1\r/);
  subscriber.disconnect();
  await waitUntil('the redirection is known to be broken', TIMEOUT_MS, async () => {
    await reader.get('key');
    await writer.set('key', 'value');
    const line = String(await reader.call('CLIENT', 'INFO'));
    return / flags=tR /.test(line) || line;
  });
});

test('with BCAST, writes through another node invalidate keys that match a prefix', async (t) => {
  const client = createClient({
    socket: { host: '127.0.0.1', port: cluster.node(0).port },
    RESP: 3,
    emitInvalidate: true,
  });
  client.on('error', () => undefined);
  const received = new Set<string | null>();
  client.on('invalidate', (key) => received.add(key === null ? null : String(key)));
  await client.connect();
  t.teardown(() => client.destroy());
  await client.sendCommand(['CLIENT', 'TRACKING', 'OFF']);
  await client.sendCommand(['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'user:', 'PREFIX', 'cart:']);
  const writer = connect(t, cluster.node(1).port);
  const waitForInvalidation = (key: string) =>
    waitUntil(`${key} is invalidated`, TIMEOUT_MS, async () => received.has(key) || [...received].join());
  await writer.set('other:1', 'x');
  await writer.set('user:1', 'x');
  await writer.hset('cart:1', 'milk', 1);
  await Promise.all([waitForInvalidation('user:1'), waitForInvalidation('cart:1')]);
  t.false(received.has('other:1'));
});

test('keys stay tracked after a node failure triggers a full invalidation', async (t) => {
  const [reader, subscriber, writer] = [0, 0, 1].map((index) => connect(t, cluster.node(index).port, 2));
  const received: string[] = [];
  subscriber.on('message', (_channel, keys) => received.push(`${keys}`));
  const id = await subscriber.client('ID');
  await subscriber.subscribe('__redis__:invalidate');
  await reader.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', String(id));
  await reader.get('key');
  await cluster.node(2).kill();
  await waitUntil('the full invalidation arrives', TIMEOUT_MS, async () => received.includes('') || 'not yet');
  await writer.set('key', 'value');
  await waitUntil('the key is invalidated', TIMEOUT_MS, async () => received.includes('key') || 'not yet');
  t.pass();
});

test('a key that expires during a script is invalidated, although the script reads it only then', async (t) => {
  const script = "redis.call('SETNX', ARGV[1], 'new') for i = 1, 2e7 do end return redis.call('GET', ARGV[1])";
  // In a cluster, the script would rerun after it has fetched the key.
  const single = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => single.close());
  const { client, cache } = await connectCaching(t, single.node(0).port);
  const invalidated = new Set<string>();
  cache.on('invalidate', (key) => invalidated.add(`${key}`));
  for (let round = 0, reads = 0; reads < 3; round++) {
    const key = `expiring${round}`;
    await client.set(key, 'old', { PX: 50 });
    // A slow machine may start the script too late.
    if ((await client.eval(script, { arguments: [key] })) !== 'old') continue;
    await waitUntil('the key is invalidated', TIMEOUT_MS, async () => invalidated.has(key) || key);
    reads++;
  }
  t.pass();
});

test('a script reads an undeclared key that its transaction has fetched, and its expiry is reported', async (t) => {
  const script = "for i = 1, 2e7 do end return redis.call('GET', ARGV[1])";
  const single = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => single.close());
  const { client, cache } = await connectCaching(t, single.node(0).port);
  const invalidated = new Set<string>();
  cache.on('invalidate', (key) => invalidated.add(`${key}`));
  for (const use of ['SETNX', 'WATCH']) {
    for (let round = 0, reads = 0; reads < 2; round++) {
      const key = `${use}${round}`;
      await client.set(key, 'old', { PX: 50 });
      if (use === 'WATCH') await client.watch(key);
      const transaction = client.multi();
      if (use === 'SETNX') transaction.setNX(key, 'new');
      transaction.eval(script, { arguments: [key] });
      // A slow machine may start the transaction too late.
      const replies = await transaction
        .exec()
        .catch((error) => (error instanceof WatchError ? [] : Promise.reject(error)));
      if (`${replies.at(-1)}` !== 'old') continue;
      await waitUntil('the key is invalidated', TIMEOUT_MS, async () => invalidated.has(key) || key);
      reads++;
    }
  }
  t.pass();
});
