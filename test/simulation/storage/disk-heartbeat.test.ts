import test from 'ava';
import type { Partition } from '../../../cluster/ring/slots.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { SmallCluster } from '../fixtures/small-cluster.js';
import { Prng } from '../world/prng.js';

test('a power loss resets the disk heartbeat to the last synced one', async (t) => {
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: true, tampering: {} });
  const [machine] = staged.cluster.machines;
  if (machine === undefined) return t.fail();
  // An isolated node without client writes never syncs. It keeps writing heartbeats, but a power loss discards them.
  await staged.cut([machine], staged.cluster.machines.slice(1));
  const newest = (): number => machine.lastHeartbeatMs() ?? 0;
  const kept = (): number => machine.lastHeartbeatMs('synced') ?? 0;
  await staged.until('unsynced heartbeats', () => newest() - kept() > 4_000);
  const left = kept();
  machine.crash('power');
  t.is(newest(), left);
});

test('a node writes a disk heartbeat on meeting a peer, whose data directory may be newer than the last heartbeat', async (t) => {
  const small = new SmallCluster({ nodes: 2, random: new Prng(1) });
  const [first, second] = small.machines;
  first?.start();
  await small.scheduler.run(500_000);
  await small.open();
  await small.scheduler.run(small.scheduler.nowUs + 10_000);
  const bornMs = second?.node?.validator.stateOf(0 as Partition).bornMs ?? Number.POSITIVE_INFINITY;
  t.true((first?.lastHeartbeatMs() ?? 0) >= bornMs);
});
