import test from 'ava';
import { LiveServer } from '../../commands/live-server.js';

const NODES = 3;
const FIELDS = 300;
/** With values of up to 64 bytes, HSCAN would return the whole hash in one reply, as Redis does. */
const VALUE = 'v'.repeat(65);

test('an HSCAN cursor works on any node and misses no field while other fields change', async (t) => {
  const cluster = await LiveServer.startCluster(NODES);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const clients = await Promise.all(cluster.map((live) => live.connect()));
  const send = (step: number, line: string): Promise<string> => clients[step % NODES]?.ask(line) ?? Promise.reject();
  const staying = Array.from({ length: FIELDS }, (_, index) => `stays${index}`);
  await send(0, `HSET hash ${staying.map((field) => `${field} ${VALUE}`).join(' ')}`);
  const found: string[] = [];
  let cursor = '0';
  let step = 0;
  do {
    const reply = (await send(step, `HSCAN hash ${cursor} COUNT 20 MATCH stays*`)).split('\r\n');
    cursor = reply[2] ?? '0';
    found.push(...reply.filter((part) => part.startsWith('stays')));
    await send(step + 1, `HSET hash ${Array.from({ length: 20 }, (_, index) => `new${step}-${index} v`).join(' ')}`);
    if (step > 0) await send(step + 2, `HDEL hash new${step - 1}-1 new${step - 1}-2 new${step - 1}-3`);
    step++;
  } while (cursor !== '0');
  t.deepEqual(found.sort(), staying.sort());
  t.true(step > 10);
});
