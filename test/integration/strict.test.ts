/** Strict keyspaces with real processes and stock clients. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';
import Redlock from 'redlock';
import { infoFields } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { READY_MS, TestCluster } from './processes.js';

const LONG_MS = 600_000;
const RETRY_MS = 20;
const ROUNDS = 8;
const STRICT = ['--keyspace', 'mutex: strict=yes'];
/** Redisson's lock scripts. The lock is a hash that maps the holder to its reentry count. */
const REDISSON_LOCK = `if redis.call('exists', KEYS[1]) == 0 or redis.call('hexists', KEYS[1], ARGV[2]) == 1 then
  redis.call('hincrby', KEYS[1], ARGV[2], 1) redis.call('pexpire', KEYS[1], ARGV[1]) return nil end return redis.call('pttl', KEYS[1])`;
const REDISSON_UNLOCK = `if redis.call('hincrby', KEYS[1], ARGV[1], -1) == 0 then
  redis.call('del', KEYS[1]) redis.call('publish', KEYS[2], 0) end`;

const cluster = await TestCluster.start();
test.after.always(() => cluster.close());

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index).port, '127.0.0.1').on('error', () => undefined);
  t.teardown(() => client.disconnect());
  return client;
}

async function untilStrictState(state: string): Promise<void> {
  for (const port of cluster.ports) {
    await waitUntil(`strict keys are ${state}`, READY_MS, async () => {
      const fields = await infoFields(port, 'dynamo');
      const now = `${fields.get('strict_state')}, ${fields.get('strict_partitions_short_of_voters')} short`;
      return now === `${state}, 0 short` || now;
    });
  }
}

test.serial('restarting one node makes a keyspace strict across the cluster and keeps its keys', async (t) => {
  t.timeout(LONG_MS);
  const client = open(t, 0);
  await client.set('mutex:string', 'before');
  await client.rpush('mutex:list', ...Array.from({ length: 2_000 }, (_, at) => at));
  await cluster.restart(2, STRICT);
  await untilStrictState('on');
  t.deepEqual(
    [await client.get('mutex:string'), await client.rpop('mutex:list'), await client.llen('mutex:list')],
    ['before', '1999', 1999],
  );
  t.deepEqual(((await client.call('DYNAMO', 'STRICT')) as unknown[]).slice(0, 4), [
    'prefixes',
    ['mutex:'],
    'state',
    'on',
  ]);
});

test.serial('operations that strict mode does not support are rejected with a reason', async (t) => {
  const client = open(t, 0);
  const both = { message: /strict keys and others can not be in one transaction.*nothing was written$/ };
  await t.throwsAsync(client.multi().set('mutex:a', 1).set('other', 1).exec(), both);
  await t.throwsAsync(client.eval("redis.call('SET', KEYS[1], 1) redis.call('SET', 'other', 1)", 1, 'mutex:a'), both);
  await t.throwsAsync(client.rename('mutex:string', 'other'), both);
  await t.throwsAsync(client.multi().set('mutex:a', 1).flushdb().exec(), { message: /commands that name no key/ });
  t.is(await client.exists('mutex:a', 'other'), 0);
  await t.throwsAsync(client.config('SET', 'maxmemory-policy', 'allkeys-lru'), { message: /must be noeviction/ });
  await t.throwsAsync(client.call('DYNAMO', 'FENCE', 'other', 'me'), { message: /not in a strict keyspace/ });
  await t.throwsAsync(client.call('DYNAMO', 'FENCE', 'mutex:list', 'me'), { message: /^WRONGTYPE/ });
});

test.serial('DYNAMO FENCE returns increasing fencing tokens, and only to the lock holder', async (t) => {
  const clients = [0, 1, 2].map((index) => open(t, index));
  let last = 0;
  for (const [at, client] of [...clients, ...clients].entries()) {
    t.is(await client.set('mutex:fenced', `holder ${at}`, 'PX', LONG_MS, 'NX'), 'OK');
    const number = Number(await client.call('DYNAMO', 'FENCE', 'mutex:fenced', `holder ${at}`));
    t.true(Number.isSafeInteger(number) && number > last);
    last = number;
    t.is(await client.call('DYNAMO', 'FENCE', 'mutex:fenced', `holder ${at - 1}`), null);
    await client.del('mutex:fenced');
    t.is(await client.call('DYNAMO', 'FENCE', 'mutex:fenced', `holder ${at}`), null);
  }
});

