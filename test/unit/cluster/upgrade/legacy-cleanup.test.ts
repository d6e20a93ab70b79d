import test from 'ava';
import { STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { writeRows } from '../../../../cluster/storage/disk/store-calls.js';
import { removeSavedTrees } from '../../../../cluster/upgrade/legacy-cleanup.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

test('legacy cleanup removes saved Merkle trees and nothing else', async (t) => {
  const world = new ManualWorld();
  const store = new MemoryStore(world.timers);
  const value = Buffer.of(1);
  const trees = Array.from({ length: 200 }, (_, partition) => storageKey(STORAGE_KIND.tree, partition, 3, ''));
  const kept = storageKey(STORAGE_KIND.data, 0, 0, 'key');
  const keys = [kept, storageKey(STORAGE_KIND.meta, 0, 0, 'trees'), ...trees];
  const rows = keys.map((key) => ({ key, value }));
  await world.timers.until(writeRows(store, rows, true));
  await world.timers.until(removeSavedTrees(store));
  t.deepEqual([...store.disk.rows.keys()], [kept.toString('latin1')]);
});
