import test from 'ava';
import { ARGUMENTS_MAX } from '../../../../server/protocol/resp/limits.js';
import { requestOf } from '../../../commands/request.js';
import { LiveServer, type RawClient } from './live-server.js';

const MANY = 20_000;

/** `words`, and behind them the words that `word` gives. */
function longRequest(words: readonly string[], word: (at: number) => string, count = MANY): Buffer {
  const more = Array.from({ length: count }, (_, at) => Buffer.from(word(at)));
  return requestOf([...words.map((text) => Buffer.from(text)), ...more]);
}

/** Notes in `order` when the first byte of a reply arrives. */
function noteFirst(client: RawClient, name: string, order: string[]): Promise<void> {
  return new Promise((resolve) => {
    client.socket.once('data', () => {
      order.push(name);
      resolve();
    });
  });
}

const LONG: readonly (readonly [words: string, word: (at: number) => string])[] = [
  ['MGET', (at) => `k${at}`],
  ['EXISTS', (at) => `k${at}`],
  ['TOUCH', (at) => `k${at}`],
  ['DEL', (at) => `k${at}`],
  ['UNLINK', (at) => `k${at}`],
  ['MSET', (at) => `k${at}`],
];

for (const [words, word] of LONG) {
  test.serial(`while ${words} with very many words runs, another client's PING is answered first`, async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const hostile = await live.connect();
    const other = await live.connect();
    const order: string[] = [];
    const answered = noteFirst(hostile, 'long', order);
    const { commands, clients } = live.server;
    const [name = '', subcommand = ''] = words.split(' ');
    const command = commands.findFull(`${name}|${subcommand}`) ?? commands.findFull(name);
    hostile.socket.write(longRequest(words.split(' '), word));
    // From here on all of it has arrived: it is being run.
    while (command?.calls === 0) await new Promise((resolve) => setImmediate(resolve));
    const ponged = noteFirst(other, 'PING', order);
    other.socket.write('PING\r\n');
    await Promise.all([answered, ponged]);
    t.deepEqual(order, ['PING', 'long']);
    t.is(clients.count, 2);
  });
}

const VALUE_BYTES = 1024 * 1024;
/** Few words, and much to do. */
const COSTLY: readonly (readonly [what: string, request: Buffer])[] = [
  ['MGET', longRequest(['MGET'], () => 'value', 60)],
  ['BITOP', longRequest(['BITOP', 'XOR', 'target'], (at) => (at % 2 === 0 ? 'value' : 'absent'), 60)],
  ['MSET', longRequest(['MSET'], (at) => (at % 2 === 0 ? `k${at}` : 'v'.repeat(VALUE_BYTES)), 40)],
];

for (const [what, request] of COSTLY) {
  test.serial(
    `while ${what} of long values runs, another client's PING is answered first, and what was sent behind it after it`,
    async (t) => {
      const live = await LiveServer.start();
      t.teardown(() => live.stop());
      const hostile = await live.connect();
      const other = await live.connect();
      const value = Buffer.from(Array.from({ length: VALUE_BYTES }, (_, at) => Math.imul(at, 2_654_435_761) >>> 13));
      hostile.socket.write(requestOf([Buffer.from('SET'), Buffer.from('value'), value]));
      // From here on the node knows how long the client's values are.
      await hostile.ask('MGET value');
      const command = live.server.commands.findFull(what.toLowerCase());
      const before = command?.calls ?? 0;
      const order: string[] = [];
      const answered = noteFirst(hostile, what, order);
      hostile.socket.write(Buffer.concat([request, Buffer.from('SET value new\r\n')]));
      while (command?.calls === before) await new Promise((resolve) => setImmediate(resolve));
      const ponged = noteFirst(other, 'PING', order);
      other.socket.write('PING\r\n');
      await Promise.all([answered, ponged]);
      t.deepEqual(order, ['PING', what]);
    },
  );
}

