/** Tests `CLUSTERSCAN` from Valkey 9.1. It uses `SCAN` cursors, which works because clients treat cursors as opaque. */
import test from 'ava';
import { Redis } from 'ioredis';
import { slotOf } from '../../../../../cluster/ring/slots.js';
import { LiveServer } from '../live-server.js';

const KEYS = Array.from({ length: 300 }, (_, index) => `k${index}`);
const TAGGED = KEYS.slice(0, 20).map((key) => `{a}${key}`);

const cluster = await LiveServer.startCluster(3, { n: 1, r: 1, w: 1 });
const clients = cluster.map(({ port }) => new Redis({ port }));
test.after.always(async () => {
  for (const client of clients) client.disconnect();
  for (const server of cluster) await server.stop();
});

/** Runs a full scan, sending each step to the next node, and returns the sorted keys. */
async function scanAll(...options: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  let cursor = '0';
  let step = 0;
  do {
    const reply = await clients[step++ % clients.length]?.call('CLUSTERSCAN', cursor, ...options);
    const [next, keys] = reply as [string, string[]];
    found.push(...keys);
    cursor = next;
  } while (cursor !== '0');
  return found.sort();
}

test('CLUSTERSCAN covers the whole cluster or one slot, even for clients that queried the topology', async (t) => {
  const [client] = clients;
  for (const key of [...KEYS, ...TAGGED]) await client?.set(key, 'v');
  for (const each of clients) await each.cluster('SLOTS');
  const slot = String(slotOf(Buffer.from('{a}')));
  t.deepEqual(await scanAll('COUNT', '50'), [...KEYS, ...TAGGED].sort());
  t.deepEqual(await scanAll('MATCH', '*k1', 'SLOT', slot), ['{a}k1']);
  t.deepEqual(await scanAll('SLOT', slot, 'COUNT', '5', 'TYPE', 'string'), TAGGED.toSorted());
  t.deepEqual(await scanAll('TYPE', 'list'), []);
});

test("CLUSTERSCAN rejects invalid arguments with Valkey's errors", async (t) => {
  const refused = async (...words: string[]) => String(await clients[0]?.call('CLUSTERSCAN', ...words).catch(String));
  for (const slot of ['x', '-1', '16384'])
    t.regex(await refused('0', 'SLOT', slot), /ERR Invalid or out of range slot$/);
  for (const words of [['SLOT'], ['FOO'], ['COUNT', '0']]) t.regex(await refused('0', ...words), /ERR syntax error$/);
  t.regex(await refused('x'), /ERR invalid cursor$/);
});
