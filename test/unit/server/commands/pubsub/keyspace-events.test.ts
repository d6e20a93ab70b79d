/** Messages about what commands do to keys, in a cluster. What each command causes is compared with Redis in `test/commands/`. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type { Server } from '../../../../../server/commands/server.js';
import { LiveServer } from '../live-server.js';

const SEEN_MS = 60_000;
const END = 'end';

interface Hearing {
  readonly clients: readonly [Redis, Redis, Redis];
  readonly servers: readonly [Server, Server, Server];
  /** What each subscriber has heard until now, in a certain order. There is one at each node. `ends`: messages that the test has sent. */
  heard(ends?: number): Promise<string[][]>;
}

/** Three nodes, each with a client and a subscriber to the events of keys. */
async function hearing(t: ExecutionContext): Promise<Hearing> {
  const cluster = await LiveServer.startCluster(3);
  const open = (): Redis[] => cluster.map(({ port }) => new Redis({ port }));
  const [clients, subscribers] = [open() as [Redis, Redis, Redis], open()];
  t.teardown(async () => {
    for (const client of [...clients, ...subscribers]) client.disconnect();
    for (const live of cluster) await live.stop();
  });
  const heard = subscribers.map((): string[] => []);
  for (const [at, subscriber] of subscribers.entries()) {
    subscriber.on('pmessage', (_, channel, message) => heard[at]?.push(`${channel} ${message}`));
    await subscriber.psubscribe('__keyevent@*__:*', END);
  }
  return {
    clients,
    servers: cluster.map(({ server }) => server) as [Server, Server, Server],
    async heard(sent = 0) {
      // Messages of one node come in their order.
      for (const client of clients) await client.publish(END, '');
      const ends = (events: readonly string[]): number => events.filter((event) => event === `${END} `).length;
      await waitUntil(
        'the ends are heard',
        SEEN_MS,
        async () => heard.every((events) => ends(events) === sent + 3) || 'no',
      );
      return heard.map((events) =>
        events
          .splice(0)
          .filter((event) => event !== `${END} `)
          .map((event) => event.replace(/^__keyevent@0__:/, ''))
          .sort(),
      );
    },
  };
}

test('each event is told of once, to subscribers at any node', async (t) => {
  const { clients, servers, heard } = await hearing(t);
  const [first, second, third] = clients;
  await first.config('SET', 'notify-keyspace-events', 'EA');
  const areTold = async (): Promise<true | string> => servers.every(({ events }) => events.isOn) || 'not yet';
  await waitUntil('the other nodes follow', SEEN_MS, areTold);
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
  // Its elements have rows of their own.
  await third.rpush('long', ...Array.from({ length: 2000 }, (_, at) => `${at}`));
  await first.lpop('long', 1000);
  await second.rpop('long', 1000);
  expected.push('rpush long', 'lpop long', 'rpop long', 'del long');
  // One that waits at another node.
  const waiter = second.duplicate();
  t.teardown(() => waiter.disconnect());
  const waiting = waiter.blpop('queue', 0);
  await waitUntil('it waits', SEEN_MS, async () => /blocked_clients:1\b/.test(await second.info('clients')) || 'no');
  await third.rpush('queue', 'a');
  t.deepEqual(await waiting, ['queue', 'a']);
  expected.push('rpush queue', 'lpop queue', 'del queue');
  // It runs again once it has the keys that it does not name.
  await first.eval("for i = 1, 9 do redis.call('set', 'of script ' .. i, 1) end", 0);
  for (let i = 1; i <= 9; i++) expected.push(`set of script ${i}`);
  await second.multi().set('in turn', 1).incr('in turn').exec();
  expected.push('set in turn', 'incrby in turn');

  const all = expected.sort();
  t.deepEqual(await heard(), [all, all, all]);
});

test('a transaction that does not take place has no events', async (t) => {
  const { clients, heard } = await hearing(t);
  const [first, second] = clients;
  for (const client of clients) await client.config('SET', 'notify-keyspace-events', 'E$');
  await first.watch('k');
  await second.set('k', 'v');
  t.is(await first.multi().set('other', 1).exec(), null);
  const all = ['set k'];
  t.deepEqual(await heard(), [all, all, all]);
});

