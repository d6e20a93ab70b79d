/** Publishers and subscribers at different nodes of one cluster. */
import { createConnection } from 'node:net';
import test from 'ava';
import { Redis } from 'ioredis';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const DEADLINE_MS = 60_000;
const MESSAGES = 500;

const cluster = await LiveServer.startCluster(3);
const clients: Redis[] = [];

test.after.always(async () => {
  for (const client of clients) client.disconnect();
  for (const live of cluster) await live.stop();
});

function connect(index: number): Redis {
  const client = new Redis({ port: nodeAt(index).port, retryStrategy: () => null });
  client.on('error', () => undefined);
  clients.push(client);
  return client;
}

function nodeAt(index: number): LiveServer {
  const live = cluster[index];
  if (live === undefined) throw new Error(`there is no node ${index}`);
  return live;
}

/** Collects the messages that the client receives, formatted as `channel message`. */
function collectMessages(client: Redis): string[] {
  const received: string[] = [];
  client.on('message', (channel, message) => received.push(`${channel} ${message}`));
  client.on('pmessage', (pattern, channel, message) => received.push(`${pattern} ${channel} ${message}`));
  client.on('smessage', (channel, message) => received.push(`shard ${channel} ${message}`));
  return received;
}

const waitForMessages = (received: readonly string[], count: number): Promise<unknown> =>
  waitUntil(`${count} messages arrive`, DEADLINE_MS, async () => received.length >= count || `${received.length}`);

test('each message reaches every subscriber of the cluster once, in the order of its publisher', async (t) => {
  const subscribers = [0, 1, 2].map(connect);
  const received = subscribers.map(collectMessages);
  await Promise.all(subscribers.map((client) => client.subscribe('order')));
  const publisher = connect(0);
  const numbers = Array.from({ length: MESSAGES }, (_, index) => String(index));
  const counts = await Promise.all(numbers.map((number) => publisher.publish('order', number)));
  t.deepEqual([...new Set(counts)], [subscribers.length]);
  for (const messages of received) await waitForMessages(messages, MESSAGES);
  const expected = numbers.map((number) => `order ${number}`);
  t.deepEqual(received, [expected, expected, expected]);
});

test('a confirmed subscription applies to the very next PUBLISH on any node', async (t) => {
  for (let round = 0; round < 20; round++) {
    const subscriber = connect(round % 3);
    await subscriber.subscribe(`next ${round}`);
    t.is(await connect((round + 1) % 3).publish(`next ${round}`, 'x'), 1);
  }
});

test('no node counts a subscription that a transaction has ended', async (t) => {
  const socket = createConnection(nodeAt(0).port);
  t.teardown(() => socket.destroy());
  let received = '';
  socket.on('data', (bytes) => {
    received += bytes;
  });
  socket.write('MULTI\r\nSUBSCRIBE brief\r\nUNSUBSCRIBE brief\r\nECHO end\r\nEXEC\r\n');
  await waitUntil('EXEC replies', DEADLINE_MS, async () => received.endsWith('end\r\n') || received);
  t.is(await connect(1).publish('brief', 'x'), 0);
});

test('patterns and shard channels work across nodes, with one delivery per subscription', async (t) => {
  const subscriber = connect(1);
  const received = collectMessages(subscriber);
  await subscriber.psubscribe('kind?*', 'kinds');
  await subscriber.subscribe('kinds');
  await subscriber.ssubscribe('kinds');
  const publisher = connect(2);
  t.is(await publisher.publish('kinds', 'a'), 3);
  t.is(await publisher.spublish('kinds', 'b'), 1);
  t.is(await publisher.publish('kind', 'c'), 0);
  await waitForMessages(received, 4);
  t.deepEqual(received, ['kinds a', 'kind?* kinds a', 'kinds kinds a', 'shard kinds b']);
});

test('a message is sent only to nodes with a matching subscriber', async (t) => {
  await connect(1).subscribe('some');
  const publisher = connect(0);
  const sent: string[] = [];
  for (const peer of nodeAt(0).server.node.peers.values()) {
    const query = peer.query.bind(peer);
    peer.query = (handler, body) => {
      if (body[0] === QUERY_KIND.messages && body.includes('for some')) sent.push(peer.id);
      query(handler, body);
    };
  }
  await publisher.publish('some', 'for some');
  await publisher.publish('nobody', 'for some');
  await waitUntil('the message is sent', DEADLINE_MS, async () => sent.length > 0 || 'nothing');
  await publisher.ping();
  t.deepEqual(sent, [nodeAt(1).server.node.membership.self.id]);
});

test('PUBSUB reports on the whole cluster and drops disconnected subscribers', async (t) => {
  const [one, other] = [connect(0), connect(1)];
  await one.subscribe('told a', 'told b');
  await other.subscribe('told a');
  await other.psubscribe('told *');
  await other.ssubscribe('told s');
  const observer = connect(2);
  t.deepEqual((await observer.pubsub('CHANNELS', 'told *')).sort(), ['told a', 'told b']);
  t.deepEqual(await observer.pubsub('NUMSUB', 'told a', 'told b', 'told c'), ['told a', 2, 'told b', 1, 'told c', 0]);
  t.deepEqual(await observer.pubsub('SHARDNUMSUB', 'told s'), ['told s', 1]);
  t.true(Number(await observer.pubsub('NUMPAT')) >= 1);
  other.disconnect();
  await waitUntil('the subscriber is removed', DEADLINE_MS, async () => {
    const [, count] = await observer.pubsub('NUMSUB', 'told a');
    return count === 1 || String(count);
  });
  t.deepEqual(await observer.pubsub('SHARDCHANNELS', 'told *'), []);
});

test('transactions and scripts publish once, after their writes are visible', async (t) => {
  const subscriber = connect(1);
  const received = collectMessages(subscriber);
  await subscriber.subscribe('done');
  const publisher = connect(0);
  const seen: (string | null)[] = [];
  const reader = connect(2);
  subscriber.on('message', async (_, key) => seen.push(await reader.get(key)));
  const replies = await publisher.multi().publish('done', 'in-multi').set('in-multi', 'new').exec();
  t.deepEqual(replies, [
    [null, 1],
    [null, 'OK'],
  ]);
  const script = "redis.call('PUBLISH', 'done', KEYS[1]) return redis.call('SET', KEYS[1], redis.call('GET', ARGV[1]))";
  // The script runs twice, because one of its keys is undeclared.
  await publisher.eval(script, 1, 'in-script', 'in-multi');
  await publisher.eval("redis.call('SET', 'k', 'v') redis.call('PUBLISH', 'done', 'k')", 0);
  await waitForMessages(received, 3);
  await waitUntil('all keys are read', DEADLINE_MS, async () => seen.length >= 3 || `${seen.length}`);
  t.deepEqual(received, ['done in-multi', 'done in-script', 'done k']);
  t.deepEqual(seen, ['new', 'new', 'v']);
});

test("a message is delivered only after its publisher's earlier writes are visible", async (t) => {
  const subscriber = connect(1);
  await subscriber.subscribe('written');
  const reader = connect(2);
  const seen: (string | null)[] = [];
  subscriber.on('message', async (_, key) => seen.push(await reader.get(key)));
  const publisher = connect(0);
  const keys = Array.from({ length: 50 }, (_, index) => `written ${index}`);
  await Promise.all(keys.flatMap((key) => [publisher.set(key, 'new'), publisher.publish('written', key)]));
  await waitUntil('all keys are read', DEADLINE_MS, async () => seen.length >= keys.length || `${seen.length}`);
  t.deepEqual([...new Set(seen)], ['new']);
});
