import test from 'ava';
import { SmallCluster } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { MembershipChanges } from './membership-changes.js';

const CUT_OFF_US = 60_000_000;
/** Time for the simulated operator to see that the node is leaving. */
const SEEN_US = 3_000_000;
const GONE_US = 60_000_000;

/** Whether the node on `by` sees the given machine as a member that is not leaving. */
function isMember({ id }: Machine, by: Machine): boolean | undefined {
  return by.node?.membership.members().some((member) => member.id === id);
}

test('a leave is requested again if the node loses its disk before it has gossiped the leave', async (t) => {
  const random = new Prng(1);
  const small = new SmallCluster({ nodes: 4, random, isElastic: true });
  await small.open();
  const { cluster, scheduler, trace } = small;
  const changes = new MembershipChanges(random.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  const [leaver, ...others] = small.machines;
  if (leaver === undefined) throw new Error('a machine is missing');
  for (const { host } of others) {
    cluster.network.drop(leaver.host, host, CUT_OFF_US);
    cluster.network.drop(host, leaver.host, CUT_OFF_US);
  }
  changes.leave(leaver);
  await scheduler.run(scheduler.nowUs + SEEN_US);
  t.false(isMember(leaver, leaver));
  leaver.crash('process');
  leaver.replaceDisk(undefined);
  const known = others.map((other) => isMember(leaver, other));
  t.deepEqual(known, [true, true, true], 'no peer knows that the node was leaving');

  await small.recover(0);
  await scheduler.run(scheduler.nowUs + GONE_US, () => changes.pending().length === 0);
  t.deepEqual(changes.pending(), []);
  t.deepEqual(small.violations, []);
  t.deepEqual(
    others.map(({ node }) => node?.membership.nodes().length),
    [3, 3, 3],
  );
});