test.serial('what a client sends around a request for many long values takes effect in its order', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const value = 'v'.repeat(VALUE_BYTES / 2);
  const count = 40;
  const requests = Buffer.concat([
    requestOf([Buffer.from('SET'), Buffer.from('value'), Buffer.from(value)]),
    longRequest(['MGET'], () => 'value', count),
    Buffer.from('SET value new\r\nGET value\r\n'),
  ]);
  const received = await exchange(client, requests, '$3\r\nnew\r\n');
  const bulk = `$${value.length}\r\n${value}\r\n`;
  t.true(received === `+OK\r\n*${count}\r\n${bulk.repeat(count)}+OK\r\n$3\r\nnew\r\n`);
});

/** Sends bytes, and gives what has arrived once it ends with `end`. */
async function exchange(client: RawClient, request: Buffer | string, end: string): Promise<string> {
  let received = '';
  let tail = '';
  const keep = (text: string): void => {
    received += text;
    tail = (tail + text).slice(-end.length);
  };
  client.socket.on('data', keep);
  client.socket.write(request);
  while (tail !== end) await new Promise((resolve) => client.socket.once('data', resolve));
  client.socket.off('data', keep);
  return received;
}

test.serial('a long MSET is done in pieces, so that it holds up nobody for long', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const { commands, node } = live.server;
  client.socket.write(longRequest(['MSET'], (at) => `k${at}`));
  while (commands.find(Buffer.from('mset'))?.calls === 0) await new Promise((resolve) => setImmediate(resolve));
  t.true(node.replica.stats().entries < MANY / 4);
  t.is(await client.ask('PING'), '+OK\r\n+PONG\r\n');
  t.is(node.replica.stats().entries, MANY / 2);
});

test.serial('what a client sends around a long request takes effect in its order', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const requests = Buffer.concat([
    Buffer.from('SET k1999 old\r\nGET k1999\r\n'),
    longRequest(['MSET'], (at) => (at % 2 === 0 ? `k${at / 2}` : 'v'), 4000),
    Buffer.from('GET k1999\r\n'),
    longRequest(['DEL'], (at) => `k${at}`, 2000),
    Buffer.from('GET k1999\r\nSET k1999 new\r\n'),
    longRequest(['EXISTS'], (at) => `k${at}`, 2000),
    Buffer.from('ECHO end\r\n'),
  ]);
  t.is(
    await exchange(client, requests, 'end\r\n'),
    '+OK\r\n$3\r\nold\r\n+OK\r\n$1\r\nv\r\n:2000\r\n$-1\r\n+OK\r\n:1\r\n$3\r\nend\r\n',
  );
});

test.serial('a transaction takes a long request as any other', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const long = longRequest(['EXISTS'], (at) => `k${at}`, 2000);
  const requests = Buffer.concat([Buffer.from('MULTI\r\nSET k7 v\r\n'), long, Buffer.from('EXEC\r\nECHO end\r\n')]);
  t.is(await exchange(client, requests, 'end\r\n'), '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n$3\r\nend\r\n');
});

test.serial('a long request is refused where one of its keys is not the user’s', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.is(await client.ask('ACL SETUSER u on nopass ~k* +@all'), '+OK\r\n');
  t.is(await client.ask('AUTH u any'), '+OK\r\n');
  client.socket.write(longRequest(['EXISTS'], (at) => (at === 1999 ? 'other' : `k${at}`), 2000));
  t.is(
    await client.ask('PING'),
    '-NOPERM this user has no permissions to access one of the keys used as arguments\r\n+PONG\r\n',
  );
  client.socket.write(longRequest(['EXISTS'], (at) => `k${at}`, 2000));
  t.is(await client.ask('PING'), ':0\r\n+PONG\r\n');
});