test('fields that expire have the events of Redis 7.4', async (t) => {
  const { clients, heard } = await hearing(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  await client.hset('h', 'a', '1', 'b', '2');
  t.deepEqual((await heard())[0], ['hset h']);
  await client.call('HEXPIRE', 'h', '100', 'FIELDS', '1', 'a');
  t.deepEqual((await heard())[0], ['hexpire h']);
  await client.call('HPERSIST', 'h', 'FIELDS', '1', 'a');
  t.deepEqual((await heard())[0], ['hpersist h']);
  await client.call('HEXPIRE', 'h', '0', 'FIELDS', '1', 'a');
  t.deepEqual((await heard())[0], ['hdel h']);
  await client.call('HPEXPIREAT', 'h', '1', 'FIELDS', '1', 'b');
  t.deepEqual((await heard())[0], ['del h', 'hdel h']);
});

/** Commands, and their events in the order of the alphabet. */
const LATER: readonly (readonly [line: string, ...events: string[]])[] = [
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

test('commands of Redis 8 and Valkey 9 have the events that they have there', async (t) => {
  const { clients, heard } = await hearing(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  for (const [line, ...events] of LATER) {
    const [name = '', ...words] = line.split(' ');
    await client.call(name, ...words);
    t.deepEqual((await heard())[0], events, line);
  }
});

test('newer commands on streams have the events of Redis 8.8', async (t) => {
  const { clients, heard } = await hearing(t);
  const [client] = clients;
  await client.config('SET', 'notify-keyspace-events', 'EA');
  const said = async (line: string): Promise<string[]> => {
    const [name = '', ...args] = line.split(' ');
    await client.call(name, ...args);
    return (await heard())[0] ?? [];
  };
  t.deepEqual(await said('XADD s 1 f v'), ['xadd s']);
  t.deepEqual(await said('XADD s 2 f v'), ['xadd s']);
  await said('XGROUP CREATE s g 0');
  await said('XREADGROUP GROUP g c STREAMS s >');
  t.deepEqual(await said('XADD s IDMP p a * f v'), ['xadd s']);
  t.deepEqual(await said('XADD s IDMP p a * f v'), []);
  for (const line of ['XCFGSET s IDMP-MAXSIZE 5', 'XNACK s g FAIL IDS 1 1', 'XIDMPRECORD s p b 1-0']) {
    t.deepEqual(await said(line), [], line);
  }
  t.deepEqual(await said('XDELEX s ACKED IDS 1 1'), []);
  t.deepEqual(await said('XGROUP CREATE s h 0'), ['xgroup-create s']);
  t.deepEqual(await said('XACKDEL s g ACKED IDS 1 1'), []);
  t.deepEqual(await said('XACKDEL s g DELREF IDS 1 2'), ['xdel s']);
  t.deepEqual(await said('XDELEX s IDS 1 1'), ['xdel s']);
  t.deepEqual(await said('XTRIM s MAXLEN 0 DELREF'), ['xtrim s']);
});

test('writes wait while a node does not keep up with their events', async (t) => {
  const { clients, servers, heard } = await hearing(t);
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
  // It has read these requests.
  await waitUntil('the first write waits', SEEN_MS, async () => servers[0].clients.totals.outstanding > 0 || 'no');
  t.is(await clients[1].exists('k', 'l'), 0);
  t.deepEqual(done, []);
  isFull = false;
  // The answer to this message says that there is room.
  pubSub.publish('channel', END, Buffer.alloc(0));
  await Promise.all(writes);
  t.deepEqual(done, ['set', 'exec']);
  t.is(await clients[1].exists('k', 'l'), 2);
  t.deepEqual(await heard(1), [
    ['rpush l', 'set k'],
    ['rpush l', 'set k'],
    ['rpush l', 'set k'],
  ]);
});

test('all nodes tell the classes that any of them was asked for, and no others', async (t) => {
  const { clients, servers, heard } = await hearing(t);
  const [first, second] = clients;
  const areOn = (isOn: boolean) => async (): Promise<true | string> =>
    servers.every(({ events }) => events.isOn === isOn) || 'not yet';
  await first.config('SET', 'notify-keyspace-events', 'E$m');
  await waitUntil('the other nodes follow', SEEN_MS, areOn(true));
  await first.set('k', 'v', 'EX', 100);
  await first.get('none');
  await first.sadd('s', 'a');
  await second.set('k2', 'v');
  const all = ['keymiss none', 'set k', 'set k2'];
  t.deepEqual(await heard(), [all, all, all]);
  t.deepEqual(await second.call('PUBSUB', 'SHARDCHANNELS'), [], 'what nodes tell each other is no channel');
  await first.config('SET', 'notify-keyspace-events', '');
  await waitUntil('the other nodes follow', SEEN_MS, areOn(false));
  await first.set('k', 'v');
  await second.set('k2', 'v');
  t.deepEqual(await heard(), [[], [], []]);
});

test('evicted keys are told of, each once', async (t) => {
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
  const heard: string[] = [];
  subscriber.on('message', (_, key) => heard.push(key));
  await subscriber.subscribe('__keyevent@0__:evicted');
  const { evictor } = live.server.node;
  for (let i = 0; evictor.evicted < 20; i++) await client.set(`k${i}`, 'v'.repeat(50_000));
  await waitUntil('all are told of', SEEN_MS, async () => heard.length === evictor.evicted || `${heard.length}`);
  t.is(new Set(heard).size, heard.length);
  t.is(await client.exists(...heard), 0);
});
