/** Tests values and commands at the default size limits. */
import test from 'ava';
import { Redis } from 'ioredis';
import { LiveServer } from './live-server.js';

const DEADLINE_MS = 300_000;
const VALUE = Buffer.alloc(16 * 2 ** 20, 'v');

test('a value of 16 MiB passes through a cluster, and a longer one is refused', async (t) => {
  t.timeout(DEADLINE_MS);
  const cluster = await LiveServer.startCluster(2, { luaTimeLimit: DEADLINE_MS, requestTimeoutMs: DEADLINE_MS });
  const [first, second] = cluster.map(({ port }) => new Redis({ port }));
  t.teardown(async () => {
    for (const client of [first, second]) client.disconnect();
    await Promise.all(cluster.map((live) => live.stop()));
  });
  await first.set('string', VALUE);
  t.true((await second.getBuffer('string'))?.equals(VALUE));
  await t.throwsAsync(second.append('string', 'v'), { message: /at most 16777216 .*\(value-max-len\)/ });
  await second.hset('hash', 'field', VALUE);
  t.is(await first.hstrlen('hash', 'field'), VALUE.length);
  t.is(await first.eval('return #cjson.encode({ARGV[1]})', 0, VALUE), VALUE.length + 4);
});

test('a long member is replicated, or is refused until the upgrade has ended', async (t) => {
  t.timeout(DEADLINE_MS);
  const member = VALUE.subarray(0, 200_000);
  for (const protocolVersionMax of [16, 17]) {
    const cluster = await LiveServer.startCluster(2, { protocolVersionMax, requestTimeoutMs: DEADLINE_MS });
    const client = new Redis({ port: cluster[0].port });
    t.teardown(async () => {
      client.disconnect();
      await Promise.all(cluster.map((live) => live.stop()));
    });
    const added = client.zadd('schedule', 1, 'short', 2, member);
    if (protocolVersionMax === 16) await t.throwsAsync(added, { message: /at most 131064 bytes until .* upgraded/ });
    else await added;
    t.is(await client.zcard('schedule'), protocolVersionMax === 16 ? 0 : 2);
  }
});
