import test from 'ava';
import { Routes } from '../../../../../cluster/placement/routes.js';
import type { Target } from '../../../../../cluster/placement/target.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { Leadership } from '../../../../../cluster/services/scan/leadership.js';
import { ChangingMembership } from '../../../changing-membership.js';
import { FakePeer } from '../../../fake-peer.js';
import { ManualTimers } from '../../storage/disk/manual-world.js';

const MEMBERS = ['a', 'b', 'c'].map((digit) => ({
  id: digit.repeat(40) as NodeId,
  ...{ host: digit, port: 1, peerPort: 2, zone: '', weight: 1 },
}));
const OWNERS = MEMBERS.map(({ id }) => id);
const PARTITIONS = [0, 1, 2] as Partition[];
const TEN_MINUTES_MS = 600_000;

/** Builds the cluster view of the node at `index`. */
function seenBy(index: number, leaderIn: (targets: readonly Target[]) => Target | undefined = () => undefined) {
  const timers = new ManualTimers();
  const nodes = [...MEMBERS.slice(index), ...MEMBERS.slice(0, index)];
  const peers = nodes.slice(1).map(({ id }) => new FakePeer(id));
  const membership = new ChangingMembership(nodes, OWNERS);
  const routes = new Routes(membership, new Map(peers.map((peer) => [peer.id, peer.asPeer()])));
  const leadership = new Leadership(
    { clock: timers, timers },
    routes,
    { leaderOf: ({ targets }) => leaderIn(targets) },
    { n: 3, prefix: '' },
  );
  leadership.start();
  const setReachable = (name: string, up: boolean) => {
    for (const peer of peers) if (peer.id.startsWith(name)) peer.up = up;
  };
  return {
    timers,
    leadership,
    setReachable,
    recentlyLed: () => PARTITIONS.filter((partition) => leadership.ledRecently(partition)),
  };
}

test('each partition has one leader while all nodes have the same view', (t) => {
  const all = [0, 1, 2].map((index) => seenBy(index));
  t.deepEqual(
    all.map(({ leadership }) => leadership.led()),
    [[0], [1], [2]],
  );
  for (const { setReachable } of all.slice(1)) setReachable('a', false);
  t.deepEqual(
    all
      .slice(1)
      .flatMap(({ leadership }) => leadership.led())
      .sort(),
    PARTITIONS,
  );
});

test('a partition counts as recently led for ten minutes after its first primary returns', async (t) => {
  const { timers, leadership, setReachable, recentlyLed } = seenBy(1);
  await timers.advance(5000);
  t.deepEqual(recentlyLed(), [1]);
  setReachable('a', false);
  await timers.advance(5000);
  t.deepEqual(leadership.led(), [0, 1]);
  setReachable('a', true);
  t.deepEqual(leadership.led(), [1]);
  t.deepEqual(recentlyLed(), [0, 1]);
  await timers.advance(TEN_MINUTES_MS);
  t.deepEqual(recentlyLed(), [1]);
});

test('partitions led at startup, before any peer was reached, do not count as recently led', async (t) => {
  const { timers, setReachable, recentlyLed } = seenBy(1);
  setReachable('a', false);
  setReachable('c', false);
  await timers.advance(10_000);
  t.deepEqual(recentlyLed(), PARTITIONS, 'it leads them now');
  setReachable('a', true);
  setReachable('c', true);
  t.deepEqual(recentlyLed(), [1]);
  setReachable('a', false);
  await timers.advance(60_000);
  setReachable('a', true);
  t.deepEqual(recentlyLed(), [0, 1]);
});

test('a node reports the partitions that leader selection gives it, although it is not their first primary', (t) => {
  const { timers, leadership, recentlyLed } = seenBy(1, (targets) => targets[1]);
  t.deepEqual(seenBy(1).leadership.led(), [1]);
  t.deepEqual(leadership.led(), [0]);
  timers.advance(TEN_MINUTES_MS);
  t.deepEqual(recentlyLed(), [0]);
});

test('a reachable node that leads nothing is still the master of one partition', (t) => {
  const [a, , c] = OWNERS;
  const { leadership, setReachable } = seenBy(0, (targets) => targets.find(({ id }) => id === a));
  const masters = () => PARTITIONS.map((partition) => leadership.masterOf(partition)?.id);
  t.deepEqual(masters(), OWNERS);
  setReachable('b', false);
  t.deepEqual(masters(), [a, a, c]);
});
