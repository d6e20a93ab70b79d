/** Publishers and subscribers at different nodes of one cluster. */
import test from 'ava';
import { Redis } from 'ioredis';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const SEEN_MS = 60_000;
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

/** All messages that a client gets, as `channel message`. */
function heardBy(client: Redis): string[] {
  const heard: string[] = [];
  client.on('message', (channel, message) => heard.push(`${channel} ${message}`));
  client.on('pmessage', (pattern, channel, message) => heard.push(`${pattern} ${channel} ${message}`));
  client.on('smessage', (channel, message) => heard.push(`shard ${channel} ${message}`));
  return heard;
}

const hears = (heard: readonly string[], count: number): Promise<unknown> =>
  waitUntil(`${count} messages are heard`, SEEN_MS, async () => heard.length >= count || `${heard.length}`);

test('each message reaches every subscriber of the cluster once, in the order of its publisher', async (t) => {
  const subscribers = [0, 1, 2].map(connect);
  const heard = subscribers.map(heardBy);
  await Promise.all(subscribers.map((client) => client.subscribe('order')));
  const publisher = connect(0);
  const numbers = Array.from({ length: MESSAGES }, (_, index) => String(index));
  const counts = await Promise.all(numbers.map((number) => publisher.publish('order', number)));
  t.deepEqual([...new Set(counts)], [subscribers.length]);
  for (const messages of heard) await hears(messages, MESSAGES);
  const expected = numbers.map((number) => `order ${number}`);
  t.deepEqual(heard, [expected, expected, expected]);
});

test('who has subscribed at one node gets the next message of any other', async (t) => {
  for (let round = 0; round < 20; round++) {
    const subscriber = connect(round % 3);
    await subscriber.subscribe(`next ${round}`);
    t.is(await connect((round + 1) % 3).publish(`next ${round}`, 'x'), 1);
  }
});

test('patterns and shard channels reach over nodes too, and a client is told once for each subscription', async (t) => {
  const subscriber = connect(1);
  const heard = heardBy(subscriber);
  await subscriber.psubscribe('kind?*', 'kinds');
  await subscriber.subscribe('kinds');
  await subscriber.ssubscribe('kinds');
  const publisher = connect(2);
  t.is(await publisher.publish('kinds', 'a'), 3);
  t.is(await publisher.spublish('kinds', 'b'), 1);
  t.is(await publisher.publish('kind', 'c'), 0);
  await hears(heard, 4);
  t.deepEqual(heard, ['kinds a', 'kind?* kinds a', 'kinds kinds a', 'shard kinds b']);
});

test('a message goes only to nodes that have somebody for it', async (t) => {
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
  await waitUntil('it is sent', SEEN_MS, async () => sent.length > 0 || 'nothing');
  await publisher.ping();
  t.deepEqual(sent, [nodeAt(1).server.node.membership.self.id]);
});

test('PUBSUB tells of the whole cluster, and soon forgets who has gone', async (t) => {
  const [one, other] = [connect(0), connect(1)];
  await one.subscribe('told a', 'told b');
  await other.subscribe('told a');
  await other.psubscribe('told *');
  await other.ssubscribe('told s');
  const asker = connect(2);
  t.deepEqual((await asker.pubsub('CHANNELS', 'told *')).sort(), ['told a', 'told b']);
  t.deepEqual(await asker.pubsub('NUMSUB', 'told a', 'told b', 'told c'), ['told a', 2, 'told b', 1, 'told c', 0]);
  t.deepEqual(await asker.pubsub('SHARDNUMSUB', 'told s'), ['told s', 1]);
  t.true(Number(await asker.pubsub('NUMPAT')) >= 1);
  other.disconnect();
  await waitUntil('it is forgotten', SEEN_MS, async () => {
    const [, count] = await asker.pubsub('NUMSUB', 'told a');
    return count === 1 || String(count);
  });
  t.deepEqual(await asker.pubsub('SHARDCHANNELS', 'told *'), []);
});

test('a transaction and a script publish once, when others can see what they wrote', async (t) => {
  const subscriber = connect(1);
  const heard = heardBy(subscriber);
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
  // The script runs twice, because it has not named one of its keys.
  await publisher.eval(script, 1, 'in-script', 'in-multi');
  await publisher.eval("redis.call('SET', 'k', 'v') redis.call('PUBLISH', 'done', 'k')", 0);
  await hears(heard, 3);
  await waitUntil('all are read', SEEN_MS, async () => seen.length >= 3 || `${seen.length}`);
  t.deepEqual(heard, ['done in-multi', 'done in-script', 'done k']);
  t.deepEqual(seen, ['new', 'new', 'v']);
});

test('a message comes behind what its publisher has written before', async (t) => {
  const subscriber = connect(1);
  await subscriber.subscribe('written');
  const reader = connect(2);
  const seen: (string | null)[] = [];
  subscriber.on('message', async (_, key) => seen.push(await reader.get(key)));
  const publisher = connect(0);
  const keys = Array.from({ length: 50 }, (_, index) => `written ${index}`);
  await Promise.all(keys.flatMap((key) => [publisher.set(key, 'new'), publisher.publish('written', key)]));
  await waitUntil('all are read', SEEN_MS, async () => seen.length >= keys.length || `${seen.length}`);
  t.deepEqual([...new Set(seen)], ['new']);
});
