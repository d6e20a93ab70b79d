/** Tests keyspace notifications for expired keys. */
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const DEADLINE_MS = 60_000;
const KEYS = 40;
/** Long enough for the keys to reach all replicas before they expire. */
const TTL_MS = 3000;

test("each expiry is published once per cluster, on Redis's keyspace and keyevent channels", async (t) => {
  const cluster = await LiveServer.startCluster(3);
  const clients = cluster.map(({ port }) => new Redis({ port }));
  const subscriber = new Redis({ port: cluster[1]?.port ?? 0 });
  t.teardown(async () => {
    for (const client of [...clients, subscriber]) client.disconnect();
    for (const live of cluster) await live.stop();
  });
  const [first] = clients;
  if (first === undefined) return t.fail();
  // The setting propagates to the other nodes.
  await first.config('SET', 'notify-keyspace-events', 'KEx');
  const received: string[] = [];
  subscriber.on('pmessage', (_, channel, message) => received.push(`${channel} ${message}`));
  await subscriber.psubscribe('__key*__:*', 'end');

  const keys = Array.from({ length: KEYS }, (_, index) => `k${index}`);
  await Promise.all(keys.map((key, index) => first.set(key, 'v', 'PX', TTL_MS + index)));
  await first.multi().select(3).rpush('list', 'a').pexpire('list', TTL_MS).select(0).exec();
  await first.set('stays', 'v');
  await waitUntil('all keys have expired on all replicas', DEADLINE_MS, async () => {
    const counts = cluster.map(({ server }) => server.node.replica.expiry.expired);
    return counts.every((count) => count >= KEYS + 1) || counts.join(' ');
  });
  await waitUntil(
    'all expiry events arrive',
    DEADLINE_MS,
    async () => received.length >= 2 * (KEYS + 1) || `${received.length}`,
  );
  for (const client of clients) await client.publish('end', 'x');
  await waitUntil(
    'the end markers arrive',
    DEADLINE_MS,
    async () => received.filter((line) => line === 'end x').length === 3 || 'no',
  );
  const expected = keys.flatMap((key) => [`__keyevent@0__:expired ${key}`, `__keyspace@0__:${key} expired`]);
  const all = [...expected, '__keyevent@3__:expired list', '__keyspace@3__:list expired', 'end x', 'end x', 'end x'];
  t.deepEqual([...received].sort(), all.sort());
});

test('a large hash is deleted with its last field, without waiting for the throttled sweep of its rows', async (t) => {
  const live = await LiveServer.start({ backgroundRateMin: 1, backgroundRateMax: 1 });
  const client = new Redis({ port: live.port });
  t.teardown(() => {
    client.disconnect();
    return live.stop();
  });
  const fields = Array.from({ length: 2_000 }, (_, at) => `f${at}`);
  await client.hset('large', ...fields.flatMap((field) => [field, 1]));
  await client.call('HPEXPIRE', 'large', TTL_MS, 'FIELDS', fields.length, ...fields);
  await waitUntil('the hash is gone', DEADLINE_MS, async () => (await client.exists('large')) === 0 || 'it exists');
  t.pass();
});

test('expired hash fields are announced once, and a hash of any size is deleted with its last field', async (t) => {
  const cluster = await LiveServer.startCluster(3, { notifyKeyspaceEvents: 'EThg' });
  const [client, subscriber] = cluster.slice(1).map(({ port }) => new Redis({ port }));
  t.teardown(async () => {
    for (const each of [client, subscriber]) each.disconnect();
    for (const live of cluster) await live.stop();
  });
  const received: string[] = [];
  subscriber.on('message', (channel: string, message: string) => {
    const [key, fields] = message.replace(/^\d+:/, '').split('|');
    if (channel.endsWith('del')) received.push(`${key} del`);
    else received.push(...fields.split(',').map((field) => `${key} ${field.split(':')[1]}`));
  });
  await subscriber.subscribe('__subkeyevent@0__:hexpired', '__keyevent@0__:del');
  const expected: string[] = [];
  for (const [key, size, expiring] of [
    ['small', 3, 3],
    ['partly', 3, 1],
    ['large', 600, 600],
    ['mostly', 600, 599],
  ] as const) {
    const fields = Array.from({ length: size }, (_, at) => `f${at}`);
    await client.hset(key, ...fields.flatMap((field) => [field, 1]));
    await client.call('HPEXPIRE', key, TTL_MS, 'FIELDS', expiring, ...fields.slice(0, expiring));
    expected.push(
      ...[...fields.slice(0, expiring), ...(size === expiring ? ['del'] : [])].map((each) => `${key} ${each}`),
    );
  }
  await client.call('HSETEX', 'renewed', 'PX', TTL_MS, 'FIELDS', 1, 'f', 1);
  await client.call('HPERSIST', 'renewed', 'FIELDS', 1, 'f');
  await waitUntil('the events arrive', DEADLINE_MS, () => received.length >= expected.length || `${received.length}`);
  await waitUntil(
    'the hashes are gone',
    DEADLINE_MS,
    async () => (await client.exists('small', 'large')) === 0 || 'no',
  );
  t.deepEqual(received.sort(), expected.sort());
  t.is(await client.exists('partly', 'mostly', 'renewed'), 3);
});

test('no del is announced for a large hash that was created again before its expired fields were swept', async (t) => {
  const live = await LiveServer.start({ notifyKeyspaceEvents: 'EThg' });
  const [client, subscriber] = [new Redis({ port: live.port }), new Redis({ port: live.port })];
  t.teardown(() => {
    for (const each of [client, subscriber]) each.disconnect();
    return live.stop();
  });
  let [expired, last] = [0, ''];
  subscriber.on('message', (channel: string, message: string) => {
    if (channel.endsWith('hexpired')) expired += message.split(',').length;
    else last = channel.split(':')[1];
  });
  await subscriber.subscribe('__subkeyevent@0__:hexpired', '__keyevent@0__:del', '__keyevent@0__:hset');
  const fields = Array.from({ length: 600 }, (_, at) => `f${at}`);
  await client.hset('large', ...fields.flatMap((field) => [field, 1]));
  await client.call('HPEXPIRE', 'large', 500, 'FIELDS', fields.length, ...fields);
  await waitUntil(
    'the fields have expired',
    DEADLINE_MS,
    async () => (await client.hget('large', 'f0')) === null || 'no',
  );
  await client.hset('large', 'new', 1);
  await waitUntil('all fields are announced', DEADLINE_MS, async () => expired >= fields.length || `${expired}`);
  await subscriber.ping();
  t.is(last, 'hset');
});
