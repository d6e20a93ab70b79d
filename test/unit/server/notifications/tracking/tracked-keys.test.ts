import test from 'ava';
import { TrackedKeys } from '../../../../../server/notifications/tracking/tracked-keys.js';

test('a tracked key records each client once, and take removes them', (t) => {
  const keys = new TrackedKeys<{ id: string }>(() => false);
  const [a, b] = [{ id: 'a' }, { id: 'b' }];
  for (const holder of [a, a, b, b]) keys.add('both', holder);
  keys.add('one', b);
  t.deepEqual([keys.size, keys.items, [...keys.names()][0]], [2, 3, 'both']);
  t.deepEqual(keys.take('both'), [a, b]);
  t.deepEqual(keys.take('both'), []);
  t.deepEqual([keys.size, keys.items], [1, 1]);
  t.deepEqual(keys.take('one'), [b]);
  keys.add('again', a);
  keys.clear();
  t.deepEqual([keys.size, keys.items, [...keys.names()][0]], [0, 0, undefined]);
});

test('disconnected clients do not accumulate in the tracking table', (t) => {
  const keys = new TrackedKeys<{ hasGone: boolean }>(({ hasGone }) => hasGone);
  const stay = Array.from({ length: 10 }, () => ({ hasGone: false }));
  for (let count = 0; count < 1000; count++) {
    for (const holder of [...stay, { hasGone: true }]) keys.add('k', holder);
    keys.add('another', { hasGone: true });
  }
  t.true(keys.items < 4 * stay.length);
  const left = keys.take('k').filter(({ hasGone }) => !hasGone);
  t.deepEqual(new Set(left), new Set(stay));
  t.is(keys.items, keys.take('another').length);
});
