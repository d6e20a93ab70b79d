/** Semaphores of redis-semaphore: never more holders than there are places, while nodes die too. */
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
import { throughAKill, untilCertain } from './through-a-kill.js';

/** Longer than any test. */
const LONG_MS = 600_000;
/** After this a place is free again whose holder does not know that it has it. */
const FORGOTTEN_MS = 60_000;
const SHORT_MS = 50;
const RETRY_MS = 20;
const PLACES = 5;
const VICTIM = 2;

const PATIENT: LockOptions = {
  lockTimeout: LONG_MS,
  acquireTimeout: LONG_MS,
  retryInterval: RETRY_MS,
  refreshInterval: 0,
};
const ONCE: LockOptions = { ...PATIENT, acquireAttemptsLimit: 1 };

function open(t: ExecutionContext, index: number): Redis {
  const client = new Redis(cluster.node(index % cluster.nodes.length).port, '127.0.0.1');
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

/** The kinds of locks, how many can hold one, and how to make one. */
const KINDS = [
  {
    name: 'Semaphore',
    holders: PLACES,
    make: (client: Redis, key: string, options: LockOptions) => new Semaphore(client, key, PLACES, options),
  },
  {
    name: 'MultiSemaphore',
    holders: 2,
    make: (client: Redis, key: string, options: LockOptions) => new MultiSemaphore(client, key, PLACES, 2, options),
  },
  {
    name: 'RedlockMutex',
    holders: 1,
    make: (client: Redis, key: string, options: LockOptions) => new RedlockMutex([client], key, options),
  },
  {
    name: 'RedlockSemaphore',
    holders: PLACES,
    make: (client: Redis, key: string, options: LockOptions) => new RedlockSemaphore([client], key, PLACES, options),
  },
  {
    name: 'RedlockMultiSemaphore',
    holders: 2,
    make: (client: Redis, key: string, options: LockOptions) =>
      new RedlockMultiSemaphore([client], key, PLACES, 2, options),
  },
];

for (const { name, holders, make } of KINDS) {
  test.serial(
    `redis-semaphore: a ${name} that is full admits a client only after a release, through any node`,
    async (t) => {
      const tries = Array.from({ length: holders + 3 }, (_, index) => make(open(t, index), name, ONCE));
      const taken = await Promise.all(tries.map((one) => one.tryAcquire()));
      t.is(taken.filter((isTaken) => isTaken).length, holders);

      const late = make(open(t, 1), name, PATIENT);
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
    const held = make(open(t, 0), key, PATIENT);
    await held.acquire();
    const takeOver = (identifier: string) =>
      make(open(t, 1), key, { ...PATIENT, identifier, acquiredExternally: true });
    t.false(await takeOver('of a stranger').tryAcquire());
    const heir = takeOver(held.identifier);
    t.true(await heir.tryAcquire());
    await heir.release();
    t.is(await open(t, 2).exists(`semaphore:${key}`, `mutex:${key}`), 0);
  });

  test.serial(`redis-semaphore: places in a ${name} are free again after their time`, async (t) => {
    const key = `${name} with an end`;
    for (let index = 0; index < 2 * holders; index++) {
      await make(open(t, index), key, { ...PATIENT, lockTimeout: SHORT_MS }).acquire();
    }
    t.pass();
  });
}

test.serial(
  'redis-semaphore: there are never more in a Semaphore than it has places while another node is killed',
  async (t) => {
    const clients = [open(t, 0), open(t, 1)];
    let inside = 0;
    let most = 0;
    await throughAKill(cluster, VICTIM, async (index) => {
      const client = clients[index % clients.length];
      if (client === undefined) return;
      const semaphore = new Semaphore(client, 'through a kill', PLACES, { ...PATIENT, lockTimeout: FORGOTTEN_MS });
      await untilCertain(() => semaphore.acquire());
      most = Math.max(most, ++inside);
      await client.incr('entered').catch(() => undefined);
      inside--;
      await untilCertain(() => semaphore.release());
    });
    t.true(most <= PLACES, `${most} were in it`);
  },
);
