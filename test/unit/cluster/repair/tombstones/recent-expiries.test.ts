import test from 'ava';
import { RECENT_FIELDS_MAX } from '../../../../../cluster/repair/tombstones/limits.js';
import { RecentExpiries } from '../../../../../cluster/repair/tombstones/recent-expiries.js';

test('a field is remembered for as long as a slow write could bring its deadline', (t) => {
  const recent = new RecentExpiries(0);
  recent.add('h', 'ab', 100);
  recent.trim(99);
  t.deepEqual(
    [recent.has('h', 'ab', 100), recent.has('h', 'ab', 101), recent.has('ha', 'b', 100)],
    [true, false, false],
  );
  recent.trim(100);
  t.false(recent.has('h', 'ab', 100));
  t.is(recent.sinceMs, 100);
});

test('fields that are forgotten at the cap cannot count as new', (t) => {
  const recent = new RecentExpiries(0);
  for (let at = 0; at <= RECENT_FIELDS_MAX; at++) recent.add('h', `f${at}`, at === 0 ? 100 : 200);
  recent.trim(0);
  t.false(recent.has('h', 'f0', 100));
  t.is(recent.sinceMs, 100);
});
