import test from 'ava';
import { BUFFER, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica } from '../replica/opened-replica.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `k${i}`);
const NOT_COUNTED_YET = { starts: false };

test('after a clean shutdown, key counts are available before the startup scan', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const [i, key] of KEYS.entries()) first.putKnown(key, 'v', LOG, i % 3 === 0);
  const counts = [first.count(), first.countExpiring(), first.countDead()];
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: await first.stop() });
  t.false(second.replica.warm);
  t.deepEqual([second.count(), second.countExpiring(), second.countDead()], counts);
  // Writes and deletes before the scan adjust the saved counts.
  await second.put('new', 'v', BUFFER);
  await second.put('k1', '', BUFFER, true);
  await second.put('k2', '', BUFFER, true);
  const [live = 0, , dead = 0] = counts;
  t.deepEqual([second.count(), second.countDead()], [live - 1, dead + 2]);
  second.replica.lifecycle.start();
  await world.timers.until(second.replica.whenWarm());
  t.deepEqual([second.count(), second.countDead()], [live - 1, dead + 2]);
});

test('after a crash, key counts start from those saved within the last minute', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) first.putKnown(key, 'v');
  await world.timers.advance(60_000);
  first.putKnown('later', 'v');
  await world.timers.advance(1_000);
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: first.store.crash('process') });
  t.is(second.count(), KEYS.length);
  second.replica.lifecycle.start();
  await world.timers.until(second.replica.whenWarm());
  t.is(second.count(), KEYS.length + 1);
});

test('saved counts exclude a database that was flushed later', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) first.putKnown(key, 'v');
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: await first.stop() });
  t.is(second.count(), KEYS.length);
  second.replica.flushUpTo(0, Number.MAX_SAFE_INTEGER);
  t.is(second.count(), 0);
  // Simulates a flush while the node was down, or after the counts were last saved.
  second.replica.flushUpTo(0, Number.MAX_SAFE_INTEGER);
  await world.timers.until(second.replica.lifecycle.restoreCounts());
  t.is(second.count(), 0);
});
