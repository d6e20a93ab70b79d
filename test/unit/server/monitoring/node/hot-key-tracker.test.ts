import test from 'ava';
import { HotKeyTracker } from '../../../../../server/monitoring/node/hot-key-tracker.js';

test('merging sums the totals and leaves the source unchanged', (t) => {
  const [source, sum] = [new HotKeyTracker<'calls'>(), new HotKeyTracker<'calls'>()];
  source.add('a', { calls: 2 });
  sum.addAll(source);
  sum.addAll(source);
  t.deepEqual(sum.ranking('calls'), [['a', { calls: 4 }]]);
  t.deepEqual(source.ranking('calls'), [['a', { calls: 2 }]]);
});

test('a tracker above its limit keeps the hottest keys of each metric', (t) => {
  const tracker = new HotKeyTracker<'us' | 'bytes'>();
  const keys = () => tracker.ranking('us').map(([key]) => key);
  for (let us = 1; us <= 5; us++) tracker.add(`key${us}`, { us, bytes: 10 - us });
  tracker.trim(5, ['us', 'bytes']);
  t.is(keys().length, 5);
  tracker.trim(4, ['us', 'bytes']);
  t.deepEqual(keys(), ['key5', 'key1']);
});
