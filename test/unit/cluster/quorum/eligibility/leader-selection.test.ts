import test from 'ava';
import {
  ANNOUNCE_RETRY_MS,
  ELIGIBLE_DELAY_MS,
  LINK_POLL_MS,
  TRANSFER_MS_MAX,
} from '../../../../../cluster/quorum/eligibility/limits.js';
import { RECOVERY_DETECTION_MS } from '../../../../../cluster/wire/limits.js';
import { SLOT_OF_OWN, SLOT_OF_PEER } from '../../../scripted-node.js';
import { EligibilityNode, noteOf } from './eligibility-node.js';

function peersOf({ peers: [first, second] }: EligibilityNode) {
  if (first === undefined || second === undefined) throw new Error('there are three nodes');
  return [first, second] as const;
}

test('a node becomes leader only after all reachable peers acknowledge its announcement', async (t) => {
  const node = new EligibilityNode();
  const [first, second] = peersOf(node);
  first.setReachable(true);
  second.setReachable(true);
  const { outcomes } = node.change(SLOT_OF_OWN);
  await node.acknowledge(first);
  t.deepEqual(outcomes, []);
  t.false(node.leaders.canLead(node.placement(SLOT_OF_OWN), node.keyIn(SLOT_OF_OWN)));
  await node.acknowledge(first, second);
  t.deepEqual(outcomes, ['begun']);
  t.true(node.leaders.canLead(node.placement(SLOT_OF_OWN), node.keyIn(SLOT_OF_OWN)));
});

test('an eligible node keeps its keys and must acknowledge announcements, even before its first link', async (t) => {
  const node = new EligibilityNode();
  const [unlinked, linked] = peersOf(node);
  const version = unlinked.protocolVersion;
  unlinked.protocolVersion = undefined;
  linked.setReachable(true);
  node.receive(linked, { node: unlinked.id, epoch: 1 });
  const { outcomes } = node.change(SLOT_OF_OWN);
  await node.acknowledge(linked);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, unlinked.id);
  t.deepEqual(outcomes, []);
  unlinked.protocolVersion = version;
  unlinked.setReachable(true);
  await node.acknowledge(...node.peers);
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
});

test('a leader whose write was rejected pauses until all reachable peers respond', async (t) => {
  const node = await EligibilityNode.connected();
  node.leaders.writeRejected();
  const { outcomes } = node.change(SLOT_OF_OWN);
  t.deepEqual(outcomes, []);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
});

test('a stopping node redirects updates instead of awaiting leadership', async (t) => {
  const node = await EligibilityNode.connected();
  node.leaders.writeRejected();
  node.leaders.stop();
  t.deepEqual(node.change(SLOT_OF_OWN).outcomes, ['went elsewhere']);
});

test('a node without reachable peers becomes leader immediately', async (t) => {
  const node = new EligibilityNode();
  await node.acknowledge();
  t.deepEqual(node.change(SLOT_OF_OWN).outcomes, ['begun']);
});

test('after a ring change, a new leader waits for all reachable peers to acknowledge it', async (t) => {
  const node = await EligibilityNode.connected();
  const [own, ofPeer, ...others] = node.membership.ring().owners;
  if (own === undefined || ofPeer === undefined) throw new Error('there are four partitions');
  node.membership.change({ owners: [ofPeer, own, ...others] });
  const { outcomes } = node.change(SLOT_OF_PEER);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, node.self);
  t.deepEqual(outcomes, []);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
});

test('a new link carries eligibility first, and leadership pauses until it is acknowledged', async (t) => {
  const node = await EligibilityNode.connected();
  const [first, second] = peersOf(node);
  second.setReachable(false);
  await node.acknowledge(first);
  second.order.length = 0;
  second.setReachable(true);
  t.deepEqual(second.order, ['query']);
  t.is(node.pendingQueries(second)[0]?.message.kind, 'note');
  const { outcomes } = node.change(SLOT_OF_OWN);
  await node.acknowledge(first);
  t.deepEqual(outcomes, []);
  await node.acknowledge(first, second);
  t.deepEqual(outcomes, ['begun']);
});

