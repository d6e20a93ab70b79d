/**
 * Compares transactions, scripts and multi-key commands with `redis-server` right after a restart, when large
 * collections are not yet loaded into memory.
 */
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import { byMode, SEED } from '../run-mode.js';
import { recordReads } from '../simulation/fixtures/element-reads.js';
import { type MemoryDisk, MemoryStore } from '../simulation/world/memory-store.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RedisProcess } from './redis-process.js';

const COUNT = 1_000;
/** Only a few elements are used, so that commands hit earlier writes. The last two do not exist initially. */
const USED = [0, 1, 2, 3, 4, 5, COUNT, COUNT + 1];
const RUNS = byMode(3, 12);
const TIMEOUT_MS = 300_000;
const LARGE_KEYS = ['hash', 'set', 'zset'];
const RUN_EACH_SCRIPT = `local replies = {}
for at, line in ipairs(ARGV) do replies[at] = redis.call(unpack(cjson.decode(line))) end
return replies`;

type Words = readonly string[];
type CommandBuilder = (one: number, other: number) => string;

/** Commands that access only a few elements of the large collections. */
const POINT_COMMANDS: readonly CommandBuilder[] = [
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
const FULL_LOAD_COMMANDS: readonly CommandBuilder[] = [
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

/** Starts a server on the same disk, and stops it after `use`. `reads` holds the row count of each collection scan. */
async function afterStart<T>(use: (ours: Redis, reads: readonly number[], live: LiveServer) => Promise<T>): Promise<T> {
  const live = await LiveServer.start({}, undefined, new MemoryStore(new NodeTimers(), { disk }), {
    smallElementsMax: 16,
  });
  const ours = new Redis(live.port);
  try {
    return await use(ours, recordReads(live.server.node.replica.elements), live);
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
async function runSteps(client: Redis, steps: readonly (readonly Words[])[], areScripts: boolean): Promise<unknown> {
  const byExec = (step: readonly Words[]) =>
    client.multi(step.map(([name, ...rest]) => [name.toLowerCase(), ...rest])).exec();
  const byScript = (step: readonly Words[]) =>
    client.eval(RUN_EACH_SCRIPT, LARGE_KEYS.length, ...LARGE_KEYS, ...step.map((words) => JSON.stringify(words)));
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

async function compare(t: ExecutionContext, builders: readonly CommandBuilder[], mayReadAll: boolean): Promise<void> {
  t.timeout(TIMEOUT_MS);
  const used = fc.constantFrom(...USED);
  const command = fc.tuple(fc.constantFrom(...builders), used, used).map(([make, a, b]) => make(a, b).split(' '));
  const steps = fc.array(fc.array(command, { minLength: 2, maxLength: 8 }), { minLength: 2, maxLength: 5 });
  let loads = 0;
  for (const [run, batch] of (await fc.sample(steps, { seed: SEED, numRuns: RUNS })).entries()) {
    await afterStart(async (ours, reads, { server }) => {
      const message = JSON.stringify(batch);
      t.deepEqual(await runSteps(ours, batch, run % 2 === 0), await runSteps(theirs, batch, run % 2 === 0), message);
      if (!mayReadAll) t.deepEqual(reads, [], message);
      loads += server.node.replica.stats().loads;
      t.deepEqual(await content(ours), await content(theirs), message);
    });
  }
  t.true(loads > RUNS * (LARGE_KEYS.length + 2), 'elements had to be loaded from storage');
}

test.serial('commands on named elements of an unloaded collection match Redis without scanning it', (t) =>
  compare(t, POINT_COMMANDS, false),
);

test.serial('commands that load a whole collection see earlier writes of the same transaction', (t) =>
  compare(t, [...POINT_COMMANDS, ...FULL_LOAD_COMMANDS], true),
);

test.serial('a script that follows a chain of hash fields reads only those fields', async (t) => {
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
