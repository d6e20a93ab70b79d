import test from 'ava';
import type { Outcome } from './lead-record.js';
import { type ListsUse, type RegisterUse, wrongLists, wrongRegisters } from './one-server.js';

function set(value: string, start: number, end: number, outcome: Outcome = 'done'): RegisterUse {
  return { by: 'a', start, end, outcome, key: 'k', writes: true, value };
}

function get(value: string, start: number, end: number): RegisterUse {
  return { ...set(value, start, end), writes: false };
}

/** Each letter is a token. */
function use(
  start: number,
  end: number,
  seen: Record<string, string>,
  added = {},
  outcome: Outcome = 'done',
): ListsUse {
  return { by: 'a', start, end, outcome, seen: listsOf(seen), added: new Map(Object.entries(added)) };
}

function listsOf(texts: Record<string, string>): Map<string, string[]> {
  return new Map(Object.entries(texts).map(([key, text]) => [key, [...text]]));
}

function kinds(wrong: readonly string[]): string {
  return [...new Set(wrong.map((text) => text.split(':')[0]))].join();
}

test('what overlaps may come in either order, and a write in doubt at any later time', (t) => {
  t.deepEqual(wrongRegisters([set('a', 0, 10), get('', 1, 2), get('a', 3, 4), set('b', 2, 9), get('b', 11, 12)]), []);
  t.deepEqual(wrongRegisters([set('a', 0, 1, 'unknown'), set('b', 2, 3), get('b', 4, 5), get('a', 6, 7)]), []);
});

test('an old value, one that comes back, and one that was refused are found', (t) => {
  t.is(kinds(wrongRegisters([set('a', 0, 1), get('', 2, 3)])), 'not linearizable');
  t.is(kinds(wrongRegisters([set('a', 0, 1), set('b', 2, 20), get('b', 3, 4), get('a', 5, 6)])), 'not linearizable');
  t.is(kinds(wrongRegisters([set('a', 0, 1, 'nothing'), get('a', 2, 3)])), 'never written');
  t.is(kinds(wrongRegisters([get('a', 0, 1), set('a', 2, 3)])), 'never written');
});

test('transactions that have an order pass', (t) => {
  const uses = [
    use(0, 5, { x: '' }, { x: 'a', y: 'b' }),
    use(1, 2, { x: '', y: '' }),
    use(3, 4, {}, { x: 'c' }, 'unknown'),
  ];
  t.deepEqual(wrongLists([...uses, use(6, 7, { x: 'a', y: 'b' })], listsOf({ x: 'ac', y: 'b' })), []);
});

test('a part of a transaction, a skew, an old read and an undone write are found', (t) => {
  const [both, final] = [use(0, 5, {}, { x: 'a', y: 'b' }), listsOf({ x: 'a', y: 'b' })];
  t.is(kinds(wrongLists([{ ...both, outcome: 'unknown' }], listsOf({ x: 'a' }))), 'lost');
  t.is(kinds(wrongLists([{ ...both, outcome: 'nothing' }], final)), 'refused, but there');
  t.is(kinds(wrongLists([both, use(1, 2, { x: 'a', y: '' })], final)), 'no order');
  t.is(kinds(wrongLists([both, use(6, 7, { x: '' })], final)), 'no order');
  t.is(kinds(wrongLists([use(0, 5, { y: '' }, { x: 'a' }), use(0, 5, { x: '' }, { y: 'b' })], final)), 'no order');
  t.is(kinds(wrongLists([both, use(1, 2, { x: 'c' })], final)), 'undone');
});