test('an ineligible node is notified even on a link that is on probation', async (t) => {
  const node = await EligibilityNode.connected();
  const [first, second] = peersOf(node);
  second.setReachable(false);
  node.receive(first, { node: second.id, epoch: 1, revoked: 1 });
  second.order.length = 0;
  second.startProbation();
  t.deepEqual(second.order, ['query']);
  const [query] = node.pendingQueries(second);
  const announced = query?.message.kind === 'note' ? query.message.eligibility : [];
  t.is(announced.find(({ node: id }) => id === second.id)?.revoked, 1);
});

test('nodes with different memberships reconcile them before either acts as leader', async (t) => {
  const compared: string[] = [];
  let digest = Buffer.alloc(16, 1);
  const node = new EligibilityNode(3, {
    digest: () => digest,
    async compareWith(id) {
      compared.push(id);
      digest = Buffer.alloc(16, 2);
      node.leaders.membersChanged();
    },
  });
  const [first] = peersOf(node);
  first.setReachable(true);
  const { outcomes } = node.change(SLOT_OF_OWN);
  // The peer reports a different membership digest.
  for (const { sent } of node.pendingQueries(first)) sent.reply(noteOf([], Buffer.alloc(16, 2), false));
  await node.world.timers.advance(0);
  t.deepEqual(compared, [first.id]);
  t.deepEqual(outcomes, []);
  await node.acknowledge(first);
  t.deepEqual(outcomes, ['begun']);
});

test('a waiting update is redirected when another node becomes leader', async (t) => {
  const node = new EligibilityNode();
  const [first, second] = peersOf(node);
  second.setReachable(true);
  const { outcomes } = node.change(SLOT_OF_PEER);
  t.deepEqual(outcomes, [], 'the first primary is not eligible, so this node is the leader');
  first.setReachable(true);
  await node.acknowledge(first);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, first.id);
  t.deepEqual(outcomes, ['went elsewhere']);
});

test('a leadership transfer waits for in-flight work on the transferred keys', async (t) => {
  const node = new EligibilityNode();
  const [first] = peersOf(node);
  await node.acknowledge();
  const led = node.change(SLOT_OF_PEER);
  const own = node.change(SLOT_OF_OWN);
  t.deepEqual([...led.outcomes, ...own.outcomes], ['begun', 'begun']);
  const write = node.writes.track();
  const { answers } = node.receive(first, { node: first.id, epoch: 1 });
  await node.world.timers.advance(1);
  t.deepEqual(answers, []);
  node.locks.unlock(led.name);
  await node.world.timers.advance(1);
  t.deepEqual(answers, [], 'its write is not replicated yet');
  node.writes.complete(write);
  await node.world.timers.advance(1);
  t.is(answers.length, 1, 'keys that keep their leader do not delay the transfer');
});

test('a stuck update delays a leadership transfer only until the timeout', async (t) => {
  const node = new EligibilityNode();
  const [first] = peersOf(node);
  await node.acknowledge();
  node.change(SLOT_OF_PEER);
  const { answers } = node.receive(first, { node: first.id, epoch: 1 });
  await node.world.timers.advance(TRANSFER_MS_MAX - 1);
  t.deepEqual(answers, []);
  await node.world.timers.advance(2);
  t.is(answers.length, 1);
});

test('a disconnected node becomes ineligible only when no peer can reach it', async (t) => {
  const node = await EligibilityNode.connected();
  const [first, second] = peersOf(node);
  const reply = async (reaches: boolean): Promise<void> => {
    const [query] = node.pendingQueries(second);
    t.deepEqual(query?.message, { kind: 'reach', node: first.id });
    query?.sent.reply(Buffer.of(reaches ? 1 : 0));
    await node.world.timers.advance(0);
  };
  first.setReachable(false);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, first.id);
  await reply(true);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, first.id);
  await node.world.timers.advance(LINK_POLL_MS);
  await reply(false);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, node.self);
  const { outcomes } = node.change(SLOT_OF_PEER);
  t.deepEqual(outcomes, [], 'peers must acknowledge the revocation first');
  await node.acknowledge(second);
  t.deepEqual(outcomes, ['begun']);
});

