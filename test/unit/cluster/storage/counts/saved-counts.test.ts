import test from 'ava';
import { BUFFER, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica } from '../replica/opened-replica.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `k${i}`);
const NOT_COUNTED_YET = { starts: false };

test('a node that was stopped says at once how many keys it has, before it has counted them', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const [i, key] of KEYS.entries()) first.putKnown(key, 'v', LOG, i % 3 === 0);
  const figures = [first.count(), first.countExpiring(), first.countDead()];
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: await first.stop() });
  t.false(second.replica.warm);
  t.deepEqual([second.count(), second.countExpiring(), second.countDead()], figures);
  // What comes and goes meanwhile counts too.
  await second.put('new', 'v', BUFFER);
  await second.put('k1', '', BUFFER, true);
  await second.put('k2', '', BUFFER, true);
  const [live = 0, , dead = 0] = figures;
  t.deepEqual([second.count(), second.countDead()], [live - 1, dead + 2]);
  second.replica.start();
  await world.timers.until(second.replica.whenWarm());
  t.deepEqual([second.count(), second.countDead()], [live - 1, dead + 2]);
});

test('after a crash it says how many there were a minute before', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) first.putKnown(key, 'v');
  await world.timers.advance(60_000);
  first.putKnown('later', 'v');
  await world.timers.advance(1_000);
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: first.store.crash('process') });
  t.is(second.count(), KEYS.length);
  second.replica.start();
  await world.timers.until(second.replica.whenWarm());
  t.is(second.count(), KEYS.length + 1);
});

test('what was flushed since is not counted', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) first.putKnown(key, 'v');
  const second = await OpenedReplica.open(world, { ...NOT_COUNTED_YET, disk: await first.stop() });
  t.is(second.count(), KEYS.length);
  second.replica.flushUpTo(0, Number.MAX_SAFE_INTEGER);
  t.is(second.count(), 0);
  // Flushed while the node was away, or since its keys were counted last.
  second.replica.flushUpTo(0, Number.MAX_SAFE_INTEGER);
  await world.timers.until(second.replica.restoreCounts());
  t.is(second.count(), 0);
});
