import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { FifoQueue, type Waiter } from '../../../../../cluster/services/blocking/wait-queue.js';

const [A, B] = ['a', 'b'] as NodeId[];

function waiter(node: NodeId, id: number, renewedUs = 0): Waiter {
  return { node, id, renewedUs };
}

function queueOf(...waiters: readonly Waiter[]): FifoQueue {
  const queue = new FifoQueue();
  for (const one of waiters) queue.enter(one);
  return queue;
}

/** Serves every waiter and returns their ids in wake-up order. */
function serveAll(queue: FifoQueue): number[] {
  const ids: number[] = [];
  for (let next = queue.nextToWake(); next !== undefined; next = queue.nextToWake()) {
    ids.push(next.id);
    queue.ended(next, 'served');
  }
  return ids;
}

test('waiters are woken in the order they blocked, even if registered out of order', (t) => {
  t.deepEqual(serveAll(queueOf(waiter(A, 1), waiter(B, 3), waiter(A, 2), waiter(B, 4))), [1, 2, 3, 4]);
});

test('a renewed waiter keeps its position', (t) => {
  const queue = queueOf(waiter(A, 1), waiter(B, 1));
  queue.enter(waiter(A, 1, 50));
  t.is(queue.size, 2);
  t.is(queue.nextToWake()?.node, A);
});

test('the first waiter is woken again if it found nothing but a write came meanwhile', (t) => {
  const queue = queueOf(waiter(A, 1), waiter(B, 2));
  t.is(queue.nextToWake()?.id, 1);
  queue.written();
  t.is(queue.nextToWake(), undefined);
  queue.ended(waiter(A, 1), 'nothing');
  t.is(queue.nextToWake()?.id, 1);
  queue.ended(waiter(A, 1), 'nothing');
  t.is(queue.nextToWake(), undefined);
  queue.leave(A, 1);
  t.is(queue.nextToWake()?.id, 2);
});

test('a waiter that left or expired is not woken', (t) => {
  const queue = queueOf(waiter(A, 1), waiter(B, 2, 100), waiter(B, 3));
  queue.leave(B, 3);
  queue.expire(50);
  t.deepEqual(serveAll(queue), [2]);
  t.is(queue.size, 0);
});
