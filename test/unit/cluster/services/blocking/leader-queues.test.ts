import test from 'ava';
import { Address } from '../../../../../cluster/ring/address.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { LeaderQueues, type QueueDependencies } from '../../../../../cluster/services/blocking/leader-queues.js';
import type { Outcome } from '../../../../../cluster/services/blocking/wait-queue.js';

const NODE = 'a' as NodeId;
const address = Address.of(0, Buffer.from('list'), 1);

/** What is done in this call, and in all that follow from it at once. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('whoever comes while the last one is being served is called when there is something', async (t) => {
  const calls: { readonly id: number; readonly end: (outcome: Outcome) => void }[] = [];
  let written: Parameters<QueueDependencies['listen']>[0];
  let isThere = true;
  const lines = new LeaderQueues({
    clock: { nowMs: () => 0, monotonicUs: () => 0 },
    timers: { every: () => ({ stop: () => undefined }) } as unknown as QueueDependencies['timers'],
    decodeKeys: () => [],
    mayHold: () => isThere,
    wake: ({ id }) => new Promise((end) => calls.push({ id, end })),
    listen(given) {
      written = given;
    },
  });
  lines.enter(NODE, [{ id: 1, type: 'list', address }]);
  await settled();
  isThere = false;
  lines.leave(NODE, [{ id: 1, type: 'list', address }]);
  lines.enter(NODE, [{ id: 2, type: 'list', address }]);
  calls[0]?.end('served');
  await settled();
  isThere = true;
  written?.(address);
  await settled();
  t.deepEqual(
    calls.map(({ id }) => id),
    [1, 2],
  );
});
