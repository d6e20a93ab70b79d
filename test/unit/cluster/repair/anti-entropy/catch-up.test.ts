import test from 'ava';
import { KeyspaceAgreement } from '../../../../../cluster/placement/keyspaces/keyspace-agreement.js';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { QuorumChanges } from '../../../../../cluster/placement/keyspaces/quorum-changes.js';
import { Routes } from '../../../../../cluster/placement/routes.js';
import { encodeHintCount } from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import { ELIGIBLE_DELAY_MS } from '../../../../../cluster/quorum/eligibility/limits.js';
import { CatchUp } from '../../../../../cluster/repair/anti-entropy/catch-up.js';
import { CATCH_UP_RETRY_MS } from '../../../../../cluster/repair/anti-entropy/limits.js';
import { SyncCoverage } from '../../../../../cluster/repair/anti-entropy/sync-coverage.js';
import { ROW } from '../../../../simulation/fixtures/small-cluster.js';
import { EligibilityNode, W } from '../../quorum/eligibility/eligibility-node.js';

const NODES = 5;
/** Together with the local node, these are all nodes but W - 1. */
const PEERS_NEEDED = NODES - W;
/** No peer is caught up, so each is compared again once it has its hints. */
const COMPARED = [0, 1, 2, 0, 1, 2];

/** Starts catch-up on a node. `differs` holds the indexes of peers whose rows still differ. */
function open(): { readonly node: EligibilityNode; readonly differs: Set<number>; readonly compared: number[] } {
  const node = new EligibilityNode(NODES);
  const differs = new Set<number>();
  const compared: number[] = [];
  const keyspaces = new Keyspaces([{ ...ROW, w: W }]);
  const changes = new QuorumChanges(keyspaces);
  new CatchUp({
    changes,
    compareKeyspaces: async () => true,
    hasFormerWrites: () => false,
    flush: async () => undefined,
    log: node.world.log,
    selfId: node.membership.self.id,
    timers: node.world.timers,
    leaders: node.leaders,
    others: node.others,
    coverage: new SyncCoverage(
      {
        membership: node.membership,
        keyspaces,
        routes: new Routes(node.membership, node.others),
        agreement: new KeyspaceAgreement(node.world.log, changes),
        isFinalized: () => true,
        eventCount: () => 0,
        save: async () => undefined,
      },
      undefined,
    ),
    gossip: async () => true,
    compare: async ({ id }) => {
      const position = node.peers.findIndex((peer) => peer.id === id);
      compared.push(position);
      return !differs.has(position);
    },
  }).start();
  return { node, differs, compared };
}

test('a node is caught up only after comparing with all but W - 1 peers', async (t) => {
  const { node, compared } = open();
  const connected = node.peers.slice(0, PEERS_NEEDED);
  for (const [at, peer] of connected.entries()) {
    t.false(node.leaders.isCaughtUp, `after ${at}`);
    peer.setReachable(true);
    await node.world.timers.advance(CATCH_UP_RETRY_MS);
    await node.acknowledge(...connected);
  }
  t.true(node.leaders.isCaughtUp);
  t.deepEqual(compared, COMPARED);
});

test('a peer with pending hints or differing rows does not count towards catch-up', async (t) => {
  const { node, differs, compared } = open();
  const [withHints, differing, ...others] = node.peers.slice(0, PEERS_NEEDED);
  if (withHints === undefined || differing === undefined) throw new Error('there are five nodes');
  differs.add(1);
  for (const peer of [withHints, differing, ...others]) peer.setReachable(true);
  const pass = async (owed: number): Promise<void> => {
    for (let ms = 0; ms < 3 * CATCH_UP_RETRY_MS; ms += 10) {
      for (const { sent, message } of node.pendingQueries(withHints))
        if (message.kind.startsWith('owed')) sent.reply(encodeHintCount(owed));
      await node.acknowledge(differing, ...others);
      await node.world.timers.advance(10);
    }
  };
  await pass(1);
  t.false(compared.includes(0), 'its hints come first');
  await pass(0);
  t.true(compared.includes(0));
  t.false(node.leaders.isCaughtUp);
  differs.clear();
  await pass(0);
  t.true(node.leaders.isCaughtUp);
});

test('catch-up restarts when a node becomes ineligible again', async (t) => {
  const { node, compared } = open();
  const connected = node.peers.slice(0, PEERS_NEEDED);
  for (const peer of connected) peer.setReachable(true);
  await node.world.timers.advance(CATCH_UP_RETRY_MS);
  await node.acknowledge(...connected);
  t.true(node.leaders.isCaughtUp);
  const [first] = connected;
  if (first !== undefined) node.receive(first, { node: node.self, revoked: node.leaders.epoch });
  t.false(node.leaders.isCaughtUp);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS);
  t.false(node.leaders.isCaughtUp);
  await node.acknowledge(...connected);
  t.true(node.leaders.isCaughtUp);
  t.deepEqual(compared, [...COMPARED, ...COMPARED]);
});

test('a node that caught up while ineligible does not compare again to become eligible', async (t) => {
  const { node, compared } = open();
  const connected = node.peers.slice(0, PEERS_NEEDED);
  const [first] = connected;
  if (first === undefined) throw new Error('there are five nodes');
  for (const peer of connected) peer.setReachable(true);
  node.receive(first, { node: node.self, revoked: node.leaders.epoch });
  await node.world.timers.advance(CATCH_UP_RETRY_MS);
  await node.acknowledge(...connected);
  t.deepEqual(compared, COMPARED);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS);
  await node.acknowledge(...connected);
  t.true(node.leaders.isCaughtUp);
});
