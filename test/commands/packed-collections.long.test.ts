/**
 * Compares random commands with `redis-server` on collections large enough to be packed, round-robin through three
 * nodes.
 */
import test from 'ava';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { UNPACKED_MAX } from '../../cluster/collections/packed/packed-elements.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../scripts/harness/processes/redis-server.js';
import { READY_MS, TestCluster } from '../integration/processes.js';
import { byMode, SEED } from '../run-mode.js';

const COUNT = 3 * UNPACKED_MAX;
const FILL_BATCH_SIZE = 128;
const STEPS = byMode(60, 300);
/** Commands whose reply order is unspecified. */
const UNORDERED = ['HKEYS', 'HVALS', 'SMEMBERS'];

type Words = readonly (string | number)[];
/** Builds a command from two random numbers up to `COUNT` and the step number. */
type CommandBuilder = (a: number, b: number, step: number) => Words;

const TYPES: Readonly<
  Record<string, { fill: (at: number) => Words; commands: readonly CommandBuilder[]; all: readonly Words[] }>
> = {
  hash: {
    fill: (at) => ['HSET', `f${at}`, at],
    commands: [
      (a, b) => ['HSET', `f${a + b}`, b, `text${a}`, 'x'.repeat(b * 4)],
      (a, b) => ['HDEL', `f${a}`, `f${b}`],
      (a, b) => ['HINCRBY', `f${a % 20}`, b],
      (a, b) => ['HMGET', `f${a}`, `f${b % 20}`],
      () => ['HLEN'],
    ],
    all: [['HKEYS'], ['HVALS']],
  },
  set: {
    fill: (at) => ['SADD', `m${at}`],
    commands: [
      (a, b) => ['SADD', `m${a + b}`],
      (a) => ['SREM', `m${a}`],
      (a) => ['SISMEMBER', `m${a}`],
      () => ['SCARD'],
    ],
    all: [['SMEMBERS']],
  },
  zset: {
    fill: (at) => ['ZADD', at % 500, `m${at}`],
    commands: [
      (a, b) => ['ZADD', 'GT', b % 500, `m${a + b}`],
      (a, b) => ['ZINCRBY', b - 1000, `m${a % 50}`],
      (a) => ['ZADD', a % 2 === 0 ? 'inf' : '-inf', `far${a}`],
      (a) => ['ZREVRANK', `m${a}`],
      (a, b) => ['ZRANGE', a, a + (b % 9), 'WITHSCORES'],
      (a, b) => ['ZRANGE', `(${a % 500}`, '-inf', 'BYSCORE', 'REV', 'LIMIT', b % 40, 5],
      (a, b) => ['ZCOUNT', a % 500, b % 500],
      (a, b) => ['ZREMRANGEBYRANK', a, a + (b % 20)],
      (a) => ['ZPOPMIN', a % 4],
    ],
    all: [['ZRANGE', 0, -1, 'WITHSCORES']],
  },
  list: {
    fill: (at) => ['RPUSH', `e${at}`],
    commands: [
      (a, b) => ['LPUSH', `e${a}`, `e${b}`],
      (a, b) => ['RPUSH', `e${a}`, `e${b}`, 'last'],
      (a) => [a % 2 === 0 ? 'LPOP' : 'RPOP', a % 5],
      (a, b) => ['LSET', a % 1000, `set${b}`],
      (a, b) => ['LINSERT', 'BEFORE', `e${a}`, `e${b}`],
      (a, b) => ['LREM', (b % 3) - 1, `e${a}`],
      (a, b) => ['LRANGE', a, a + (b % 9)],
      (a, b) => ['LTRIM', a % 7, -1 - (b % 7)],
    ],
    all: [['LRANGE', 0, -1]],
  },
  stream: {
    fill: (at) => ['XADD', `${at + 1}-0`, 'n', at],
    commands: [
      (a, _b, step) => ['XADD', `${COUNT + 1 + step}-0`, 'n', a],
      (a) => ['XDEL', `${a}-0`],
      (a, b) => ['XRANGE', a, '+', 'COUNT', 1 + (b % 5)],
      (a) => ['XREVRANGE', a, '-', 'COUNT', 3],
      (_a, _b, step) => ['XTRIM', 'MINID', step],
    ],
    all: [['XRANGE', '-', '+']],
  },
};

let cluster: TestCluster | undefined;
let redis: RedisServer | undefined;
const clients: Redis[] = [];

test.before(async () => {
  cluster = await TestCluster.start();
  redis = RedisServer.launch((await freePorts(1))[0], cluster.dir);
  await redis.ready(READY_MS);
  clients.push(...[redis.port, ...cluster.ports].map((port) => new Redis({ port, protocol: 2 })));
});

test.after.always(async () => {
  for (const client of clients) client.disconnect();
  redis?.kill();
  await cluster?.close();
});

for (const [key, { fill, commands, all }] of Object.entries(TYPES)) {
  test.serial(`commands on a packed ${key} match Redis, including in transactions`, async (t) => {
    const [theirs, ...ours] = clients;
    const send = async (client: Redis, [name, ...words]: Words, isQueued = false): Promise<unknown> => {
      const reply = await (isQueued
        ? client
            .multi()
            .call(`${name}`, key, ...words)
            .exec()
        : client.call(`${name}`, key, ...words));
      return UNORDERED.includes(`${name}`) && Array.isArray(reply) ? reply.sort() : reply;
    };
    for (let from = 0; from < COUNT; from += FILL_BATCH_SIZE) {
      const batch = Array.from({ length: FILL_BATCH_SIZE }, (_, at) => fill(from + at));
      await Promise.all(batch.flatMap((words) => [send(theirs, words), send(ours[0], words)]));
    }
    const steps = await fc.sample(fc.noBias(fc.tuple(fc.nat(), fc.nat(COUNT), fc.nat(COUNT))), {
      seed: SEED,
      numRuns: STEPS,
    });
    const generated = steps.map(([which, a, b], step) => commands[which % commands.length](a, b, step));
    for (const [step, words] of [...generated, ...all].entries()) {
      const isQueued = step % 4 === 1 && step < STEPS;
      t.deepEqual(await send(ours[step % 3], words, isQueued), await send(theirs, words, isQueued), words.join(' '));
    }
  });
}
