/** Tests that redis-semaphore never has more holders than permits, even when a node is killed. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import {
  type LockOptions,
  MultiSemaphore,
  RedlockMultiSemaphore,
  RedlockMutex,
  RedlockSemaphore,
  Semaphore,
} from 'redis-semaphore';
import { cluster } from '../shared-cluster.js';
import { retryInDoubt, runWithNodeKill } from './run-with-node-kill.js';

/** Longer than any test. */
const LONG_MS = 600_000;
/** Lock timeout that frees a permit whose holder never learned that its acquire succeeded. */
const ORPHAN_TIMEOUT_MS = 60_000;
const SHORT_MS = 50;
const RETRY_MS = 20;
const PERMITS = 5;
const VICTIM = 2;

const BLOCKING: LockOptions = {
  lockTimeout: LONG_MS,
  acquireTimeout: LONG_MS,
  retryInterval: RETRY_MS,
  refreshInterval: 0,
};
const ONCE: LockOptions = { ...BLOCKING, acquireAttemptsLimit: 1 };

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index % cluster.nodes.length).port, '127.0.0.1');
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

/** Each lock type with its maximum number of holders and a factory. */
const KINDS = [
  {
    name: 'Semaphore',
    holders: PERMITS,
    make: (client: Redis, key: string, options: LockOptions) => new Semaphore(client, key, PERMITS, options),
  },
  {
    name: 'MultiSemaphore',
    holders: 2,
    make: (client: Redis, key: string, options: LockOptions) => new MultiSemaphore(client, key, PERMITS, 2, options),
  },
  {
    name: 'RedlockMutex',
    holders: 1,
    make: (client: Redis, key: string, options: LockOptions) => new RedlockMutex([client], key, options),
  },
  {
    name: 'RedlockSemaphore',
    holders: PERMITS,
    make: (client: Redis, key: string, options: LockOptions) => new RedlockSemaphore([client], key, PERMITS, options),
  },
  {
    name: 'RedlockMultiSemaphore',
    holders: 2,
    make: (client: Redis, key: string, options: LockOptions) =>
      new RedlockMultiSemaphore([client], key, PERMITS, 2, options),
  },
];

for (const { name, holders, make } of KINDS) {
  test.serial(
    `redis-semaphore: a ${name} that is full admits a client only after a release, through any node`,
    async (t) => {
      const tries = Array.from({ length: holders + 3 }, (_, index) => make(open(t, index), name, ONCE));
      const taken = await Promise.all(tries.map((one) => one.tryAcquire()));
      t.is(taken.filter((isTaken) => isTaken).length, holders);

      const late = make(open(t, 1), name, BLOCKING);
      const waiting = late.acquire();
      t.false(await make(open(t, 2), name, ONCE).tryAcquire());
      await tries[taken.indexOf(true)]?.release();
      await waiting;
      t.true(late.isAcquired);
      t.false(await make(open(t, 0), name, ONCE).tryAcquire());
    },
  );

  test.serial(`redis-semaphore: only the holder of a ${name} can transfer it`, async (t) => {
    const key = `${name} to hand over`;
    const held = make(open(t, 0), key, BLOCKING);
    await held.acquire();
    const takeOver = (identifier: string) =>
      make(open(t, 1), key, { ...BLOCKING, identifier, acquiredExternally: true });
    t.false(await takeOver('of a stranger').tryAcquire());
    const successor = takeOver(held.identifier);
    t.true(await successor.tryAcquire());
    await successor.release();
    t.is(await open(t, 2).exists(`semaphore:${key}`, `mutex:${key}`), 0);
  });

  test.serial(`redis-semaphore: permits of a ${name} are freed after the lock timeout`, async (t) => {
    const key = `${name} with an end`;
    for (let index = 0; index < 2 * holders; index++) {
      await make(open(t, index), key, { ...BLOCKING, lockTimeout: SHORT_MS }).acquire();
    }
    t.pass();
  });
}

test.serial(
  'redis-semaphore: a Semaphore never has more holders than permits while another node is killed',
  async (t) => {
    const clients = [open(t, 0), open(t, 1)];
    let inside = 0;
    let peak = 0;
    await runWithNodeKill(cluster, VICTIM, async (index) => {
      const client = clients[index % clients.length];
      if (client === undefined) return;
      const semaphore = new Semaphore(client, 'through a kill', PERMITS, {
        ...BLOCKING,
        lockTimeout: ORPHAN_TIMEOUT_MS,
      });
      await retryInDoubt(() => semaphore.acquire());
      peak = Math.max(peak, ++inside);
      await client.incr('entered').catch(() => undefined);
      inside--;
      await retryInDoubt(() => semaphore.release());
    });
    t.true(peak <= PERMITS, `${peak} concurrent holders`);
  },
);
