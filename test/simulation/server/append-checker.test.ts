import test from 'ava';
import { atomicityViolations, isolationViolations, type Operation, type Transaction } from './append-checker.js';

const append = (key: string, value: string): Operation => ({ kind: 'append', key, value });
const read = (key: string, ...values: string[]): Operation => ({ kind: 'read', key, values });

/** By default, all transactions are acknowledged and overlap in time. */
function transaction(name: string, operations: Operation[], rest: Partial<Transaction> = {}): Transaction {
  return { name, outcome: 'ok', operations, sentUs: 0, endedUs: 10, ...rest };
}

function violations(history: Transaction[], final: Record<string, string[]>): string[] {
  const lists = new Map(Object.entries(final));
  return [...atomicityViolations(history, lists), ...isolationViolations(history, lists)];
}

test('the append checker accepts a serial history in which unknown outcomes go either way', (t) => {
  const history = [
    transaction('A', [read('x'), append('x', 'a1'), append('y', 'a2'), read('x', 'a1')]),
    transaction('B', [append('x', 'b1'), append('y', 'b2')], { outcome: 'unknown' }),
    transaction('C', [append('x', 'c1'), append('y', 'c2')], { outcome: 'unknown' }),
    transaction('D', [read('x', 'a1', 'b1'), read('y', 'a2', 'b2')], { sentUs: 20, endedUs: 30 }),
  ];
  t.deepEqual(violations(history, { x: ['a1', 'b1'], y: ['a2', 'b2'] }), []);
});

test('the append checker finds writes in opposite orders', (t) => {
  const history = [
    transaction('A', [append('x', 'a1'), append('y', 'a2')]),
    transaction('B', [append('x', 'b1'), append('y', 'b2')]),
  ];
  t.deepEqual(violations(history, { x: ['a1', 'b1'], y: ['b2', 'a2'] }), ['dependency cycle: A -ww-> B -ww-> A']);
});

test('the append checker finds a read of half a transaction', (t) => {
  const history = [
    transaction('A', [append('x', 'a1'), append('y', 'a2')]),
    transaction('B', [read('x', 'a1'), read('y')]),
  ];
  t.deepEqual(violations(history, { x: ['a1'], y: ['a2'] }), ['dependency cycle: A -wr-> B -rw-> A']);
});

test('the append checker finds write skew', (t) => {
  const history = [transaction('A', [read('x'), append('y', 'a')]), transaction('B', [read('y'), append('x', 'b')])];
  t.deepEqual(violations(history, { x: ['b'], y: ['a'] }), ['dependency cycle: A -rw-> B -rw-> A']);
});

test('the append checker finds a stale read, but only of an acknowledged write', (t) => {
  const stale = transaction('B', [read('x')], { sentUs: 20, endedUs: 30 });
  const write = [append('x', 'a')];
  t.deepEqual(violations([transaction('A', write), stale], { x: ['a'] }), ['dependency cycle: A -rt-> B -rw-> A']);
  t.deepEqual(violations([transaction('A', write, { outcome: 'unknown' }), stale], { x: ['a'] }), []);
});

test('the append checker finds reads that no serial order explains', (t) => {
  const writes = [transaction('A', [append('x', 'a')]), transaction('B', [append('x', 'b')])];
  t.deepEqual(violations([...writes, transaction('C', [read('x', 'b')])], { x: ['a', 'b'] }), [
    'incompatible order: C read [b] from x, which ends as [a,b]',
  ]);
  t.deepEqual(violations([transaction('A', [append('x', 'a'), read('x')])], { x: ['a'] }), [
    'own write misread: A read [] from x',
  ]);
});

test('the append checker finds partial, lost, repeated, invented and refused writes', (t) => {
  const history = [
    transaction('A', [append('x', 'a1'), append('y', 'a2')], { outcome: 'unknown' }),
    transaction('B', [append('x', 'b')]),
    transaction('C', [append('y', 'c')], { outcome: 'refused' }),
  ];
  t.deepEqual(violations(history, { x: ['a1', 'a1'], y: ['c', 'z'] }), [
    'applied twice: x has a1 again',
    'invented value: y has z',
    'partial transaction: A (unknown) lacks a2 in y',
    'lost write: B lacks b in x',
    'refused but applied: C',
  ]);
});
