import test from 'ava';
import type { Outcome } from './leader-checks.js';
import { checkLinearizable, checkSerializable, type ListOp, type RegisterOp } from './linearizability.js';

function set(value: string, start: number, end: number, outcome: Outcome = 'done'): RegisterOp {
  return { by: 'a', start, end, outcome, key: 'k', writes: true, value };
}

function get(value: string, start: number, end: number): RegisterOp {
  return { ...set(value, start, end), writes: false };
}

/** Each letter is a token. */
function use(start: number, end: number, seen: Record<string, string>, added = {}, outcome: Outcome = 'done'): ListOp {
  return { by: 'a', start, end, outcome, seen: listsOf(seen), added: new Map(Object.entries(added)) };
}

function listsOf(texts: Record<string, string>): Map<string, string[]> {
  return new Map(Object.entries(texts).map(([key, text]) => [key, [...text]]));
}

function kinds(wrong: readonly string[]): string {
  return [...new Set(wrong.map((text) => text.split(':')[0]))].join();
}

test('the register check allows concurrent operations in either order, and an in-doubt write at any later time', (t) => {
  t.deepEqual(
    checkLinearizable([set('a', 0, 10), get('', 1, 2), get('a', 3, 4), set('b', 2, 9), get('b', 11, 12)]),
    [],
  );
  t.deepEqual(checkLinearizable([set('a', 0, 1, 'unknown'), set('b', 2, 3), get('b', 4, 5), get('a', 6, 7)]), []);
});

test('the register check detects stale, reappearing and rejected values', (t) => {
  t.is(kinds(checkLinearizable([set('a', 0, 1), get('', 2, 3)])), 'not linearizable');
  t.is(kinds(checkLinearizable([set('a', 0, 1), set('b', 2, 20), get('b', 3, 4), get('a', 5, 6)])), 'not linearizable');
  t.is(kinds(checkLinearizable([set('a', 0, 1, 'nothing'), get('a', 2, 3)])), 'never written');
  t.is(kinds(checkLinearizable([get('a', 0, 1), set('a', 2, 3)])), 'never written');
});

test('the list check accepts serializable transactions', (t) => {
  const uses = [
    use(0, 5, { x: '' }, { x: 'a', y: 'b' }),
    use(1, 2, { x: '', y: '' }),
    use(3, 4, {}, { x: 'c' }, 'unknown'),
  ];
  t.deepEqual(checkSerializable([...uses, use(6, 7, { x: 'a', y: 'b' })], listsOf({ x: 'ac', y: 'b' })), []);
});

test('the list check detects partial transactions, write skew, stale reads and undone writes', (t) => {
  const [both, final] = [use(0, 5, {}, { x: 'a', y: 'b' }), listsOf({ x: 'a', y: 'b' })];
  t.is(kinds(checkSerializable([{ ...both, outcome: 'unknown' }], listsOf({ x: 'a' }))), 'lost');
  t.is(kinds(checkSerializable([{ ...both, outcome: 'nothing' }], final)), 'refused, but there');
  t.is(kinds(checkSerializable([both, use(1, 2, { x: 'a', y: '' })], final)), 'no order');
  t.is(kinds(checkSerializable([both, use(6, 7, { x: '' })], final)), 'no order');
  t.is(
    kinds(checkSerializable([use(0, 5, { y: '' }, { x: 'a' }), use(0, 5, { x: '' }, { y: 'b' })], final)),
    'no order',
  );
  t.is(kinds(checkSerializable([both, use(1, 2, { x: 'c' })], final)), 'undone');
});
