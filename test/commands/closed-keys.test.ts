/** Transactions, scripts and commands on several keys, as the first ones on long collections after a start, beside `redis-server`. */
import test, { type ExecutionContext } from 'ava';
import fc from 'fast-check';
import { Redis } from 'ioredis';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import { type MemoryDisk, MemoryStore } from '../../cluster/storage/disk/memory-store.js';
import { byMode, SEED } from '../run-mode.js';
import { readsOf } from '../simulation/element-reads.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RedisProcess } from './redis-process.js';

const COUNT = 1_000;
/** Few are used, so that commands meet what earlier ones have written. The last ones are not there. */
const USED = [0, 1, 2, 3, 4, 5, COUNT, COUNT + 1];
const RUNS = byMode(3, 12);
const TIMEOUT_MS = 300_000;
const LONG_KEYS = ['hash', 'set', 'zset'];
const EACH = `local replies = {}
for at, line in ipairs(ARGV) do replies[at] = redis.call(unpack(cjson.decode(line))) end
return replies`;

type Words = readonly string[];
type Make = (one: number, other: number) => string;

/** They look at few elements of the long keys. */
const FEW: readonly Make[] = [
  (a, b) => `HSET hash ${a} ${b}`,
  (a, b) => `HMGET hash ${a} ${b}`,
  (a, b) => `HINCRBY hash ${a} ${b}`,
  (a, b) => `HDEL hash ${a} ${b}`,
  () => 'HLEN hash',
  (a, b) => `SADD set ${a} ${b}`,
  (a) => `SREM set ${a}`,
  (a) => `SMOVE set few ${a}`,
  () => 'SCARD set',
  () => 'SINTER set few',
  () => 'SDIFF few set',
  (a, b) => `ZADD zset GT CH ${a} ${b}`,
  (a, b) => `ZINCRBY zset ${a} ${b}`,
  (a) => `ZREM zset ${a}`,
  () => 'ZCARD zset',
  () => 'ZINTERSTORE made 3 zset few set',
  () => 'ZDIFF 2 few zset',
];
const ALL: readonly Make[] = [
  (a) => `ZRANK zset ${a}`,
  () => 'ZPOPMIN zset',
  () => 'SDIFFSTORE made set few',
  () => 'COPY hash made REPLACE',
];

const redis = await RedisProcess.start();
const theirs = new Redis(redis.port, { lazyConnect: true });
const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };

test.after.always(async () => {
  theirs.disconnect();
  await redis.stop();
});

/** Starts a server on the same disk, and stops it after `use`. `reads` has how many rows each walk through a collection gave. */
async function afterStart<T>(use: (ours: Redis, reads: readonly number[], live: LiveServer) => Promise<T>): Promise<T> {
  const live = await LiveServer.start({}, undefined, new MemoryStore(new NodeTimers(), { disk }), {
    smallElementsMax: 16,
  });
  const ours = new Redis(live.port);
  try {
    return await use(ours, readsOf(live.server.node.replica.elements), live);
  } finally {
    ours.disconnect();
    await live.stop();
  }
}

test.before(async (t) => {
  t.timeout(TIMEOUT_MS);
  const names = Array.from({ length: COUNT }, (_, at) => at);
  const pairs = names.flatMap((name) => [name, name]);
  await afterStart(async (ours) => {
    for (const client of [theirs, ours]) {
      await client
        .pipeline()
        .hset('hash', pairs)
        .sadd('set', names)
        .zadd('zset', ...pairs)
        .exec();
      await client.pipeline().sadd('few', 2, 4, COUNT).hlen('hash').scard('set').zcard('zset').exec();
    }
  });
});

/** All steps are sent at once, so that they share a transaction. */
async function answers(client: Redis, steps: readonly (readonly Words[])[], areScripts: boolean): Promise<unknown> {
  const byExec = (step: readonly Words[]) =>
    client.multi(step.map(([name, ...rest]) => [name.toLowerCase(), ...rest])).exec();
  const byScript = (step: readonly Words[]) =>
    client.eval(EACH, LONG_KEYS.length, ...LONG_KEYS, ...step.map((words) => JSON.stringify(words)));
  return Promise.all(steps.map(areScripts ? byScript : byExec));
}

async function content(client: Redis): Promise<unknown> {
  const sorted = async (key: string) => (await client.smembers(key)).sort();
  return Promise.all([
    client.hgetall('hash'),
    sorted('set'),
    sorted('few'),
    client.call('ZRANGE', 'zset', 0, -1, 'WITHSCORES'),
  ]);
}

async function compare(t: ExecutionContext, makes: readonly Make[], mayReadAll: boolean): Promise<void> {
  t.timeout(TIMEOUT_MS);
  const used = fc.constantFrom(...USED);
  const command = fc.tuple(fc.constantFrom(...makes), used, used).map(([make, a, b]) => make(a, b).split(' '));
  const steps = fc.array(fc.array(command, { minLength: 2, maxLength: 8 }), { minLength: 2, maxLength: 5 });
  let loads = 0;
  for (const [run, asked] of fc.sample(steps, { seed: SEED, numRuns: RUNS }).entries()) {
    await afterStart(async (ours, reads, { server }) => {
      const said = JSON.stringify(asked);
      t.deepEqual(await answers(ours, asked, run % 2 === 0), await answers(theirs, asked, run % 2 === 0), said);
      if (!mayReadAll) t.deepEqual(reads, [], said);
      loads += server.node.replica.stats().loads;
      t.deepEqual(await content(ours), await content(theirs), said);
    });
  }
  t.true(loads > RUNS * (LONG_KEYS.length + 2), 'rows of elements were not in memory');
}

test.serial('what names its elements reads no others, and answers as Redis does', (t) => compare(t, FEW, false));

test.serial('what needs all elements sees what the same transaction has done to some', (t) =>
  compare(t, [...FEW, ...ALL], true),
);

test.serial('a script that finds each name in the element before reads only these', async (t) => {
  const chain = `local sum, name = 0, '100'
for _ = 1, 20 do name = tostring(redis.call('HGET', KEYS[1], name) + 7); sum = sum + name end
return sum`;
  await afterStart(async (ours, reads) => {
    t.is(await ours.eval(chain, 1, 'hash'), await theirs.eval(chain, 1, 'hash'));
    t.deepEqual(reads, []);
  });
});

test.serial('a watched collection is not read by EXEC', async (t) => {
  await afterStart(async (ours, reads) => {
    await ours.watch('hash');
    const sampled = reads.length;
    t.deepEqual(await ours.multi().hget('hash', '500').exec(), [[null, '500']]);
    t.is(reads.length, sampled);
  });
});
