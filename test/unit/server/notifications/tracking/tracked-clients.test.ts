import { setImmediate, setTimeout } from 'node:timers/promises';
import test from 'ava';
import { heapBytes } from '../../../heap-bytes.js';
import { bulks, LiveServer } from '../../commands/live-server.js';

const TRIES_MAX = 100;
const POLL_MS = 20;

test('the keys that a client has cached do not keep it when it has gone', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const stays = await live.connect();
  await stays.ask('CLIENT TRACKING ON');
  const client = await live.connect();
  await client.ask('CLIENT TRACKING ON');
  await client.ask('GET k');
  const connection = new WeakRef([...live.server.clients].at(-1) ?? {});
  client.close();
  while (live.server.clients.count > 1) await stays.ask('PING');
  t.is(live.server.tracking.keyCount, 1);
  for (let tries = 0; connection.deref() !== undefined && tries < TRIES_MAX; tries++) {
    await stays.ask('PING');
    await setImmediate();
    heapBytes();
  }
  t.is(connection.deref(), undefined);
});

test('a client that wants to hear nothing of its own writes hears that such a key has expired', async (t) => {
  for (const mode of ['NOLOOP', 'BCAST NOLOOP']) {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const client = await live.connect();
    await client.ask(`HELLO 3\r\nCLIENT TRACKING ON ${mode}`);
    t.is(await client.ask('SET k v PX 100'), '+OK\r\n', mode);
    let heard = await client.ask('GET k');
    while (!heard.includes('invalidate')) heard = await setTimeout(POLL_MS).then(() => client.ask('PING'));
    t.true(heard.includes(bulks('k')), mode);
  }
});
