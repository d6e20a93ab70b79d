import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { READER_WAKE_CONCURRENCY } from '../../../../../cluster/services/blocking/limits.js';
import { StreamReaders } from '../../../../../cluster/services/blocking/stream-readers.js';
import type { Outcome, Waiter } from '../../../../../cluster/services/blocking/wait-queue.js';

const [A, B] = ['a', 'b'] as NodeId[];

function waiter(node: NodeId, id: number, renewedUs = 0): Waiter {
  return { node, id, renewedUs };
}

function called(readers: StreamReaders, outcome: Outcome): string[] {
  const names: string[] = [];
  for (let next = readers.nextToWake(); next !== undefined; next = readers.nextToWake()) {
    names.push(`${next.node}${next.id}`);
    readers.ended(next, outcome);
  }
  return names;
}

test('every reader hears of what comes, and of each write until it has got something', (t) => {
  const readers = new StreamReaders();
  for (const one of [waiter(A, 1), waiter(B, 1), waiter(A, 2)]) readers.enter(one);
  t.deepEqual(called(readers, 'nothing'), ['a1', 'b1', 'a2']);
  t.deepEqual(called(readers, 'nothing'), []);
  readers.written();
  t.deepEqual(called(readers, 'served'), ['a1', 'b1', 'a2']);
  readers.written();
  t.deepEqual(called(readers, 'served'), []);
  t.is(readers.size, 0);
});

test('a new reader is called alone, and one that is told of again is not', (t) => {
  const readers = new StreamReaders();
  readers.enter(waiter(A, 1));
  called(readers, 'nothing');
  readers.enter(waiter(A, 1, 50));
  readers.enter(waiter(B, 7, 10));
  t.deepEqual(called(readers, 'nothing'), ['b7']);
  readers.expire(20);
  readers.written();
  t.deepEqual(called(readers, 'nothing'), ['a1']);
});

test('some readers are called at a time, and the others when these have ended', (t) => {
  const readers = new StreamReaders();
  for (let id = 0; id <= READER_WAKE_CONCURRENCY; id++) readers.enter(waiter(A, id));
  const first = Array.from({ length: READER_WAKE_CONCURRENCY }, () => readers.nextToWake());
  t.false(first.includes(undefined));
  t.is(readers.nextToWake(), undefined);
  t.true(readers.ended(first[0] as Waiter, 'served'));
  t.is(readers.nextToWake()?.id, READER_WAKE_CONCURRENCY);
});
