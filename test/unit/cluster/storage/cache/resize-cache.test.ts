import test from 'ava';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, shownValue } from '../replica/opened-replica.js';

const KEYS = Array.from({ length: 2_000 }, (_, i) => `k${i}`);

test('with a lower bound what is too much leaves memory, once the store has it, and nothing is lost', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 10_000_000 });
  for (const key of KEYS) opened.putKnown(key, 'v'.repeat(100), BUFFER);
  const { bytes } = opened.replica.stats();
  opened.replica.setMemoryLimit(100_000);
  t.is(opened.replica.stats().bytes, bytes, 'it is only in memory');
  await world.timers.advance(10_000);
  t.true(opened.replica.stats().bytes <= 100_000);
  for (const key of ['k0', 'k1999']) t.is(shownValue(await opened.get(key)), 'v'.repeat(100));
});

test('with a higher bound more stays in memory from then on', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  opened.replica.setMemoryLimit(10_000_000);
  for (const key of KEYS) opened.putKnown(key, 'v'.repeat(100), BUFFER);
  await world.timers.advance(10_000);
  t.true(opened.replica.stats().bytes > 200_000);
  t.is(opened.replica.stats().evictions, 0);
});
