/** Messages about keys that have expired. */
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const SEEN_MS = 60_000;
const KEYS = 40;
/** By then all replicas have the keys. */
const TTL_MS = 3000;

test('each key that expires is told of once in the whole cluster, in the channels of Redis', async (t) => {
  const cluster = await LiveServer.startCluster(3);
  const clients = cluster.map(({ port }) => new Redis({ port }));
  const subscriber = new Redis({ port: cluster[1]?.port ?? 0 });
  t.teardown(async () => {
    for (const client of [...clients, subscriber]) client.disconnect();
    for (const live of cluster) await live.stop();
  });
  const [first] = clients;
  if (first === undefined) return t.fail();
  // The other nodes follow.
  await first.config('SET', 'notify-keyspace-events', 'KEx');
  const heard: string[] = [];
  subscriber.on('pmessage', (_, channel, message) => heard.push(`${channel} ${message}`));
  await subscriber.psubscribe('__key*__:*', 'end');

  const keys = Array.from({ length: KEYS }, (_, index) => `k${index}`);
  await Promise.all(keys.map((key, index) => first.set(key, 'v', 'PX', TTL_MS + index)));
  await first.multi().select(3).rpush('list', 'a').pexpire('list', TTL_MS).select(0).exec();
  await first.set('stays', 'v');
  // Each of the three replicas has let go of them.
  await waitUntil('all have expired everywhere', SEEN_MS, async () => {
    const counts = cluster.map(({ server }) => server.node.replica.expiry.expired);
    return counts.every((count) => count >= KEYS + 1) || counts.join(' ');
  });
  await waitUntil('all are told of', SEEN_MS, async () => heard.length >= 2 * (KEYS + 1) || `${heard.length}`);
  for (const client of clients) await client.publish('end', 'x');
  await waitUntil(
    'the end is heard',
    SEEN_MS,
    async () => heard.filter((line) => line === 'end x').length === 3 || 'no',
  );
  const expected = keys.flatMap((key) => [`__keyevent@0__:expired ${key}`, `__keyspace@0__:${key} expired`]);
  const all = [...expected, '__keyevent@3__:expired list', '__keyspace@3__:list expired', 'end x', 'end x', 'end x'];
  t.deepEqual([...heard].sort(), all.sort());
});
