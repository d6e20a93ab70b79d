import test from 'ava';
import { elementsOf } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { DEAD, LIVE } from '../../../../../cluster/storage/cache/record.js';
import { KeyCounts } from '../../../../../cluster/storage/counts/key-counts.js';

test('a partition is known to be empty only after a complete scan', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  t.false(counts.isEmpty(partition));
  counts.begin(partition);
  t.false(counts.isEmpty(partition), 'its scan has found nothing so far');
  counts.complete(partition);
  t.true(counts.isEmpty(partition));
  counts.add(partition, 0, LIVE, 1);
  t.false(counts.isEmpty(partition));
});

test('hasNoLiveKeys holds for a database that was flushed before the partition was counted', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  counts.clear(0);
  counts.begin(partition);
  counts.complete(partition);
  t.true(counts.hasNoLiveKeys(0, partition));
  counts.clear(0);
  t.false(counts.hasNoLiveKeys(0, partition), 'keys may have been written since the flush');
});

test('dead keys are counted across all databases', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  counts.begin(partition);
  counts.found(partition, 0, DEAD);
  counts.add(partition, 127, DEAD, 1);
  counts.complete(partition);
  t.is(counts.dead([partition]), 2);
});

test('elements do not count as keys, but make a partition non-empty', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  const elements = elementsOf(127);
  counts.begin(partition);
  counts.found(partition, elements, LIVE);
  counts.complete(partition);
  t.is(counts.live(127, [partition]), 0);
  t.is(counts.live(elements, [partition]), 1);
  t.false(counts.isEmpty(partition));
  counts.clear(127);
  t.true(counts.isEmpty(partition), 'elements are flushed with their database');
});
