import test from 'ava';
import { checkLists, findCycle, type Lists, type Transaction } from './serializability.js';

/** By default, all transactions are concurrent. */
function transaction(
  name: string,
  adds: string,
  saw: Record<string, string>,
  startUs = 0,
  endUs?: number,
): Transaction {
  return { name, adds: [...adds], saw: lists(saw), startUs, endUs: endUs ?? 100 };
}

function lists(names: Record<string, string>): Lists {
  return new Map(Object.entries(names).map(([key, all]) => [key, [...all]]));
}

test('the serializability checker detects lost, duplicated and partly applied transactions', (t) => {
  const all = [
    transaction('1', 'xy', {}),
    transaction('2', 'x', {}),
    { ...transaction('3', 'y', {}), endUs: undefined },
  ];
  t.deepEqual(checkLists(all, lists({ x: '12', y: '1' })), []);
  t.regex(checkLists(all, lists({ x: '12', y: '' }))[0] ?? '', /^in part: 1 of 2 keys have 1/);
  t.regex(checkLists(all, lists({ x: '1', y: '1' }))[0] ?? '', /^lost: 2/);
  t.regex(checkLists(all, lists({ x: '122', y: '1' }))[0] ?? '', /^twice: 2/);
});

test('the serializability checker detects appends in opposite orders in two lists', (t) => {
  const all = [transaction('1', 'xy', {}), transaction('2', 'xy', {})];
  t.is(findCycle(all, lists({ x: '12', y: '12' })), undefined);
  t.is(findCycle(all, lists({ x: '12', y: '21' })), '1 is before it in x, 2 is before it in y');
});

test('the serializability checker detects write skew', (t) => {
  const all = [transaction('1', 'x', { y: '' }), transaction('2', 'y', { x: '' })];
  const final = lists({ x: '1', y: '2' });
  t.regex(findCycle(all, final) ?? '', /^1 did not see it in y, 2 did not see it in x$/);
  t.is(findCycle([transaction('1', 'x', { y: '' }), transaction('2', 'y', { x: '1' })], final), undefined);
});

test('the serializability checker detects stale reads and reads of uncommitted values', (t) => {
  const final = lists({ x: '1' });
  const writer = transaction('1', 'x', {}, 0, 10);
  t.is(findCycle([writer, transaction('2', '', { x: '' }, 5, 20)], final), undefined);
  t.regex(
    findCycle([writer, transaction('2', '', { x: '' }, 15, 20)], final) ?? '',
    /^1 was over before it, 2 did not see it in x$/,
  );
  t.is(findCycle([writer, transaction('2', '', { x: '7' })], final), '2 saw 7 in x: 1');
});
