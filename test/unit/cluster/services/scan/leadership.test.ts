import test from 'ava';
import { Routes } from '../../../../../cluster/placement/routes.js';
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

/** The node of `place`, as it sees the others. */
function seenBy(place: number) {
  const timers = new ManualTimers();
  const nodes = [...MEMBERS.slice(place), ...MEMBERS.slice(0, place)];
  const peers = nodes.slice(1).map(({ id }) => new FakePeer(id));
  const membership = new ChangingMembership(nodes, OWNERS);
  const routes = new Routes(membership, new Map(peers.map((peer) => [peer.id, peer.asPeer()])));
  const leadership = new Leadership({ clock: timers, timers }, routes, 3);
  leadership.start();
  const sees = (name: string, up: boolean) => {
    for (const peer of peers) if (peer.id.startsWith(name)) peer.up = up;
  };
  return {
    timers,
    leadership,
    sees,
    ofLate: () => PARTITIONS.filter((partition) => leadership.ledRecently(partition)),
  };
}

test('while all see the same each partition is led by one node', (t) => {
  const all = [0, 1, 2].map(seenBy);
  t.deepEqual(
    all.map(({ leadership }) => leadership.led()),
    [[0], [1], [2]],
  );
  for (const { sees } of all.slice(1)) sees('a', false);
  t.deepEqual(
    all
      .slice(1)
      .flatMap(({ leadership }) => leadership.led())
      .sort(),
    PARTITIONS,
  );
});

test('what a node has led in place of another it still tells of when that is back, for ten minutes', async (t) => {
  const { timers, leadership, sees, ofLate } = seenBy(1);
  await timers.advance(5000);
  t.deepEqual(ofLate(), [1]);
  sees('a', false);
  await timers.advance(5000);
  t.deepEqual(leadership.led(), [0, 1]);
  sees('a', true);
  t.deepEqual(leadership.led(), [1]);
  t.deepEqual(ofLate(), [0, 1]);
  await timers.advance(TEN_MINUTES_MS);
  t.deepEqual(ofLate(), [1]);
});

test('a node that has just started and not reached the others yet has led nothing of theirs', async (t) => {
  const { timers, sees, ofLate } = seenBy(1);
  sees('a', false);
  sees('c', false);
  await timers.advance(10_000);
  t.deepEqual(ofLate(), PARTITIONS, 'it leads them now');
  sees('a', true);
  sees('c', true);
  t.deepEqual(ofLate(), [1]);
  sees('a', false);
  await timers.advance(60_000);
  sees('a', true);
  t.deepEqual(ofLate(), [0, 1]);
});
