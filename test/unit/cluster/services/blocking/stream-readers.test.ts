import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { READER_WAKE_CONCURRENCY } from '../../../../../cluster/services/blocking/limits.js';
import { StreamReaders } from '../../../../../cluster/services/blocking/stream-readers.js';
import type { Outcome, Waiter } from '../../../../../cluster/services/blocking/wait-queue.js';

const [A, B] = ['a', 'b'] as NodeId[];

function waiter(node: NodeId, id: number, renewedUs = 0): Waiter {
  return { node, id, renewedUs };
}

function wakeAll(readers: StreamReaders, outcome: Outcome): string[] {
  const names: string[] = [];
  for (let next = readers.nextToWake(); next !== undefined; next = readers.nextToWake()) {
    names.push(`${next.node}${next.id}`);
    readers.ended(next, outcome);
  }
  return names;
}

test('every stream reader is woken on arrival and on each write until it is served', (t) => {
  const readers = new StreamReaders();
  for (const one of [waiter(A, 1), waiter(B, 1), waiter(A, 2)]) readers.enter(one);
  t.deepEqual(wakeAll(readers, 'nothing'), ['a1', 'b1', 'a2']);
  t.deepEqual(wakeAll(readers, 'nothing'), []);
  readers.written();
  t.deepEqual(wakeAll(readers, 'served'), ['a1', 'b1', 'a2']);
  readers.written();
  t.deepEqual(wakeAll(readers, 'served'), []);
  t.is(readers.size, 0);
});

test('a new stream reader is woken alone, and a renewed one is not woken', (t) => {
  const readers = new StreamReaders();
  readers.enter(waiter(A, 1));
  wakeAll(readers, 'nothing');
  readers.enter(waiter(A, 1, 50));
  readers.enter(waiter(B, 7, 10));
  t.deepEqual(wakeAll(readers, 'nothing'), ['b7']);
  readers.expire(20);
  readers.written();
  t.deepEqual(wakeAll(readers, 'nothing'), ['a1']);
});

test('stream readers are woken with limited concurrency', (t) => {
  const readers = new StreamReaders();
  for (let id = 0; id <= READER_WAKE_CONCURRENCY; id++) readers.enter(waiter(A, id));
  const first = Array.from({ length: READER_WAKE_CONCURRENCY }, () => readers.nextToWake());
  t.false(first.includes(undefined));
  t.is(readers.nextToWake(), undefined);
  readers.ended(first[0] as Waiter, 'served');
  t.is(readers.nextToWake()?.id, READER_WAKE_CONCURRENCY);
});
