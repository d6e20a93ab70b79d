/** `cartwheel verify` against a real Redis 8.8. */
import assert from 'node:assert';
import test from 'ava';
import { RedisProcess } from '../../commands/redis-process.js';
import { SEED } from '../../run-mode.js';
import { LiveServer } from '../../unit/server/commands/live-server.js';
import { RandomWriter } from './random-writer.js';
import { assertFindsEach, REDIS_7_CASES, REDIS_8_CASES } from './verify-cases.js';
import { copyKeys, runVerify, send } from './verify-run.js';

let redis: RedisProcess;
let node: LiveServer;

test.before(async () => {
  const program = process.env.REDIS_8_SERVER;
  assert(program, 'REDIS_8_SERVER must name the redis-server of Redis 8.8');
  [redis, node] = await Promise.all([RedisProcess.start([], program), LiveServer.start()]);
});

test.beforeEach(() => Promise.all([redis, node].map(({ port }) => send(port, 'FLUSHALL'))));

test.after.always(() => Promise.all([redis?.stop(), node?.stop()]));

test.serial('each kind of difference from a Redis 8 is listed with its reason', async (t) => {
  await assertFindsEach(t, redis.port, node.port, [...REDIS_7_CASES, ...REDIS_8_CASES]);
});

test.serial(`an exact copy of random Redis 8 data has no differences (seed ${SEED})`, async (t) => {
  await new RandomWriter(redis.port, { seed: SEED, shortTtlMs: false, redis8: true, arrays: true }).write(20_000);
  await copyKeys(redis.port, node.port, [0, 1, 5]);
  t.like(await runVerify(redis.port, node.port), { isSame: true, findings: [] });
});

test.serial('a value of a module is listed', async (t) => {
  await send(redis.port, 'VADD vectors VALUES 2 1 0 a');
  t.deepEqual((await runVerify(redis.port, node.port)).findings, [
    'different: db 0 "vectors": missing in the cluster; the module type vectorset cannot be compared: vector sets are not supported, so keep them in a vector database',
  ]);
});
