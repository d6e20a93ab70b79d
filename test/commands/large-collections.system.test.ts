/** Compares whole-collection commands with Redis, on collections too large to process in one step. */
import { setTimeout } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { SMALL_ELEMENTS_MAX } from '../../cluster/collections/limits.js';
import { ITEMS_PER_STEP } from '../../server/datatypes/work.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RedisProcess } from './redis-process.js';

const COUNT = ITEMS_PER_STEP + 500;
const BATCH_SIZE = 250;
const TIMEOUT_MS = 300_000;

const process = await RedisProcess.start([]);
const live = await LiveServer.start({ loginDelayMaxMs: 0 });
const theirs = new Redis(process.port, { lazyConnect: true });
const ours = new Redis(live.port, { lazyConnect: true });

const FILLS: Readonly<Record<string, readonly [command: string, words: (at: number) => readonly string[]]>> = {
  hash: ['HSET', (at) => [`${at}`, `value${at}`]],
  list: ['RPUSH', (at) => [`${(at * 7919) % 1000}`]],
  set: ['SADD', (at) => [`${at}`]],
  others: ['SADD', (at) => [`${3 * at}`]],
  zset: ['ZADD', (at) => [`${((at * 7919) % 1000) / 10}`, `${2 * at}`]],
};

test.before(async (t) => {
  t.timeout(TIMEOUT_MS);
  for (const client of [theirs, ours]) {
    for (const [key, [command, words]] of Object.entries(FILLS)) {
      for (let from = 0; from < COUNT; from += BATCH_SIZE) {
        await client.call(command, key, ...Array.from({ length: BATCH_SIZE }, (_, at) => words(from + at)).flat());
      }
    }
    await Promise.all(Array.from({ length: COUNT }, (_, at) => client.xadd('stream', `${at + 1}-0`, 'field', at)));
    await client.xgroup('CREATE', 'stream', 'group', '0');
    await client.xreadgroup('GROUP', 'group', 'consumer', 'COUNT', 1_500, 'STREAMS', 'stream', '>');
    await client.sadd('few', '1', '6', 'other');
  }
});

test.after.always(async () => {
  theirs.disconnect();
  ours.disconnect();
  await live.stop();
  await process.stop();
});

async function content(client: Redis, key: string): Promise<string> {
  const reads: Record<string, () => Promise<unknown>> = {
    hash: async () => Object.entries(await client.hgetall(key)).sort(),
    list: () => client.lrange(key, 0, -1),
    set: async () => (await client.smembers(key)).sort(),
    zset: () => client.call('ZRANGE', key, 0, -1, 'WITHSCORES').then((words) => (words as string[]).map(Number)),
    stream: () => Promise.all([client.xrange(key, '-', '+'), client.xpending(key, 'group')]),
  };
  return JSON.stringify((await reads[await client.type(key)]?.()) ?? null);
}

/** Pipelines the commands to both servers. Asserts equal replies and equal contents of the key `made`. */
async function assertSame(t: ExecutionContext, lines: readonly string[], inTransaction = false): Promise<void> {
  t.timeout(TIMEOUT_MS);
  const commands = lines.map((line) => line.split(' ')).map(([name = '', ...words]) => [name.toLowerCase(), ...words]);
  const [expected, actual] = await Promise.all(
    [theirs, ours].map(async (client) => {
      const replies = await (inTransaction ? client.multi(commands) : client.pipeline(commands)).exec();
      return `${JSON.stringify(replies?.map(([error, reply]) => error?.message ?? reply))} ${await content(client, 'made')}`;
    }),
  );
  t.true(actual === expected, `${actual?.slice(0, 200)}\n${expected?.slice(0, 200)}`);
}

for (const key of ['hash', 'list', 'set', 'zset', 'stream']) {
  test.serial(`a large ${key} moves to and from Redis with DUMP and RESTORE`, async (t) => {
    t.timeout(TIMEOUT_MS);
    await theirs.restore('made', 0, await ours.dumpBuffer(key), 'REPLACE');
    await ours.restore('made', 0, await theirs.dumpBuffer(key), 'REPLACE');
    const expected = await content(theirs, key);
    for (const client of [theirs, ours]) t.true((await content(client, 'made')) === expected);
  });

  test.serial(`a large ${key} is copied and renamed`, (t) =>
    assertSame(t, [`COPY ${key} between`, 'RENAME between made', 'EXISTS between']),
  );
}

for (const lines of [
  ['SUNIONSTORE made few set others'],
  ['SDIFFSTORE made set others', 'SUNIONSTORE made made few', 'SADD made last'],
  ['ZUNIONSTORE made 4 zset set few others WEIGHTS 1 0.5 3 -1'],
  ['ZRANGESTORE made zset 10 -10'],
  ['ZINTER 2 set others', 'ZUNION 2 zset few'],
  ['SORT list STORE made', 'RPUSH made last', 'LPUSH made first', 'LINSERT made BEFORE 500 between'],
  ['SORT list DESC', 'SORT set ALPHA', 'SORT zset BY nosort DESC', 'SORT set LIMIT 4000 10', 'SORT hash'],
  ['RPUSH made x', 'DEL made', 'RPUSH made hash few none', 'SORT made BY nosort GET *->7 GET *->none GET #'],
]) {
  test.serial(`large collections match Redis: ${lines.join('; ')}`, (t) => assertSame(t, lines));
}

test.serial('COPY in a transaction is unaffected by later writes to the source', (t) =>
  assertSame(t, ['COPY list made REPLACE', 'LSET list -1 0', 'RPOP list'], true),
);

test.serial('later commands in a transaction see the complete result of SUNIONSTORE', (t) =>
  assertSame(t, ['SUNIONSTORE made set others', 'SCARD made', `SREM made ${COUNT - 1}`], true),
);

test.serial('MIGRATE sends a large collection', async (t) => {
  t.timeout(TIMEOUT_MS);
  t.is(await ours.copy('hash', 'sent'), 1);
  t.is(await ours.migrate('127.0.0.1', process.port, 'sent', 0, TIMEOUT_MS), 'OK');
  t.true((await content(theirs, 'sent')) === (await content(theirs, 'hash')));
  t.is(await ours.exists('sent'), 0);
});

test.serial('a transaction sees a large hash whose fields have all expired as missing', async (t) => {
  const fields = Array.from({ length: SMALL_ELEMENTS_MAX + 1 }, (_, at) => `${at}`);
  const ttlMs = 500;
  await ours.hset('expired', ...fields.flatMap((field) => [field, field]));
  await ours.call('HPEXPIRE', 'expired', ttlMs, 'FIELDS', fields.length, ...fields);
  // Don't poll, because a read deletes the empty hash.
  await setTimeout(ttlMs + 10);
  t.deepEqual(await ours.multi().dump('expired').exec(), [[null, null]]);
});

test.serial('a transaction refuses to dump more than 16 MiB', async (t) => {
  for (let at = 0; at < 17; at++) await ours.rpush('long', ...Array(64).fill('x'.repeat(16_384)));
  t.regex(`${await ours.multi().dump('long').del('long').exec()}`, /too long to be read in one step/);
});
