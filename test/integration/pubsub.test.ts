/** Subscribers whose node dies. */

import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS } from './processes.js';
import { cluster } from './shared-cluster.js';

const SEEN_MS = 120_000;
const BEFORE = 200;
const AFTER = 200;

test('subscribers go on at another node when theirs is killed, and those elsewhere miss nothing', async (t) => {
  const clients: Redis[] = [];
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  const connect = (index: number): Redis => {
    const client = new Redis({ port: cluster.node(index).port });
    client.on('error', () => undefined);
    clients.push(client);
    return client;
  };
  const heardBy = (client: Redis): number[] => {
    const heard: number[] = [];
    client.on('message', (_, message) => heard.push(Number(message)));
    return heard;
  };

  const [steady, lost, publisher] = [connect(1), connect(0), connect(2)];
  const [heard, heardBefore] = [steady, lost].map(heardBy);
  await Promise.all([steady.subscribe('news'), lost.subscribe('news')]);
  let sent = 0;
  const publish = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await publisher.publish('news', String(sent++));
  };
  await publish(BEFORE);
  await waitUntil('all have heard', SEEN_MS, async () => heardBefore?.length === BEFORE || `${heardBefore?.length}`);

  const going = publish(AFTER);
  cluster.node(0).signal('SIGKILL');
  const heir = connect(1);
  const heardAfter = heardBy(heir);
  await heir.subscribe('news');
  await going;
  const first = sent;
  await publish(AFTER);
  await waitUntil('the last is heard', SEEN_MS, async () => heardAfter.includes(sent - 1) || `${heardAfter.at(-1)}`);
  await waitUntil('the last is heard', SEEN_MS, async () => heard?.includes(sent - 1) || `${heard?.at(-1)}`);

  const all = Array.from({ length: sent }, (_, number) => number);
  t.deepEqual(heard, all);
  t.deepEqual(heardBefore, all.slice(0, heardBefore?.length));
  t.deepEqual(heardAfter, all.slice(sent - heardAfter.length));
  t.true(heardAfter.length >= sent - first);

  // Whoever comes back hears of all that is published after its subscription, and is counted everywhere: there a little earlier.
  await cluster.revive(0);
  await waitUntil('the first client is back', READY_MS, async () => {
    const count = await publisher.publish('news', 'again');
    return (count === 3 && heardBefore?.some(Number.isNaN) === true) || String(count);
  });
});
