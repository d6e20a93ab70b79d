import test from 'ava';
import * as fc from 'fast-check';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { BUFFER, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { byMode } from '../../../../run-mode.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, objectOf, PARTITIONS } from './opened-replica.js';

const KEYS = Array.from({ length: 1500 }, (_, i) => `k${i}`);

async function diskWith(world: ManualWorld, keys: readonly string[]) {
  const first = await OpenedReplica.openWarm(world);
  for (const [i, key] of keys.entries()) first.putKnown(key, `${i}`, LOG, i % 3 === 0);
  return first.stop();
}

const liveOf = (keys: readonly string[]) => keys.filter((_, i) => i % 3 !== 0).length;

test('after a clean shutdown, the warm-up counts and caches all keys', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { disk: await diskWith(world, KEYS) });
  t.is(opened.count(), liveOf(KEYS));
  for (const key of KEYS) t.not(opened.peek(key), undefined);
  t.is(opened.peek('absent'), null, 'a fully cached partition needs no load for a missing key');
  t.is(opened.replica.stats().loads, 0);
});

test('writes before the warm-up starts are counted and added to the Merkle trees', async (t) => {
  const world = new ManualWorld();
  const keyspaces = new Keyspaces([
    { prefix: '', n: 3, r: 2, w: 2, sloppy: true, reconcile: 'newest', durability: 'log' },
  ]);
  const forest = new MerkleForest(PARTITIONS, keyspaces);
  const opened = await OpenedReplica.open(world, { observer: forest, starts: false });
  for (const key of ['a', 'b', 'c']) await opened.put(key, 'early');
  opened.replica.lifecycle.start();
  await world.timers.until(opened.replica.whenWarm());
  t.is(opened.count(), 3);
  const partitions = Array.from({ length: PARTITIONS }, (_, i) => i as Partition);
  t.is(
    partitions.reduce((sum, partition) => sum + forest.keys(partition), 0),
    3,
  );
});

test('stopping a node aborts the warm-up and resolves its waiters', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world, { disk: await diskWith(world, KEYS), latencyMs: () => 100 });
  const warm = opened.replica.whenWarm();
  const from = world.timers.elapsedMs;
  await world.timers.until(Promise.all([opened.replica.lifecycle.stop(), warm]));
  t.false(opened.replica.warm);
  t.true(world.timers.elapsedMs - from <= 300, `${world.timers.elapsedMs - from} ms`);
});

test('the warm-up counts a store larger than memory, and fills the cache up to its limit', async (t) => {
  const world = new ManualWorld();
  const memoryBytesMax = 100_000;
  const opened = await OpenedReplica.openWarm(world, { disk: await diskWith(world, KEYS), memoryBytesMax });
  t.is(opened.count(), liveOf(KEYS));
  const { bytes, evictions } = opened.replica.stats();
  t.true(bytes > memoryBytesMax * 0.7 && bytes < memoryBytesMax, `${bytes}`);
  t.is(evictions, 0);
  t.not(await opened.get('k1'), null);
  t.is(opened.peek('absent'), null, 'a key in neither the cache nor the key filter is absent');
});

test('the cache stays bounded and evicts only stored records', async (t) => {
  const world = new ManualWorld();
  const memoryBytesMax = 50_000;
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax });
  for (const [i, key] of KEYS.entries()) {
    await opened.put(key, `${i}`, i % 2 === 0 ? BUFFER : LOG);
    await world.timers.advance(2);
    t.true(opened.replica.stats().bytes < memoryBytesMax * 1.1);
  }
  t.true(opened.replica.stats().evictions > 1000);
  await world.timers.advance(200);
  for (const [i, key] of KEYS.entries()) t.true((await opened.get(key))?.includes(`${i}`), key);
});

test('writing a new key needs no store read, even if most keys are uncached', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 60_000 });
  for (const [i, key] of KEYS.entries()) {
    t.is(opened.peek(key), null, key);
    opened.putKnown(key, `${i}`, LOG);
    await world.timers.advance(2);
  }
  const { evictions, loads } = opened.replica.stats();
  t.true(evictions > 1000);
  t.is(loads, 0);
});

test('a frequently read key stays cached', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 50_000 });
  opened.putKnown('popular', 'v');
  for (const key of KEYS) {
    await opened.put(key, 'v', LOG);
    await world.timers.advance(2);
    t.not(opened.peek('popular'), undefined);
  }
});

test('writes during the warm-up are counted once, and never overwritten by what the scan read', async (t) => {
  const world = new ManualWorld();
  const disk = await diskWith(world, KEYS);
  const writes = fc.array(
    fc.record({
      key: fc.nat({ max: KEYS.length + 20 }).map((i) => `k${i}`),
      tombstone: fc.boolean(),
      durability: fc.constantFrom<(0 | 1)[]>(BUFFER, LOG),
      waitMs: fc.constantFrom(0, 0, 0, 1, 3),
    }),
    { maxLength: 60 },
  );
  await fc.assert(
    fc.property(writes, fc.constantFrom(5_000, 100_000, 10_000_000), async (list, memoryBytesMax) => {
      const copy = { rows: new Map(disk.rows), unsynced: [], synced: new Map(disk.synced) };
      const opened = await OpenedReplica.open(world, { disk: copy, memoryBytesMax });
      const live = new Map(KEYS.map((key, i) => [key, i % 3 !== 0]));
      const written = new Map<string, Buffer>();
      for (const { key, tombstone, durability, waitMs } of list) {
        const { refusedWrites } = opened.replica.stats();
        const put = await opened.put(key, 'new', durability, tombstone);
        if (opened.replica.stats().refusedWrites > refusedWrites) continue;
        live.set(key, !tombstone);
        written.set(key, Buffer.from(objectOf(put.record)));
        await world.timers.advance(waitMs);
      }
      await world.timers.until(opened.replica.whenWarm());
      t.is(opened.count(), [...live.values()].filter((isLive) => isLive).length);
      for (const [key, object] of written) {
        const held = await opened.get(key);
        t.true(held !== null && objectOf(held).equals(object));
      }
      await opened.stop();
    }),
    { numRuns: byMode(15, 60) },
  );
});

test('the warm-up snapshot does not restore a row that was overwritten and evicted since', async (t) => {
  const world = new ManualWorld();
  const disk = await diskWith(world, KEYS);
  // Store calls take no time here and the warm-up scans one slice per ms, so all these writes fall between two slices.
  for (let waitMs = 0; waitMs < 5; waitMs++) {
    const copy = { rows: new Map(disk.rows), unsynced: [], synced: new Map(disk.synced) };
    const opened = await OpenedReplica.open(world, { disk: copy, memoryBytesMax: 1_000_000, latencyMs: () => 0 });
    await world.timers.advance(waitMs);
    const last = ['k998', 'k997', 'k996', 'k995', 'k994'];
    for (const key of last) await opened.put(key, 'new', LOG);
    await world.timers.advance(0);
    await opened.put('large', 'x'.repeat(1_000_000), LOG);
    await world.timers.advance(0);
    t.true(opened.replica.stats().evictions > 0);
    opened.putKnown('large', 'small', LOG);
    await world.timers.until(opened.replica.whenWarm());
    for (const key of last) t.true((await opened.get(key))?.includes('new'), `${key} after ${waitMs} ms`);
    await opened.stop();
  }
});
