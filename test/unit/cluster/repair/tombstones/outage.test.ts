import test from 'ava';
import type { PeerSet } from '../../../../../cluster/membership/peers.js';
import { Outage } from '../../../../../cluster/repair/tombstones/outage.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { OpenedReplica, PARTITIONS, partitionOfKey } from '../../storage/replica/opened-replica.js';

test('a member that leaves voids the inventories, because its own may have been the only one with a key', async (t) => {
  const world = new ManualWorld();
  const { replica } = await OpenedReplica.open(world);
  const absent = { id: 'absent', isOnProbation: () => false, view: () => ({ reachable: false, forMs: 60_000 }) };
  const removals: ((peer: { id: string }) => void)[] = [];
  const peers = { values: () => [absent], onAdded: () => undefined, onRemoved: removals.push.bind(removals) };
  const outage = new Outage(peers as unknown as PeerSet, replica, { nowUs: () => 0 }, PARTITIONS);
  const partition = partitionOfKey('k');
  await world.timers.until(outage.takeInventory({ partition, attempt: 1, absent: [absent.id] }));
  t.true(outage.hasInventory(partition));
  for (const removed of removals) removed({ id: 'reachable' });
  t.false(outage.hasInventory(partition));
});
