import test from 'ava';
import { elementsOf } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { DEAD, LIVE } from '../../../../../cluster/storage/cache/record.js';
import { KeyCounts } from '../../../../../cluster/storage/counts/key-counts.js';

test('a partition is known to be empty only once all of it was looked at', (t) => {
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

test('a partition is known to have none of a database also where that was flushed before it was counted', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  counts.clear(0);
  counts.begin(partition);
  counts.complete(partition);
  t.true(counts.hasNoLiveKeys(0, partition));
  counts.clear(0);
  t.false(counts.hasNoLiveKeys(0, partition), 'some may have come since');
});

test('dead keys of all databases are counted, whichever they are', (t) => {
  const counts = new KeyCounts(2);
  const partition = 1 as Partition;
  counts.begin(partition);
  counts.found(partition, 0, DEAD);
  counts.add(partition, 127, DEAD, 1);
  counts.complete(partition);
  t.is(counts.dead([partition]), 2);
});

test('elements are no keys, but a partition that has some is not empty', (t) => {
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
  t.true(counts.isEmpty(partition), 'they go with their database');
});
