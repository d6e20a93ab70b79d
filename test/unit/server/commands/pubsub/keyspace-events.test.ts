/**
 * Tests keyspace notifications in a cluster. The events of individual commands are compared with Redis in
 * `test/commands/`.
 */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type { Server } from '../../../../../server/commands/server.js';
import { LiveServer } from '../live-server.js';

const DEADLINE_MS = 60_000;
const END = 'end';

interface EventFixture {
  readonly clients: readonly [Redis, Redis, Redis];
  readonly servers: readonly [Server, Server, Server];
  /**
   * Returns the sorted events that each node's subscriber has received since the last call. `ends` is the number of end
   * markers that the test published itself.
   */
  heard(ends?: number): Promise<string[][]>;
}

/** Starts three nodes, each with a client and a keyevent subscriber. */
async function startFixture(t: ExecutionContext): Promise<EventFixture> {
  const cluster = await LiveServer.startCluster(3);
  const open = (): Redis[] => cluster.map(({ port }) => new Redis({ port }));
  const [clients, subscribers] = [open() as [Redis, Redis, Redis], open()];
  t.teardown(async () => {
    for (const client of [...clients, ...subscribers]) client.disconnect();
    for (const live of cluster) await live.stop();
  });
  const received = subscribers.map((): string[] => []);
  for (const [at, subscriber] of subscribers.entries()) {
    subscriber.on('pmessage', (_, channel, message) => received[at]?.push(`${channel} ${message}`));
    await subscriber.psubscribe('__keyevent@*__:*', END);
  }
  return {
    clients,
    servers: cluster.map(({ server }) => server) as [Server, Server, Server],
    async heard(sent = 0) {
      // Each node delivers its messages in order, so its end marker arrives after all its events.
      for (const client of clients) await client.publish(END, '');
      const ends = (events: readonly string[]): number => events.filter((event) => event === `${END} `).length;
      await waitUntil(
        'the end markers arrive',
        DEADLINE_MS,
        async () => received.every((events) => ends(events) === sent + 3) || 'no',
      );
      return received.map((events) =>
        events
          .splice(0)
          .filter((event) => event !== `${END} `)
          .map((event) => event.replace(/^__keyevent@0__:/, ''))
          .sort(),
      );
    },
  };
}

test('each keyspace event is delivered once to the subscribers on every node', async (t) => {
  const { clients, servers, heard: received } = await startFixture(t);
  const [first, second, third] = clients;
  await first.config('SET', 'notify-keyspace-events', 'EA');
  const areEnabled = async (): Promise<true | string> => servers.every(({ events }) => events.isOn) || 'not yet';
  await waitUntil('events are enabled on all nodes', DEADLINE_MS, areEnabled);
  const expected: string[] = [];
  for (const [at, client] of clients.entries()) {
    for (let k = 0; k < 8; k++) {
      const key = `${at} ${k}`;
      await client.set(key, 'v', 'EX', 100);
      await client.rpush(`list ${key}`, 'a');
      await client.lpop(`list ${key}`);
      await client.rename(key, `new ${key}`);
      expected.push(`set ${key}`, `expire ${key}`, `rename_from ${key}`, `rename_to new ${key}`);
      expected.push(`rpush list ${key}`, `lpop list ${key}`, `del list ${key}`);
    }
  }
  // A large list, stored as element rows.
  await third.rpush('long', ...Array.from({ length: 2000 }, (_, at) => `${at}`));
  await first.lpop('long', 1000);
  await second.rpop('long', 1000);
  expected.push('rpush long', 'lpop long', 'rpop long', 'del long');
  // A client that is blocked on another node.
  const waiter = second.duplicate();
  t.teardown(() => waiter.disconnect());
  const waiting = waiter.blpop('queue', 0);
  await waitUntil(
    'the client is blocked',
    DEADLINE_MS,
    async () => /blocked_clients:1\b/.test(await second.info('clients')) || 'no',
  );
  await third.rpush('queue', 'a');
  t.deepEqual(await waiting, ['queue', 'a']);
  expected.push('rpush queue', 'lpop queue', 'del queue');
  // This script is rerun after its undeclared keys are locked.
  await first.eval("for i = 1, 9 do redis.call('set', 'of script ' .. i, 1) end", 0);
  for (let i = 1; i <= 9; i++) expected.push(`set of script ${i}`);
  await second.multi().set('in turn', 1).incr('in turn').exec();
  expected.push('set in turn', 'incrby in turn');

  const all = expected.sort();
  t.deepEqual(await received(), [all, all, all]);
});