test('the keys of a disconnected leader are not taken over until peers have probed it', async (t) => {
  const node = await EligibilityNode.connected();
  const [first, second] = peersOf(node);
  const [own, ofPeer, ...others] = node.membership.ring().owners;
  if (own === undefined || ofPeer === undefined) throw new Error('there are four partitions');
  first.setReachable(false);
  const [probe] = node.pendingQueries(second);
  node.membership.change({ owners: [ofPeer, own, ...others] });
  const { outcomes } = node.change(SLOT_OF_PEER);
  for (const { message, sent } of node.pendingQueries(second)) if (message.kind === 'note') sent.reply(noteOf([]));
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  t.deepEqual(outcomes, []);
  probe?.sent.reply(Buffer.of(0));
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  await node.acknowledge(second);
  t.deepEqual(outcomes, ['begun']);
});

test('an isolated node revokes no peer, because it could not write anyway', async (t) => {
  const node = await EligibilityNode.connected();
  for (const peer of node.peers) peer.setReachable(false);
  await node.world.timers.advance(10 * LINK_POLL_MS);
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, node.peers[0]?.id);
});

test('a revoked node gives up leadership and becomes eligible later with a higher epoch', async (t) => {
  const node = await EligibilityNode.connected();
  const [first] = peersOf(node);
  const { epoch } = node.leaders;
  node.receive(first, { node: node.self, revoked: epoch - 1 });
  t.is(node.leaderOf(SLOT_OF_OWN)?.id, node.self, 'the revocation was for an earlier epoch');
  node.receive(first, { node: node.self, revoked: epoch });
  t.not(node.leaderOf(SLOT_OF_OWN)?.id, node.self);
  t.deepEqual(node.change(SLOT_OF_OWN).outcomes, ['went elsewhere']);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS - 1);
  t.is(node.leaders.epoch, epoch);
  await node.world.timers.advance(1);
  t.true(node.leaders.epoch > epoch);
  t.is(node.leaderOf(SLOT_OF_OWN)?.id, node.self);
  const { outcomes } = node.change(SLOT_OF_OWN);
  t.deepEqual(outcomes, []);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
});

test('a node becomes eligible again once linked to all eligible nodes, or after a timeout', async (t) => {
  for (const comesBack of [true, false]) {
    const node = await EligibilityNode.connected();
    const [first, second] = peersOf(node);
    const { epoch } = node.leaders;
    first.setReachable(false);
    node.receive(second, { node: node.self, revoked: epoch });
    await node.world.timers.advance(RECOVERY_DETECTION_MS);
    t.is(node.leaders.epoch, epoch);
    if (comesBack) first.setReachable(true);
    await node.world.timers.advance(comesBack ? LINK_POLL_MS : ELIGIBLE_DELAY_MS + LINK_POLL_MS);
    t.true(node.leaders.epoch > epoch);
  }
});

test('a node that becomes eligible and dies before reconnecting is revoked after a timeout', async (t) => {
  const node = await EligibilityNode.connected();
  const [first, second] = peersOf(node);
  const replyUnreachable = async (): Promise<void> => {
    for (const { message, sent } of node.pendingQueries(second)) if (message.kind === 'reach') sent.reply(Buffer.of(0));
    await node.world.timers.advance(0);
  };
  first.setReachable(false);
  await replyUnreachable();
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, node.self);
  node.receive(second, { node: first.id, epoch: 2 });
  await node.world.timers.advance(RECOVERY_DETECTION_MS - 1);
  await replyUnreachable();
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, first.id);
  await node.world.timers.advance(1);
  await replyUnreachable();
  t.is(node.leaderOf(SLOT_OF_PEER)?.id, node.self);
});

test('a stalled node resumes leadership once all reachable peers respond again', async (t) => {
  const node = await EligibilityNode.connected();
  node.world.timers.skip(1_000);
  const { outcomes } = node.change(SLOT_OF_OWN);
  t.deepEqual(outcomes, []);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
});

test('a malformed eligibility message gets an empty response', (t) => {
  const node = new EligibilityNode();
  const answers: Buffer[] = [];
  node.leaders.answer(node.self, Buffer.of(9), (body) => void answers.push(body));
  t.deepEqual(answers, [Buffer.alloc(0)]);
});
