import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { READERS_CALLED_MAX } from '../../../../../cluster/services/blocking/limits.js';
import type { Outcome, Waiter } from '../../../../../cluster/services/blocking/line.js';
import { Readers } from '../../../../../cluster/services/blocking/readers.js';

const [A, B] = ['a', 'b'] as NodeId[];

function waiter(node: NodeId, id: number, heardUs = 0): Waiter {
  return { node, id, heardUs };
}

function called(readers: Readers, outcome: Outcome): string[] {
  const names: string[] = [];
  for (let next = readers.call(); next !== undefined; next = readers.call()) {
    names.push(`${next.node}${next.id}`);
    readers.ended(next, outcome);
  }
  return names;
}

test('every reader hears of what comes, and of each write until it has got something', (t) => {
  const readers = new Readers();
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
  const readers = new Readers();
  readers.enter(waiter(A, 1));
  called(readers, 'nothing');
  readers.enter(waiter(A, 1, 50));
  readers.enter(waiter(B, 7, 10));
  t.deepEqual(called(readers, 'nothing'), ['b7']);
  readers.forget(20);
  readers.written();
  t.deepEqual(called(readers, 'nothing'), ['a1']);
});

test('some readers are called at a time, and the others when these have ended', (t) => {
  const readers = new Readers();
  for (let id = 0; id <= READERS_CALLED_MAX; id++) readers.enter(waiter(A, id));
  const first = Array.from({ length: READERS_CALLED_MAX }, () => readers.call());
  t.false(first.includes(undefined));
  t.is(readers.call(), undefined);
  t.true(readers.ended(first[0] as Waiter, 'served'));
  t.is(readers.call()?.id, READERS_CALLED_MAX);
});
