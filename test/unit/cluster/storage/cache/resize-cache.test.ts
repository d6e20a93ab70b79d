import test from 'ava';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, visibleValue } from '../replica/opened-replica.js';

const KEYS = Array.from({ length: 2_000 }, (_, i) => `k${i}`);

test('lowering the memory limit drops entries from the cache only after they are stored', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 10_000_000 });
  for (const key of KEYS) opened.putKnown(key, 'v'.repeat(100), BUFFER);
  const { bytes } = opened.replica.stats();
  opened.replica.setMemoryLimit(100_000);
  t.is(opened.replica.stats().bytes, bytes, 'the entries are not stored yet');
  await world.timers.advance(10_000);
  t.true(opened.replica.stats().bytes <= 100_000);
  for (const key of ['k0', 'k1999']) t.is(visibleValue(await opened.get(key)), 'v'.repeat(100));
});

test('raising the memory limit lets the cache grow', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  opened.replica.setMemoryLimit(10_000_000);
  for (const key of KEYS) opened.putKnown(key, 'v'.repeat(100), BUFFER);
  await world.timers.advance(10_000);
  t.true(opened.replica.stats().bytes > 200_000);
  t.is(opened.replica.stats().evictions, 0);
});
