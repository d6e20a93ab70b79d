/** The node under test has R + W <= N for the prefix `with:weak:`, and the same N for all keys. */
import test from 'ava';
import { readEligibilityMessage } from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import type { ShareScope } from '../../../../../cluster/quorum/eligibility/shares.js';
import type { FakePeer } from '../../../fake-peer.js';
import { SLOT_OF_OWN, SLOT_OF_PEER } from '../../../scripted-node.js';
import { EligibilityNode, noteOf } from './eligibility-node.js';

const WEAK = 'with:weak:';

function withoutShare({ id }: FakePeer, scope?: ShareScope) {
  return { node: id, epoch: 1, claims: { version: 2, list: [], share: 0, scope } };
}

function leaderOf(node: EligibilityNode, prefix: string, slot = SLOT_OF_OWN) {
  return node.leaders.leaderOf(node.placement(slot), node.keyIn(slot, prefix))?.id;
}

test('a slow node keeps only the keys with small quorums that are not strict', async (t) => {
  const node = await EligibilityNode.connected();
  const [peer] = node.peers;
  node.leaders.setSlow(true);
  t.deepEqual([leaderOf(node, 'k'), leaderOf(node, WEAK)], [peer.id, node.self]);
  const element = node.keyIn(SLOT_OF_OWN, WEAK).element('field');
  t.is(node.leaders.leaderOf(node.placement(SLOT_OF_OWN), element)?.id, node.self);
  node.isStrict = true;
  t.deepEqual([leaderOf(node, WEAK), node.leaderOf(SLOT_OF_OWN)?.id], [peer.id, peer.id]);
});

test('leading one keyspace of a partition does not let a node lead the other', async (t) => {
  const node = await EligibilityNode.connected();
  node.leaders.setSlow(true);
  const weak = node.change(SLOT_OF_OWN, WEAK);
  await node.acknowledge(...node.peers);
  t.deepEqual([weak.outcomes, node.change(SLOT_OF_OWN).outcomes], [['begun'], ['went elsewhere']]);
});

test("a peer's share applies to the keyspaces that it names, whatever this node's configuration", async (t) => {
  const node = await EligibilityNode.connected();
  const [peer] = node.peers;
  const scope = [
    { prefix: 'cache:locks:', applies: true },
    { prefix: 'cache:', applies: false },
    { prefix: '', applies: true },
  ];
  node.receive(peer, withoutShare(peer, scope));
  const isKept = (prefix: string): boolean => leaderOf(node, prefix, SLOT_OF_PEER) === peer.id;
  t.deepEqual(['k', WEAK, 'cache:locks:', 'cache:'].filter(isKept), ['cache:']);
});

test('a share without a scope, as in protocol 16, applies to all keys', async (t) => {
  const node = await EligibilityNode.connected();
  const [peer] = node.peers;
  node.receive(peer, withoutShare(peer));
  t.not(leaderOf(node, WEAK, SLOT_OF_PEER), peer.id);
});

test('a node with small quorums keeps its share until the upgrade is finalized', async (t) => {
  const node = await EligibilityNode.connected();
  node.hasShareScopes = false;
  node.leaders.setSlow(true);
  await node.leaders.resign();
  t.true(node.leaders.hasFullShare(node.self));
});

test('the encoding of a note with a scope is stable', async (t) => {
  const [peer] = (await EligibilityNode.connected()).peers;
  const entry = withoutShare(peer, [{ prefix: 'c', applies: false }]);
  const note = noteOf([entry]);
  const [zero, one, two] = ['00', '01', '02'].map((byte) => byte.padEnd(16, '0'));
  const claims = `01${two}00000000 0100 01 01000000 0100000063 00`;
  const expected = `0901${zero}${zero}01000000${peer.id}${one}${zero}${zero}${claims}${zero}`;
  t.is(note.toString('hex'), expected.replaceAll(' ', ''));
  t.like(readEligibilityMessage(note), { eligibility: [entry] });
});
