import test from 'ava';
import { isElastic } from '../../../cluster/membership/membership.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';

test('a second, shorter freeze of a simulated process does not shorten the first', async (t) => {
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: true, tampering: {} });
  const [machine] = staged.cluster.machines;
  if (machine?.incarnation === undefined) return t.fail();
  machine.freeze(5_000_000);
  const untilUs = machine.incarnation.frozenUntilUs;
  machine.freeze(100_000);
  t.is(machine.incarnation.frozenUntilUs, untilUs);
});

test('a node with an empty disk that is waiting for its seed rejoins after that seed is removed', async (t) => {
  const staged = await ScriptedCluster.begin({ nodes: 4, keys: 1, sloppy: true, tampering: {} });
  const { cluster } = staged;
  const [seed, other] = cluster.machines;
  const joined = await staged.join();
  const node = other?.node;
  if (seed === undefined || node === undefined || !isElastic(node.membership)) return t.fail();
  seed.crash('process');
  joined.crash('process');
  joined.replaceDisk(undefined);
  joined.start();
  await staged.until('the seed to become unreachable', () => !node.isReachable(seed.id));
  void node.membership.forget(seed.id);
  await staged.until('the seed to be forgotten', () => node.membership.nodes().every(({ id }) => id !== seed.id));
  t.is(joined.node, undefined);
  cluster.setStatus(seed, 'out');
  await staged.until('all nodes to reach each other', () => cluster.isFullyConnected());
  t.not(joined.node, undefined);
});
