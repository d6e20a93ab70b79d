/** Tests rate-limiter-flexible with its default script-based limiter and its transaction-based limiter. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { RateLimiterRedis, RateLimiterRedisNonAtomic, RateLimiterRes } from 'rate-limiter-flexible';
import { longTest } from '../../long-test.js';
import { cluster } from '../shared-cluster.js';
import { connectClient } from './node-redis-clients.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const POINTS = 5;
const DURATION_S = 600;
/** Concurrent attempts per node. */
const CONCURRENCY = 20;

function openIoredis(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index).port, '127.0.0.1');
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

async function openNodeRedis(t: ExecutionContext, index: number) {
  const client = await connectClient(cluster.node(index).port, (error) => t.fail(error.message));
  t.teardown(() => client.destroy());
  return client;
}

const LIMITS = { points: POINTS, duration: DURATION_S };

function forIoredis(storeClient: unknown, keyPrefix: string, Limiter = RateLimiterRedis): RateLimiterRedis {
  return new Limiter({ ...LIMITS, storeClient, keyPrefix });
}

function forNodeRedis(storeClient: unknown, keyPrefix: string): RateLimiterRedis {
  return new RateLimiterRedis({ ...LIMITS, storeClient, keyPrefix, useRedisPackage: true });
}

async function assertLimits(t: ExecutionContext, first: RateLimiterRedis, second: RateLimiterRedis) {
  for (let left = POINTS - 1; left >= 0; left--) t.is((await first.consume('ada')).remainingPoints, left);
  await t.throwsAsync(second.consume('ada'), { any: true });
  const refused: unknown = await second.consume('ada').catch((reason: unknown) => reason);
  if (!(refused instanceof RateLimiterRes)) throw new Error(String(refused));
  t.is(refused.remainingPoints, 0);
  t.true(refused.msBeforeNext > 0 && refused.msBeforeNext <= DURATION_S * 1000);
  t.is((await second.consume('bob', 2)).consumedPoints, 2);
  t.is((await first.penalty('bob', 1)).consumedPoints, 3);
  t.is((await first.reward('bob', 2)).consumedPoints, 1);
  t.is((await second.get('bob'))?.consumedPoints, 1);
  await first.block('bob', DURATION_S);
  await t.throwsAsync(second.consume('bob'), { any: true });
  t.true(await second.delete('ada'));
  t.false(await second.delete('ada'));
  t.is(await first.get('ada'), null);
  t.is((await first.consume('ada')).remainingPoints, POINTS - 1);
}

for (const Limiter of [RateLimiterRedis, RateLimiterRedisNonAtomic]) {
  test.serial(
    `rate-limiter-flexible: points are limited through two nodes, by ${Limiter.name} with ioredis`,
    async (t) => {
      const { name } = Limiter;
      await assertLimits(t, forIoredis(openIoredis(t, 0), name, Limiter), forIoredis(openIoredis(t, 1), name, Limiter));
    },
  );
}

test.serial('rate-limiter-flexible: concurrent consumers on all nodes get exactly the available points', async (t) => {
  const limiters = cluster.nodes.map((_, index) => forIoredis(openIoredis(t, index), 'crowd'));
  const tries = await Promise.allSettled(
    Array.from({ length: CONCURRENCY }, () => limiters.map((limiter) => limiter.consume('ada'))).flat(),
  );
  const left = tries.flatMap((one) => (one.status === 'fulfilled' ? [one.value.remainingPoints] : []));
  t.deepEqual(left.sort(), [...Array(POINTS).keys()]);
  for (const one of tries) if (one.status === 'rejected') t.true(one.reason instanceof RateLimiterRes, `${one.reason}`);
  t.is((await limiters[0]?.get('ada'))?.consumedPoints, tries.length);
});

test.serial('rate-limiter-flexible: points are limited through two nodes, by node-redis', async (t) => {
  const first = forNodeRedis(await openNodeRedis(t, 0), 'node-redis');
  const second = forNodeRedis(await openNodeRedis(t, 1), 'node-redis');
  await assertLimits(t, first, second);
});

test.serial(
  'rate-limiter-flexible: points are limited through two nodes, with an ioredis cluster client',
  async (t) => {
    const client = new Redis.Cluster([{ host: '127.0.0.1', port: cluster.node(0).port }]);
    t.teardown(() => client.disconnect());
    await assertLimits(t, forIoredis(client, 'cluster'), forIoredis(openIoredis(t, 1), 'cluster'));
  },
);

longTest('rate-limiter-flexible: points are limited while a node is killed and comes back', async (t) => {
  const own = forIoredis(openIoredis(t, 0), 'kept', RateLimiterRedisNonAtomic);
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    t.is((await own.consume(`user:${index}`, POINTS)).remainingPoints, 0);
    await t.throwsAsync(own.consume(`user:${index}`), { any: true });
  });
});
