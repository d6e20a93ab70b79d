/** Strict keyspaces with real processes and stock clients. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';
import Redlock from 'redlock';
import { infoFields } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from './processes.js';

const LONG_MS = 600_000;
const RETRY_MS = 20;
const TURNS = 8;
const STRICT = ['--keyspace', 'mutex: strict=yes'];
/** As Redisson has them: a hash with the holder and how often it has the lock. */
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

async function untilAll(state: string): Promise<void> {
  for (const port of cluster.ports) {
    await waitUntil(`strict keys are ${state}`, READY_MS, async () => {
      const fields = await infoFields(port, 'dynamo');
      const now = `${fields.get('strict_state')}, ${fields.get('strict_partitions_short_of_voters')} short`;
      return now === `${state}, 0 short` || now;
    });
  }
}

test.serial('a keyspace of a running cluster turns strict with one restart, and keeps its keys', async (t) => {
  t.timeout(LONG_MS);
  const client = open(t, 0);
  await client.set('mutex:string', 'before');
  await client.rpush('mutex:list', ...Array.from({ length: 2_000 }, (_, at) => at));
  await cluster.restart(2, STRICT);
  await untilAll('on');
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

test.serial('what can not be strict is refused, with the reason', async (t) => {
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

test.serial('each holder of a lock gets a higher number, and nobody else gets one', async (t) => {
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

test.serial('a pop waits for a push through another node', async (t) => {
  const popping = open(t, 0).blpop('mutex:none', 'mutex:queue', 0);
  await waitUntil(
    'it waits',
    READY_MS,
    async () => (await infoFields(cluster.node(0).port, 'clients')).get('blocked_clients') === '1' || 'not yet',
  );
  await open(t, 1).rpush('mutex:queue', 'job');
  t.deepEqual(await popping, ['mutex:queue', 'job']);
});

type UnderLock = (client: Redis, who: string, run: () => Promise<void>) => Promise<void>;

const LOCKS: Readonly<Record<string, UnderLock>> = {
  Redlock: (client, _who, run) =>
    new Redlock([client], { retryCount: -1, retryDelay: RETRY_MS }).using(['mutex:redlock'], LONG_MS, run),
  async 'redis-semaphore'(client, _who, run) {
    const mutex = new Mutex(client, 'semaphore', {
      lockTimeout: LONG_MS,
      acquireTimeout: LONG_MS,
      retryInterval: RETRY_MS,
    });
    await mutex.acquire();
    await run();
    await mutex.release();
  },
  async "Redisson's pattern"(client, who, run) {
    const isMine = async () =>
      (await client.eval(REDISSON_LOCK, 1, 'mutex:redisson', LONG_MS, who)) === null || 'taken';
    await waitUntil('the lock is free', READY_MS, isMine, RETRY_MS);
    await run();
    await client.eval(REDISSON_UNLOCK, 2, 'mutex:redisson', 'redisson_lock__channel:{mutex:redisson}', who);
  },
};

for (const [name, underLock] of Object.entries(LOCKS)) {
  test.serial(`${name}: one holder at a time`, async (t) => {
    t.timeout(LONG_MS);
    const sum = `mutex:sum of ${name}`;
    const add = async (client: Redis, at: number): Promise<void> => {
      for (let turn = 0; turn < TURNS; turn++) {
        await underLock(
          client,
          `client ${at}`,
          async () => void (await client.set(sum, Number(await client.get(sum)) + 1)),
        );
      }
    };
    await Promise.all([0, 1, 2, 0].map((index) => open(t, index)).map(add));
    t.is(await open(t, 1).get(sum), `${4 * TURNS}`);
  });
}

test.serial('one node of three may die; without a majority nothing is done, and nothing was lost', async (t) => {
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
  for (const ask of [() => client.get(keys[0]), () => client.incr(keys[0]), () => client.flushall()])
    await t.throwsAsync(ask, down);
  const isTold = async () =>
    /strict keys that have no majority/.test(`${await client.call('DYNAMO', 'STATUS')}`) || 'not yet';
  await waitUntil('the status says so', READY_MS, isTold);
  void cluster.node(2).launch();
  await cluster.revive(1);
  await untilAll('on');
  t.deepEqual(
    await open(t, 1).mget(keys),
    keys.map(() => '1'),
  );
});

test.serial('a keyspace is available again when the line is gone from the configuration', async (t) => {
  t.timeout(LONG_MS);
  await cluster.restart(2, ['--keyspace', 'mutex: strict=no']);
  await untilAll('off');
  t.deepEqual(await open(t, 0).multi().get('mutex:string').set('other', 1).exec(), [
    [null, 'before'],
    [null, 'OK'],
  ]);
});