test.serial('BLPOP on strict keys is woken by a push through another node', async (t) => {
  const popping = open(t, 0).blpop('mutex:none', 'mutex:queue', 0);
  await waitUntil(
    'the client is blocked',
    READY_MS,
    async () => (await infoFields(cluster.node(0).port, 'clients')).get('blocked_clients') === '1' || 'not yet',
  );
  await open(t, 1).rpush('mutex:queue', 'job');
  t.deepEqual(await popping, ['mutex:queue', 'job']);
});

type UnderLock = (client: Redis, holder: string, run: () => Promise<void>) => Promise<void>;

const LOCKS: Readonly<Record<string, UnderLock>> = {
  Redlock: (client, _holder, run) =>
    new Redlock([client], { retryCount: -1, retryDelay: RETRY_MS }).using(['mutex:redlock'], LONG_MS, run),
  async 'redis-semaphore'(client, _holder, run) {
    const mutex = new Mutex(client, 'semaphore', {
      lockTimeout: LONG_MS,
      acquireTimeout: LONG_MS,
      retryInterval: RETRY_MS,
    });
    await mutex.acquire();
    await run();
    await mutex.release();
  },
  async "Redisson's pattern"(client, holder, run) {
    const isMine = async () =>
      (await client.eval(REDISSON_LOCK, 1, 'mutex:redisson', LONG_MS, holder)) === null || 'taken';
    await waitUntil('the lock is free', READY_MS, isMine, RETRY_MS);
    await run();
    await client.eval(REDISSON_UNLOCK, 2, 'mutex:redisson', 'redisson_lock__channel:{mutex:redisson}', holder);
  },
};

for (const [name, underLock] of Object.entries(LOCKS)) {
  longTest(`${name} provides mutual exclusion on strict keys`, async (t) => {
    t.timeout(LONG_MS);
    const sum = `mutex:sum of ${name}`;
    const add = async (client: Redis, at: number): Promise<void> => {
      for (let round = 0; round < ROUNDS; round++) {
        await underLock(
          client,
          `client ${at}`,
          async () => void (await client.set(sum, Number(await client.get(sum)) + 1)),
        );
      }
    };
    await Promise.all([0, 1, 2, 0].map((index) => open(t, index)).map(add));
    t.is(await open(t, 1).get(sum), `${4 * ROUNDS}`);
  });
}

test.serial(
  'strict keys tolerate one failed node of three, reject commands without a majority, and lose nothing',
  async (t) => {
    t.timeout(LONG_MS);
    const client = open(t, 0);
    const keys = Array.from({ length: 20 }, (_, at) => `mutex:count ${at}`);
    await cluster.node(1).kill();
    for (const key of keys) t.is(await client.incr(key), 1);
    await cluster.node(2).kill();
    await cluster.node(0).kill();
    void cluster.node(0).launch();
    await cluster.node(0).ready(0, READY_MS);
    const down = { message: /^CLUSTERDOWN / };
    for (const send of [() => client.get(keys[0]), () => client.incr(keys[0]), () => client.flushall()])
      await t.throwsAsync(send, down);
    const isReported = async () =>
      /strict keys that have no majority/.test(`${await client.call('DYNAMO', 'STATUS')}`) || 'not yet';
    await waitUntil('the status reports the missing majority', READY_MS, isReported);
    void cluster.node(2).launch();
    await cluster.revive(1);
    await untilStrictState('on');
    t.deepEqual(
      await open(t, 1).mget(keys),
      keys.map(() => '1'),
    );
  },
);

test.serial('a keyspace leaves strict mode after a restart with strict=no', async (t) => {
  t.timeout(LONG_MS);
  await cluster.restart(2, ['--keyspace', 'mutex: strict=no']);
  await untilStrictState('off');
  t.deepEqual(await open(t, 0).multi().get('mutex:string').set('other', 1).exec(), [
    [null, 'before'],
    [null, 'OK'],
  ]);
});
