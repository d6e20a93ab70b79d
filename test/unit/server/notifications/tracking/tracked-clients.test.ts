import { setImmediate, setTimeout } from 'node:timers/promises';
import test from 'ava';
import { longTest } from '../../../../long-test.js';
import { heapBytes } from '../../../heap-bytes.js';
import { bulks, LiveServer } from '../../commands/live-server.js';

const TRIES_MAX = 100;
const POLL_MS = 20;

test('tracked keys do not prevent garbage collection of a disconnected client', async (t) => {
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

longTest('a NOLOOP client is notified when a key that it wrote expires', async (t) => {
  for (const mode of ['NOLOOP', 'BCAST NOLOOP']) {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const client = await live.connect();
    await client.ask(`HELLO 3\r\nCLIENT TRACKING ON ${mode}`);
    t.is(await client.ask('SET k v PX 100'), '+OK\r\n', mode);
    let received = await client.ask('GET k');
    while (!received.includes('invalidate')) received = await setTimeout(POLL_MS).then(() => client.ask('PING'));
    t.true(received.includes(bulks('k')), mode);
  }
});
