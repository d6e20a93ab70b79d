import test from 'ava';
import { LiveServer } from '../live-server.js';

const NODES = 3;
const FIELDS = 300;
/** With shorter ones Redis, and so this, gives so many fields at once. */
const VALUE = 'v'.repeat(65);

test('a scan of a hash goes on at another node, and misses no field while others come and go', async (t) => {
  const cluster = await LiveServer.startCluster(NODES);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const clients = await Promise.all(cluster.map((live) => live.connect()));
  const ask = (step: number, line: string): Promise<string> => clients[step % NODES]?.ask(line) ?? Promise.reject();
  const staying = Array.from({ length: FIELDS }, (_, index) => `stays${index}`);
  await ask(0, `HSET hash ${staying.map((field) => `${field} ${VALUE}`).join(' ')}`);
  const found: string[] = [];
  let cursor = '0';
  let step = 0;
  do {
    const reply = (await ask(step, `HSCAN hash ${cursor} COUNT 20 MATCH stays*`)).split('\r\n');
    cursor = reply[2] ?? '0';
    found.push(...reply.filter((part) => part.startsWith('stays')));
    await ask(step + 1, `HSET hash ${Array.from({ length: 20 }, (_, index) => `new${step}-${index} v`).join(' ')}`);
    if (step > 0) await ask(step + 2, `HDEL hash new${step - 1}-1 new${step - 1}-2 new${step - 1}-3`);
    step++;
  } while (cursor !== '0');
  t.deepEqual(found.sort(), staying.sort());
  t.true(step > 10);
});