test('an aborted transaction emits no events', async (t) => {
  const { clients, heard: received } = await startFixture(t);
  const [first, second] = clients;
  for (const client of clients) await client.config('SET', 'notify-keyspace-events', 'E$');
  await first.watch('k');
  await second.set('k', 'v');
  t.is(await first.multi().set('other', 1).exec(), null);
  const all = ['set k'];
  t.deepEqual(await received(), [all, all, all]);
});

test('field expiry commands emit the same events as Redis 7.4', async (t) => {
  const { clients, heard: received } = await startFixture(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  await client.hset('h', 'a', '1', 'b', '2');
  t.deepEqual((await received())[0], ['hset h']);
  await client.call('HEXPIRE', 'h', '100', 'FIELDS', '1', 'a');
  t.deepEqual((await received())[0], ['hexpire h']);
  await client.call('HPERSIST', 'h', 'FIELDS', '1', 'a');
  t.deepEqual((await received())[0], ['hpersist h']);
  await client.call('HEXPIRE', 'h', '0', 'FIELDS', '1', 'a');
  t.deepEqual((await received())[0], ['hdel h']);
  await client.call('HPEXPIREAT', 'h', '1', 'FIELDS', '1', 'b');
  t.deepEqual((await received())[0], ['del h', 'hdel h']);
});

/** Each command with its expected events in alphabetical order. */
const NEWER_COMMANDS: readonly (readonly [line: string, ...events: string[]])[] = [
  ['HSETEX h FIELDS 2 a 1 b 2', 'hset h'],
  ['HSETEX h EX 100 FIELDS 1 a 1', 'hexpire h', 'hset h'],
  ['HSETEX h FNX FIELDS 1 a 1'],
  ['HSETEX h PXAT 1 FIELDS 1 a 1', 'hdel h', 'hset h'],
  ['HGETEX h FIELDS 1 b'],
  ['HGETEX h EX 100 FIELDS 1 b', 'hexpire h'],
  ['HGETEX h PERSIST FIELDS 1 b', 'hpersist h'],
  ['HGETEX h PERSIST FIELDS 1 b'],
  ['HGETDEL h FIELDS 1 a'],
  ['HGETDEL h FIELDS 1 b', 'del h', 'hdel h'],
  ['MSETEX 2 s a t b', 'set s', 'set t'],
  ['MSETEX 2 s a t b NX'],
  ['MSETEX 1 s a EX 100', 'expire s', 'set s'],
  ['SET s b IFEQ b'],
  ['SET s b IFEQ a EX 100', 'expire s', 'set s'],
  ['DELEX s IFEQ a'],
  ['DELEX s IFEQ b', 'del s'],
  ['DELIFEQ t a'],
  ['DELIFEQ t b', 'del t'],
  ['INCREX n', 'incrby n'],
  ['INCREX n UBOUND 0'],
  ['INCREX n BYFLOAT 0.5 EX 100', 'expire n', 'incrbyfloat n'],
];

test('Redis 8 and Valkey 9 commands emit the same events as on those servers', async (t) => {
  const { clients, heard: received } = await startFixture(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  for (const [line, ...events] of NEWER_COMMANDS) {
    const [name = '', ...words] = line.split(' ');
    await client.call(name, ...words);
    t.deepEqual((await received())[0], events, line);
  }
});

test('newer stream commands emit the same events as Redis 8.8', async (t) => {
  const { clients, heard: received } = await startFixture(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  const eventsOf = async (line: string): Promise<string[]> => {
    const [name = '', ...args] = line.split(' ');
    await client.call(name, ...args);
    return (await received())[0] ?? [];
  };
  t.deepEqual(await eventsOf('XADD s 1 f v'), ['xadd s']);
  t.deepEqual(await eventsOf('XADD s 2 f v'), ['xadd s']);
  await eventsOf('XGROUP CREATE s g 0');
  await eventsOf('XREADGROUP GROUP g c STREAMS s >');
  t.deepEqual(await eventsOf('XADD s IDMP p a * f v'), ['xadd s']);
  t.deepEqual(await eventsOf('XADD s IDMP p a * f v'), []);
  for (const line of ['XCFGSET s IDMP-MAXSIZE 5', 'XNACK s g FAIL IDS 1 1', 'XIDMPRECORD s p b 1-0']) {
    t.deepEqual(await eventsOf(line), [], line);
  }
  t.deepEqual(await eventsOf('XDELEX s ACKED IDS 1 1'), []);
  t.deepEqual(await eventsOf('XGROUP CREATE s h 0'), ['xgroup-create s']);
  t.deepEqual(await eventsOf('XACKDEL s g ACKED IDS 1 1'), []);
  t.deepEqual(await eventsOf('XACKDEL s g DELREF IDS 1 2'), ['xdel s']);
  t.deepEqual(await eventsOf('XDELEX s IDS 1 1'), ['xdel s']);
  t.deepEqual(await eventsOf('XTRIM s MAXLEN 0 DELREF'), ['xtrim s']);
});

test('writes wait while their events are under pub/sub backpressure', async (t) => {
  const { clients, servers, heard: received } = await startFixture(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  const { pubSub } = servers[0].node;
  let isFull = true;
  Object.defineProperty(pubSub, 'isFull', { get: () => isFull });
  const done: string[] = [];
  const writes = [
    client.set('k', 'v').then(() => done.push('set')),
    client
      .multi()
      .rpush('l', 'a')
      .exec()
      .then(() => done.push('exec')),
  ];
  // Wait until the server has read the requests.
  await waitUntil('the first write waits', DEADLINE_MS, async () => servers[0].clients.totals.outstanding > 0 || 'no');
  t.is(await clients[1].exists('k', 'l'), 0);
  t.deepEqual(done, []);
  isFull = false;
  // The acknowledgement of this message signals free capacity, which resumes the writes.
  pubSub.publish('channel', END, Buffer.alloc(0));
  await Promise.all(writes);
  t.deepEqual(done, ['set', 'exec']);
  t.is(await clients[1].exists('k', 'l'), 2);
  t.deepEqual(await received(1), [
    ['rpush l', 'set k'],
    ['rpush l', 'set k'],
    ['rpush l', 'set k'],
  ]);
});

test('all nodes emit exactly the event classes that are enabled on any node', async (t) => {
  const { clients, servers, heard: received } = await startFixture(t);
  const [first, second] = clients;
  const areOn = (isOn: boolean) => async (): Promise<true | string> =>
    servers.every(({ events }) => events.isOn === isOn) || 'not yet';
  await first.config('SET', 'notify-keyspace-events', 'E$m');
  await waitUntil('events are enabled on all nodes', DEADLINE_MS, areOn(true));
  await first.set('k', 'v', 'EX', 100);
  await first.get('none');
  await first.sadd('s', 'a');
  await second.set('k2', 'v');
  const all = ['keymiss none', 'set k', 'set k2'];
  t.deepEqual(await received(), [all, all, all]);
  t.deepEqual(await second.call('PUBSUB', 'SHARDCHANNELS'), [], 'internal channels are not listed');
  await first.config('SET', 'notify-keyspace-events', '');
  await waitUntil('events are disabled on all nodes', DEADLINE_MS, areOn(false));
  await first.set('k', 'v');
  await second.set('k2', 'v');
  t.deepEqual(await received(), [[], [], []]);
});

test('each evicted key emits one event', async (t) => {
  const live = await LiveServer.start({
    maxmemory: 8 * 1024 * 1024,
    maxmemoryPolicy: 'allkeys-lru',
    notifyKeyspaceEvents: 'eE',
  });
  const [client, subscriber] = [new Redis({ port: live.port }), new Redis({ port: live.port })];
  t.teardown(async () => {
    client.disconnect();
    subscriber.disconnect();
    await live.stop();
  });
  const received: string[] = [];
  subscriber.on('message', (_, key) => received.push(key));
  await subscriber.subscribe('__keyevent@0__:evicted');
  const { evictor } = live.server.node;
  for (let i = 0; evictor.evicted < 20; i++) await client.set(`k${i}`, 'v'.repeat(50_000));
  await waitUntil(
    'all eviction events arrive',
    DEADLINE_MS,
    async () => received.length === evictor.evicted || `${received.length}`,
  );
  t.is(new Set(received).size, received.length);
  t.is(await client.exists(...received), 0);
});
