/** A command that creates a large collection under a new key writes the element rows first and the header last. */
import test from 'ava';
import { hasKind } from '../../../../../cluster/versioning/encoded.js';
import { LARGE } from '../../../../../cluster/versioning/kinds.js';
import { bulk, bulks, LiveServer, type RawClient } from '../live-server.js';

const ELEMENTS = 5_000;
const ELEMENTS_PER_COMMAND = 1_000;
const FAR = '4102444800000';

const ADDING = {
  hash: ['HSET', (at: number) => [`field ${at}`, `value ${at}`]],
  set: ['SADD', (at: number) => [`member ${at}`]],
  zset: ['ZADD', (at: number) => [`${(at * 7) % 1_009}.5`, `member ${at}`]],
  list: ['RPUSH', (at: number) => [`value ${at}`]],
} as const;

const READING = {
  hash: (key: string) => `HGETALL ${key}`,
  set: (key: string) => `SMEMBERS ${key}`,
  zset: (key: string) => `ZRANGE ${key} 0 -1 WITHSCORES`,
  list: (key: string) => `LRANGE ${key} 0 -1`,
} as const;

async function fill(client: RawClient, type: keyof typeof ADDING, key: string): Promise<void> {
  const [command, words] = ADDING[type];
  for (let from = 0; from < ELEMENTS; from += ELEMENTS_PER_COMMAND) {
    const each = Array.from({ length: ELEMENTS_PER_COMMAND }, (_, at) => words(from + at));
    await client.ask(bulks(command, key, ...each.flat()));
  }
}

/** Splits a reply into lines. Sorts them for hashes and sets, which are unordered. */
function lines(reply: string, type: keyof typeof ADDING): readonly string[] {
  const all = reply.split('\r\n');
  return type === 'list' || type === 'zset' ? all : all.sort();
}

function hasHeader({ server }: LiveServer, key: string): boolean {
  const { node } = server;
  const address = node.openSession().addressOf(0, Buffer.from(key));
  const object = node.replica.peek(address);
  return object !== undefined && object !== null && hasKind(object, LARGE);
}

for (const type of ['hash', 'set', 'zset', 'list'] as const) {
  test(`a copied large ${type} is complete and stored as element rows from the start`, async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const client = await live.connect();
    await fill(client, type, 'old');
    await client.ask(`PEXPIREAT old ${FAR}`);
    const before = lines(await client.ask(READING[type]('old')), type);
    t.is(await client.ask('COPY old copied'), ':1\r\n');
    t.true(hasHeader(live, 'copied'));
    t.deepEqual(lines(await client.ask(READING[type]('copied')), type), before);
    t.is(await client.ask('PEXPIRETIME copied'), `:${FAR}\r\n`);
    t.is(await client.ask('RENAME old renamed'), '+OK\r\n');
    t.true(hasHeader(live, 'renamed'));
    t.deepEqual(lines(await client.ask(READING[type]('renamed')), type), before);
    t.is(await client.ask('EXISTS old'), ':0\r\n');
    t.is(await client.ask('COPY renamed copied'), ':0\r\n');
    // An existing destination is replaced in one step.
    t.is(await client.ask('COPY renamed copied REPLACE'), ':1\r\n');
    t.deepEqual(lines(await client.ask(READING[type]('copied')), type), before);
    const payload = (await client.ask('DUMP renamed')).replace(/^.*\r\n/, '').slice(0, -2);
    for (const words of [[], ['REPLACE']]) {
      const key = `restored${words}`;
      t.is(await client.ask(bulks('RESTORE', key, '0', payload, ...words)), '+OK\r\n');
      t.true(hasHeader(live, key));
      t.deepEqual(lines(await client.ask(READING[type](key)), type), before);
    }
  });
}

test('large results of SINTERSTORE and ZUNIONSTORE are stored as element rows', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  await fill(client, 'set', 'set');
  await fill(client, 'zset', 'zset');
  for (const [line, count] of [
    ['SINTERSTORE stored:1 set set', 'SCARD stored:1'],
    ['ZUNIONSTORE stored:2 2 set zset', 'ZCARD stored:2'],
  ] as const) {
    t.is(await client.ask(line), `:${ELEMENTS}\r\n`);
    t.true(hasHeader(live, line.split(' ')[1] ?? ''));
    t.is(await client.ask(count), `:${ELEMENTS}\r\n`);
  }
  t.is(await client.ask('ZSCORE stored:2 "member 1"'), bulk('8.5'));
});
