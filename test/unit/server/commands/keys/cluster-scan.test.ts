/** `CLUSTERSCAN` of Valkey 9.1. Its cursors are those of `SCAN`: clients send back what they get. */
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

/** All keys of a scan whose steps go to one node after the other. */
async function scanned(...options: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  let cursor = '0';
  let turn = 0;
  do {
    const reply = await clients[turn++ % clients.length]?.call('CLUSTERSCAN', cursor, ...options);
    const [next, keys] = reply as [string, string[]];
    found.push(...keys);
    cursor = next;
  } while (cursor !== '0');
  return found.sort();
}

test('a scan goes through the whole cluster or one slot, also for clients that know all masters', async (t) => {
  const [client] = clients;
  for (const key of [...KEYS, ...TAGGED]) await client?.set(key, 'v');
  for (const each of clients) await each.cluster('SLOTS');
  const slot = String(slotOf(Buffer.from('{a}')));
  t.deepEqual(await scanned('COUNT', '50'), [...KEYS, ...TAGGED].sort());
  t.deepEqual(await scanned('MATCH', '*k1', 'SLOT', slot), ['{a}k1']);
  t.deepEqual(await scanned('SLOT', slot, 'COUNT', '5', 'TYPE', 'string'), TAGGED.toSorted());
  t.deepEqual(await scanned('TYPE', 'list'), []);
});

test('wrong arguments are refused in the words of Valkey', async (t) => {
  const refused = async (...words: string[]) => String(await clients[0]?.call('CLUSTERSCAN', ...words).catch(String));
  for (const slot of ['x', '-1', '16384'])
    t.regex(await refused('0', 'SLOT', slot), /ERR Invalid or out of range slot$/);
  for (const words of [['SLOT'], ['FOO'], ['COUNT', '0']]) t.regex(await refused('0', ...words), /ERR syntax error$/);
  t.regex(await refused('x'), /ERR invalid cursor$/);
});
