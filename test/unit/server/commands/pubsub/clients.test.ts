/** Tests subscriber connections: output limits, message delivery and ACL changes. */
import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, LiveServer, type RawClient } from '../live-server.js';

const MB = 1024 * 1024;
const DEADLINE_MS = 60_000;

/** Encodes a RESP3 push message. */
const pushed = (...words: string[]): string => `>${words.length}\r\n${words.map(bulk).join('')}`;

async function subscribe(live: LiveServer, channel: string): Promise<RawClient> {
  const client = await live.connect();
  await client.ask('HELLO 3');
  await client.ask(`SUBSCRIBE ${channel}`);
  return client;
}

test('a subscriber that does not read is closed at the hard limit, and others get every message', async (t) => {
  const live = await LiveServer.start({
    clientOutputBufferLimit: { normal: 64 * MB, pubsub: { hardBytes: 2 * MB, softBytes: 0, softS: 0 } },
  });
  t.teardown(() => live.stop());
  const [stalled, reader] = [await subscribe(live, 'c'), await subscribe(live, 'c')];
  const publisher = await live.connect();
  stalled.socket.pause();
  const text = 'x'.repeat(50_000);
  let sent = 0;
  while (live.server.clients.totals.outputBufferCloses === 0) {
    await publisher.ask(`PUBLISH c ${text}`);
    sent++;
  }
  t.is(live.server.clients.count, 2);
  t.is(await publisher.ask('PUBLISH c last'), ':1\r\n');
  const received = await reader.ask('PING');
  t.is(
    received,
    [...Array<string>(sent).fill(pushed('message', 'c', text)), pushed('message', 'c', 'last'), '+PONG\r\n'].join(''),
  );
});

test('a subscriber that stays above the soft limit is closed', async (t) => {
  const live = await LiveServer.start({
    clientOutputBufferLimit: { normal: 64 * MB, pubsub: { hardBytes: 0, softBytes: MB, softS: 1 } },
  });
  t.teardown(() => live.stop());
  const stalled = await subscribe(live, 'c');
  const publisher = await live.connect();
  stalled.socket.pause();
  const text = 'x'.repeat(60_000);
  const [connection] = live.server.clients;
  while ((connection?.queuedBytes ?? 0) <= MB) await publisher.ask(`PUBLISH c ${text}`);
  t.is(live.server.clients.count, 2);
  await waitUntil('the subscriber is closed', DEADLINE_MS, async () => live.server.clients.count === 1 || 'not yet');
  t.is(live.server.clients.totals.outputBufferCloses, 1);
});

test('messages are delivered while the connection is blocked in a command', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const waiting = await subscribe(live, 'c');
  const others = await live.connect();
  const response = waiting.ask('BLPOP queue 0');
  await waitUntil(
    'the client is blocked',
    DEADLINE_MS,
    async () => (await others.ask('INFO clients')).includes('blocked_clients:1') || 'no',
  );
  const arrived = new Promise<string>((resolve) => waiting.socket.once('data', (data) => resolve(String(data))));
  await others.ask('PUBLISH c hello');
  t.is(await arrived, pushed('message', 'c', 'hello'));
  await others.ask('RPUSH queue element');
  t.is(await response, `${pushed('message', 'c', 'hello')}*2\r\n${bulk('queue')}${bulk('element')}`);
});

test('a message never interrupts a reply', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const reader = await subscribe(live, 'c');
  const publisher = await live.connect();
  const keys = Array.from({ length: 2000 }, (_, index) => `k${index}`);
  await publisher.ask(`MSET ${keys.map((key) => `${key} v`).join(' ')}`);
  const reply = `*${keys.length}\r\n${bulk('v').repeat(keys.length)}`;
  const message = pushed('message', 'c', 'm');
  for (let round = 0; round < 20; round++) {
    const [response] = await Promise.all([reader.ask(`MGET ${keys.join(' ')}`), publisher.ask('PUBLISH c m')]);
    t.is(response.replace(message, ''), reply);
  }
});

test('CLIENT LIST and INFO report subscriptions', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const subscriber = await subscribe(live, 'a b');
  await subscriber.ask('PSUBSCRIBE p*');
  const other = await live.connect();
  t.regex(await other.ask('CLIENT LIST TYPE pubsub'), / flags=P db=0 sub=2 psub=1 ssub=0 /);
  t.notRegex(await other.ask('CLIENT LIST TYPE normal'), / flags=P /);
  t.regex(await other.ask('INFO stats'), /pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:0\r\n/);
  t.is(await other.ask('CLIENT KILL TYPE pubsub'), ':1\r\n');
  await subscriber.ended();
  t.is(await other.ask('PUBSUB NUMSUB a'), `*2\r\n${bulk('a')}:0\r\n`);
  t.is(await other.ask('PUBSUB NUMPAT'), ':0\r\n');
});

test('a subscriber that loses access to its channel is closed, as in Redis', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const admin = await live.connect();
  await admin.ask('ACL SETUSER u on nopass +@all ~* &a* &b');
  const clients = await Promise.all([live.connect(), live.connect()]);
  for (const client of clients) await client.ask('HELLO 3 AUTH u x');
  await clients[0]?.ask('SUBSCRIBE a1');
  await clients[1]?.ask('SUBSCRIBE b');
  await admin.ask('ACL SETUSER u resetchannels &a*');
  await clients[1]?.ended();
  t.is(await admin.ask('PUBLISH a1 x'), ':1\r\n');
});
