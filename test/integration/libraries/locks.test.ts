/**
 * Tests Redlock and redis-semaphore locks: a lock has at most one owner, and only the owner can release or extend it.
 */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';
import Redlock, { Lock } from 'redlock';
import { cluster } from '../shared-cluster.js';

/** Longer than any test. */
const LONG_MS = 600_000;
const SHORT_MS = 50;
const RETRY_MS = 20;
const LOCKERS = 6;
const ROUNDS = 5;

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index % cluster.nodes.length).port, '127.0.0.1');
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

function openRedlock(t: ExecutionContext, index: number): Redlock {
  return new Redlock([open(t, index)], { retryCount: -1, retryDelay: RETRY_MS, retryJitter: RETRY_MS / 2 });
}

function openMutex(client: Redis, name: string, lockTimeout = LONG_MS): Mutex {
  return new Mutex(client, name, { lockTimeout, acquireTimeout: LONG_MS, retryInterval: RETRY_MS, refreshInterval: 0 });
}

type UnderLock = (run: () => Promise<void>) => Promise<void>;

/** Increments a counter with plain `GET` and `SET`, which would lose updates if two clients held the lock at once. */
async function incrementUnderLock(
  t: ExecutionContext,
  key: string,
  lockerOf: (index: number) => UnderLock,
): Promise<void> {
  let inside = 0;
  const add = async (client: Redis, underLock: UnderLock): Promise<void> => {
    for (let round = 0; round < ROUNDS; round++) {
      await underLock(async () => {
        t.is(++inside, 1);
        await client.set(key, Number(await client.get(key)) + 1);
        inside--;
      });
    }
  };
  await Promise.all(Array.from({ length: LOCKERS }, (_, index) => add(open(t, index), lockerOf(index))));
  t.is(await open(t, 0).get(key), `${LOCKERS * ROUNDS}`);
}

test.serial('Redlock provides mutual exclusion across nodes', async (t) => {
  await incrementUnderLock(t, 'redlock:sum', (index) => {
    const redlock = openRedlock(t, index);
    // Half of the clients list the keys in reverse order.
    const keys = index % 2 === 0 ? ['redlock:a', 'redlock:b'] : ['redlock:b', 'redlock:a'];
    return (run) => redlock.using(keys, LONG_MS, run);
  });
});

test.serial('only the owner can release or extend a Redlock lock', async (t) => {
  const [first, second] = [openRedlock(t, 0), openRedlock(t, 1)];
  const once = { retryCount: 0 };
  const owned = await first.acquire(['owned:a', 'owned:b'], LONG_MS);
  await t.throwsAsync(second.acquire(['owned:b', 'owned:c'], LONG_MS, once), { name: 'ExecutionError' });
  t.is(await open(t, 2).exists('owned:a', 'owned:b', 'owned:c'), 2);

  const strangers = new Redlock([open(t, 1)], once);
  const claimed = new Lock(strangers, owned.resources, 'of a stranger', [], owned.expiration);
  await t.throwsAsync(claimed.extend(LONG_MS), { name: 'ExecutionError' });
  await t.throwsAsync(claimed.release(), { name: 'ExecutionError' });

  const extended = await owned.extend(2 * LONG_MS);
  t.true((await open(t, 2).pttl('owned:b')) > LONG_MS);
  await extended.release();
  await (await second.acquire(['owned:b', 'owned:c'], LONG_MS, once)).release();
});

test.serial('a Redlock lock expires, and a late release does not affect its next owner', async (t) => {
  const late = await new Redlock([open(t, 0)], { retryCount: 0 }).acquire(['ends'], SHORT_MS);
  const next = await openRedlock(t, 1).acquire(['ends'], LONG_MS);
  await t.throwsAsync(late.release(), { name: 'ExecutionError' });
  t.is(await open(t, 2).get('ends'), next.value);
  await next.release();
});

test.serial('a redis-semaphore mutex provides mutual exclusion across nodes', async (t) => {
  await incrementUnderLock(t, 'sum', (index) => {
    const mutex = openMutex(open(t, index), 'sum');
    return async (run) => {
      await mutex.acquire();
      await run();
      await mutex.release();
    };
  });
});

test.serial('only the owner can release or extend a redis-semaphore mutex', async (t) => {
  const [first, second] = [open(t, 0), open(t, 1)];
  const late = openMutex(first, 'owned', SHORT_MS);
  await late.acquire();
  const next = openMutex(second, 'owned');
  await next.acquire();
  await late.release();
  t.is(await first.get('mutex:owned'), next.identifier);

  const options = { lockTimeout: 2 * LONG_MS, refreshInterval: 0, acquiredExternally: true } as const;
  t.false(await new Mutex(first, 'owned', { ...options, identifier: 'of a stranger' }).tryAcquire());
  t.true((await first.pttl('mutex:owned')) <= LONG_MS);
  const handedOver = new Mutex(first, 'owned', { ...options, identifier: next.identifier });
  t.true(await handedOver.tryAcquire());
  t.true((await second.pttl('mutex:owned')) > LONG_MS);
  await handedOver.release();
  t.is(await second.exists('mutex:owned'), 0);
});
