import test from 'ava';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { LeaderQueues, type QueueDependencies } from '../../../../../cluster/services/blocking/leader-queues.js';
import type { Outcome } from '../../../../../cluster/services/blocking/wait-queue.js';

const NODE = 'a' as NodeId;
const address = new Partitioner(1).addressOf(0, Buffer.from('list'));

function flushPromises(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('a waiter that arrives while the last one is being served is woken by the next write', async (t) => {
  const wakeUps: { readonly id: number; readonly end: (outcome: Outcome) => void }[] = [];
  let written: Parameters<QueueDependencies['listen']>[0];
  let hasElement = true;
  const queues = new LeaderQueues({
    clock: { nowMs: () => 0, monotonicUs: () => 0 },
    timers: { every: () => ({ stop: () => undefined }) } as unknown as QueueDependencies['timers'],
    decodeKeys: () => [],
    mayHold: () => hasElement,
    missesWrites: () => false,
    versionOf: () => 0,
    wake: ({ id }) => new Promise((end) => wakeUps.push({ id, end })),
    listen(given) {
      written = given;
    },
  });
  queues.enter(NODE, [{ id: 1, type: 'list', address }]);
  await flushPromises();
  hasElement = false;
  queues.leave(NODE, [{ id: 1, type: 'list', address }]);
  queues.enter(NODE, [{ id: 2, type: 'list', address }]);
  wakeUps[0]?.end('served');
  await flushPromises();
  hasElement = true;
  written?.(address);
  await flushPromises();
  t.deepEqual(
    wakeUps.map(({ id }) => id),
    [1, 2],
  );
});

test('a leader that may miss writes wakes a stream reader at each renewal', async (t) => {
  let [wakeUps, missesWrites] = [0, false];
  const queues = new LeaderQueues({
    clock: { nowMs: () => 0, monotonicUs: () => 0 },
    timers: { every: () => ({ stop: () => undefined }) } as unknown as QueueDependencies['timers'],
    decodeKeys: () => [],
    mayHold: () => true,
    missesWrites: () => missesWrites,
    versionOf: () => 0,
    wake: async () => {
      wakeUps++;
      return 'nothing';
    },
    listen: () => undefined,
  });
  const renew = async (): Promise<number> => {
    queues.enter(NODE, [{ id: 1, type: 'stream', address }]);
    await flushPromises();
    return wakeUps;
  };
  t.deepEqual([await renew(), await renew()], [1, 1]);
  missesWrites = true;
  t.deepEqual([await renew(), await renew()], [2, 3]);
});
