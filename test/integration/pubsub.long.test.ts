/** Tests pub/sub when a subscriber's node dies. */

import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS } from './processes.js';
import { cluster } from './shared-cluster.js';

const TIMEOUT_MS = 120_000;
const BEFORE = 200;
const AFTER = 200;

test('when a node is killed, its subscribers can resubscribe elsewhere and other subscribers miss no message', async (t) => {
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
  const collectMessages = (client: Redis): number[] => {
    const received: number[] = [];
    client.on('message', (_, message) => received.push(Number(message)));
    return received;
  };

  const [steady, lost, publisher] = [connect(1), connect(0), connect(2)];
  const [received, receivedBefore] = [steady, lost].map(collectMessages);
  await Promise.all([steady.subscribe('news'), lost.subscribe('news')]);
  let sent = 0;
  const publish = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await publisher.publish('news', String(sent++));
  };
  await publish(BEFORE);
  await waitUntil(
    'the first batch is received',
    TIMEOUT_MS,
    async () => receivedBefore?.length === BEFORE || `${receivedBefore?.length}`,
  );

  const publishing = publish(AFTER);
  cluster.node(0).signal('SIGKILL');
  const replacement = connect(1);
  const receivedAfter = collectMessages(replacement);
  await replacement.subscribe('news');
  await publishing;
  const first = sent;
  await publish(AFTER);
  await waitUntil(
    'the new subscriber receives the last message',
    TIMEOUT_MS,
    async () => receivedAfter.includes(sent - 1) || `${receivedAfter.at(-1)}`,
  );
  await waitUntil(
    'the unaffected subscriber receives the last message',
    TIMEOUT_MS,
    async () => received?.includes(sent - 1) || `${received?.at(-1)}`,
  );

  const all = Array.from({ length: sent }, (_, number) => number);
  t.deepEqual(received, all);
  t.deepEqual(receivedBefore, all.slice(0, receivedBefore?.length));
  t.deepEqual(receivedAfter, all.slice(sent - receivedAfter.length));
  t.true(receivedAfter.length >= sent - first);

  // The reconnected client must receive messages again and be counted by PUBLISH on other nodes. It may be counted
  // slightly before it receives anything.
  await cluster.revive(0);
  await waitUntil('the original subscriber has reconnected', READY_MS, async () => {
    const count = await publisher.publish('news', 'again');
    return (count === 3 && receivedBefore?.some(Number.isNaN) === true) || String(count);
  });
});