test.serial(
  'while a transaction of very many commands runs, others are answered, and what comes behind it waits',
  async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const hostile = await live.connect();
    const other = await live.connect();
    const count = 20_000;
    // What is behind the commands is refused at once, and says that all of them are queued.
    await exchange(hostile, `MULTI\r\n${'GET k\r\n'.repeat(count)}MULTI\r\n`, 'can not be nested\r\n');
    const [echo, get] = ['echo', 'get'].map((name) => live.server.commands.findFull(name));
    hostile.socket.write('EXEC\r\nECHO behind\r\n');
    while (get?.calls === 0) await new Promise((resolve) => setImmediate(resolve));
    const before = echo?.calls ?? 0;
    t.is(await other.ask('PING'), '+PONG\r\n');
    t.true((get?.calls ?? 0) < count, 'the transaction has not ended');
    t.is(echo?.calls, before + 1, 'only the other client was answered');
  },
);

test.serial('a transaction that has begun is run to its end though its client goes', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const count = 20_000;
  await exchange(client, `MULTI\r\n${'INCR k\r\n'.repeat(count)}MULTI\r\n`, 'can not be nested\r\n');
  const command = live.server.commands.findFull('incr');
  client.socket.write('EXEC\r\n');
  while (command?.calls === 0) await new Promise((resolve) => setImmediate(resolve));
  t.true((command?.calls ?? 0) < count, 'it has not ended');
  client.socket.resetAndDestroy();
  let calls = -1;
  while (command?.calls !== calls) {
    calls = command?.calls ?? 0;
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
  t.is(calls, count);
});

test.serial('a long request of a client that goes is not run to its end', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const hostile = await live.connect();
  hostile.socket.write(longRequest(['MGET'], (at) => `k${at}`));
  const command = live.server.commands.find(Buffer.from('mget'));
  while (command?.calls === 0) await new Promise((resolve) => setImmediate(resolve));
  for (const client of live.server.clients) client.close('the test says so');
  const { statistics } = live.server;
  let misses = -1;
  while (statistics.keyspaceMisses !== misses) {
    misses = statistics.keyspaceMisses;
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
  t.true(misses < MANY);
});

test.serial('only commands that are made for many arguments take more than 1,023', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const requests: [words: string, word: string, max: number][] = [
    ['HELLO 3', 'AUTH', 63],
    ['BITFIELD key', 'GET', 16_383],
    ['SET k v', 'XX', 1023],
    ['SCAN 0', 'MATCH', 1023],
    ['ACL SETUSER u', '~k', 1023],
    ['INFO', 'server', 1023],
    ['CLIENT LIST ID', '1', 1023],
    ['GEOSEARCH k BYPOLYGON 9', '1', 1023],
  ];
  for (const [words, word, max] of requests) {
    client.socket.write(longRequest(words.split(' '), () => word, max + 1));
    t.regex(await client.ask('PING'), new RegExp(`^-ERR [A-Z ]+ takes at most ${max} arguments\r\n\\+PONG\r\n$`));
  }
});

test.serial('a command for fields of a hash takes more than 1,023 of them', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  client.socket.write(longRequest(['HPEXPIRETIME', 'k', 'FIELDS', '2000'], (at) => `f${at}`, 2000));
  t.is(await client.ask('PING'), `*2000\r\n${':-2\r\n'.repeat(2000)}+PONG\r\n`);
});

test.serial('a request of too many arguments is refused before they arrive', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.is(
    await client.askLast(`*${ARGUMENTS_MAX + 1}`),
    `-ERR Protocol error: invalid multibulk length: a request has at most ${ARGUMENTS_MAX} arguments\r\n`,
  );
});

test.serial('while many costly requests of one client run, another is answered between them', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const hostile = await live.connect();
  const other = await live.connect();
  const count = 60;
  hostile.socket.write(Buffer.concat(Array.from({ length: count }, () => requestOf([Buffer.from('COMMAND')]))));
  const calls = Number(/cmdstat_command:calls=(\d+)/.exec(await other.ask('INFO commandstats'))?.[1] ?? 0);
  t.true(calls < count, `${calls} of them were run before`);
});
