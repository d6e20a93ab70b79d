import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { FifoQueue, type Waiter } from '../../../../../cluster/services/blocking/wait-queue.js';

const [A, B] = ['a', 'b'] as NodeId[];

function waiter(node: NodeId, id: number, renewedUs = 0): Waiter {
  return { node, id, renewedUs };
}

function lineOf(...waiters: readonly Waiter[]): FifoQueue {
  const line = new FifoQueue();
  for (const one of waiters) line.enter(one);
  return line;
}

/** Who is served, one after the other, if there is always more. */
function served(line: FifoQueue): number[] {
  const ids: number[] = [];
  for (let next = line.nextToWake(); next !== undefined; next = line.nextToWake()) {
    ids.push(next.id);
    line.ended(next, 'served');
  }
  return ids;
}

test('whoever came first is called first, also if its node tells of it later', (t) => {
  t.deepEqual(served(lineOf(waiter(A, 1), waiter(B, 3), waiter(A, 2), waiter(B, 4))), [1, 2, 3, 4]);
});

test('whoever is told of again keeps its place', (t) => {
  const line = lineOf(waiter(A, 1), waiter(B, 1));
  line.enter(waiter(A, 1, 50));
  t.is(line.size, 2);
  t.is(line.nextToWake()?.node, A);
});

test('one is called at a time, and what comes meanwhile is for the same one if it found nothing', (t) => {
  const line = lineOf(waiter(A, 1), waiter(B, 2));
  t.is(line.nextToWake()?.id, 1);
  t.is(line.nextToWake(), undefined);
  t.true(line.ended(waiter(A, 1), 'nothing'));
  t.is(line.nextToWake()?.id, 1);
  t.false(line.ended(waiter(A, 1), 'nothing'));
  t.is(line.nextToWake()?.id, 1);
  t.true(line.ended(waiter(A, 1), 'gone'));
  t.is(line.nextToWake()?.id, 2);
});

test('whoever leaves, or was not told of for long, is not called', (t) => {
  const line = lineOf(waiter(A, 1), waiter(B, 2, 100), waiter(B, 3));
  line.leave(B, 3);
  line.expire(50);
  t.deepEqual(served(line), [2]);
  t.is(line.size, 0);
});
