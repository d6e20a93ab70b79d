import test from 'ava';
import { checkLocks, checkOperations, type Operation } from './leader-checks.js';

const APPENDED: Operation = {
  kind: 'append',
  key: 't',
  token: '1;',
  by: 'n1',
  startUs: 0,
  endUs: 10,
  outcome: 'done',
  reply: '2',
};
const ADDED: Operation = { ...APPENDED, kind: 'increment', key: 'n', reply: '1' };

function kinds(operations: readonly Operation[], held: string): (string | undefined)[] {
  const final = new Map(operations.map(({ key }) => [key, held]));
  return checkOperations(operations, final).map((violation) => violation.split(':')[0]);
}

test('the append check requires each acknowledged append exactly once, at the offset in its reply', (t) => {
  const second = { ...APPENDED, token: '2;', reply: '4' };
  t.deepEqual(kinds([APPENDED, second], '1;2;'), []);
  t.deepEqual(kinds([APPENDED, second], '2;'), ['lost', 'moved']);
  t.deepEqual(kinds([APPENDED, second], '1;2;1;'), ['twice']);
  t.deepEqual(kinds([APPENDED, { ...second, outcome: 'nothing' }], '1;2;'), ['refused, but there']);
  for (const held of ['1;', '1;2;']) t.deepEqual(kinds([APPENDED, { ...second, outcome: 'unknown' }], held), []);
});

test('the increment check requires each increment to count once and to get a distinct reply', (t) => {
  const second = { ...ADDED, reply: '2' };
  t.deepEqual(kinds([ADDED, second], '2'), []);
  t.deepEqual(kinds([ADDED, second], '1'), ['lost']);
  t.deepEqual(kinds([ADDED, second], '3'), ['twice']);
  t.deepEqual(kinds([ADDED, ADDED], '2'), ['same number']);
  for (const held of ['1', '2']) t.deepEqual(kinds([ADDED, { ...second, outcome: 'unknown' }], held), []);
});

test('the lock check detects overlapping holders', (t) => {
  const first = { key: 'l', by: 'n1', fromUs: 10, untilUs: 20 };
  t.deepEqual(checkLocks([{ ...first, fromUs: 20, untilUs: 30 }, first, { ...first, key: 'other' }]), []);
  t.is(checkLocks([first, { ...first, by: 'n2', fromUs: 19, untilUs: 30 }]).length, 1);
});
