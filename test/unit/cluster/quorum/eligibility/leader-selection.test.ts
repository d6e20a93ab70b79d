import test from 'ava';
import {
  ANNOUNCE_RETRY_MS,
  ELIGIBLE_DELAY_MS,
  LINK_POLL_MS,
  TRANSFER_MS_MAX,
} from '../../../../../cluster/quorum/eligibility/limits.js';
import { RECOVERY_DETECTION_MS } from '../../../../../cluster/wire/limits.js';
import { SLOT_OF_OWN, SLOT_OF_PEER } from '../../../scripted-node.js';
import { LeadingNode, noteOf } from './leading-node.js';

function peersOf({ peers: [first, second] }: LeadingNode) {
  if (first === undefined || second === undefined) throw new Error('there are three nodes');
  return [first, second] as const;
}

test('a node leads nothing before all in reach have noted what it knows', async (t) => {
  const node = new LeadingNode();
  const [first, second] = peersOf(node);
  first.turn(true);
  second.turn(true);
  const { became } = node.change(SLOT_OF_OWN);
  await node.note(first);
  t.deepEqual(became, []);
  t.false(node.leads.canLead(node.placement(SLOT_OF_OWN), node.keyIn(SLOT_OF_OWN)));
  await node.note(first, second);
  t.deepEqual(became, ['begun']);
  t.true(node.leads.canLead(node.placement(SLOT_OF_OWN), node.keyIn(SLOT_OF_OWN)));
});

test('a node that is in leads its keys, and is told of others, though there was no link to it yet', async (t) => {
  const node = new LeadingNode();
  const [unlinked, linked] = peersOf(node);
  const version = unlinked.protocolVersion;
  unlinked.protocolVersion = undefined;
  linked.turn(true);
  node.tell(linked, { node: unlinked.id, epoch: 1 });
  const { became } = node.change(SLOT_OF_OWN);
  await node.note(linked);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, unlinked.id);
  t.deepEqual(became, []);
  unlinked.protocolVersion = version;
  unlinked.turn(true);
  await node.note(...node.peers);
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  await node.note(...node.peers);
  t.deepEqual(became, ['begun']);
});

test('a node that was refused as a lead leads nothing before all in reach have answered', async (t) => {
  const node = await LeadingNode.settled();
  node.leads.writeRejected();
  const { became } = node.change(SLOT_OF_OWN);
  t.deepEqual(became, []);
  await node.note(...node.peers);
  t.deepEqual(became, ['begun']);
});

test('a node that stops does not wait to lead', async (t) => {
  const node = await LeadingNode.settled();
  node.leads.writeRejected();
  node.leads.stop();
  t.deepEqual(node.change(SLOT_OF_OWN).became, ['went elsewhere']);
});

test('a node that reaches nobody leads at once', async (t) => {
  const node = new LeadingNode();
  await node.note();
  t.deepEqual(node.change(SLOT_OF_OWN).became, ['begun']);
});

test('after a change of the ring a node leads only once all in reach have noted it', async (t) => {
  const node = await LeadingNode.settled();
  const [own, ofPeer, ...others] = node.membership.ring().owners;
  if (own === undefined || ofPeer === undefined) throw new Error('there are four partitions');
  node.membership.change({ owners: [ofPeer, own, ...others] });
  const { became } = node.change(SLOT_OF_PEER);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, node.self);
  t.deepEqual(became, []);
  await node.note(...node.peers);
  t.deepEqual(became, ['begun']);
});

test('a new link brings the news before anything else, and nothing is led before that is noted', async (t) => {
  const node = await LeadingNode.settled();
  const [first, second] = peersOf(node);
  second.turn(false);
  await node.note(first);
  second.order.length = 0;
  second.turn(true);
  t.deepEqual(second.order, ['query']);
  t.is(node.questions(second)[0]?.message.kind, 'note');
  const { became } = node.change(SLOT_OF_OWN);
  await node.note(first);
  t.deepEqual(became, []);
  await node.note(first, second);
  t.deepEqual(became, ['begun']);
});

test('a node that is out hears so on a link that does not count yet', async (t) => {
  const node = await LeadingNode.settled();
  const [first, second] = peersOf(node);
  second.turn(false);
  node.tell(first, { node: second.id, epoch: 1, revoked: 1 });
  second.order.length = 0;
  second.tryLink();
  t.deepEqual(second.order, ['query']);
  const [question] = node.questions(second);
  const told = question?.message.kind === 'note' ? question.message.eligibility : [];
  t.is(told.find(({ node: id }) => id === second.id)?.revoked, 1);
});

test('two nodes that know different members compare them before one of them leads', async (t) => {
  const compared: string[] = [];
  let digest = Buffer.alloc(16, 1);
  const node = new LeadingNode(3, {
    digest: () => digest,
    async compareWith(id) {
      compared.push(id);
      digest = Buffer.alloc(16, 2);
      node.leads.membersChanged();
    },
  });
  const [first] = peersOf(node);
  first.turn(true);
  const { became } = node.change(SLOT_OF_OWN);
  // It knows something else.
  for (const { sent } of node.questions(first)) sent.reply(noteOf([], Buffer.alloc(16, 2), false));
  await node.world.timers.advance(0);
  t.deepEqual(compared, [first.id]);
  t.deepEqual(became, []);
  await node.note(first);
  t.deepEqual(became, ['begun']);
});

test('a change that waits goes elsewhere once another node leads its key', async (t) => {
  const node = new LeadingNode();
  const [first, second] = peersOf(node);
  second.turn(true);
  const { became } = node.change(SLOT_OF_PEER);
  t.deepEqual(became, [], 'the first primary is not in, so this node is to lead');
  first.turn(true);
  await node.note(first);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, first.id);
  t.deepEqual(became, ['went elsewhere']);
});

test('what is under way of the keys of another lead ends before that one is answered', async (t) => {
  const node = new LeadingNode();
  const [first] = peersOf(node);
  await node.note();
  const led = node.change(SLOT_OF_PEER);
  const own = node.change(SLOT_OF_OWN);
  t.deepEqual([...led.became, ...own.became], ['begun', 'begun']);
  const write = node.writes.track();
  const { answers } = node.tell(first, { node: first.id, epoch: 1 });
  await node.world.timers.advance(1);
  t.deepEqual(answers, []);
  node.locks.unlock(led.name);
  await node.world.timers.advance(1);
  t.deepEqual(answers, [], 'what it has written is not at the others yet');
  node.writes.complete(write);
  await node.world.timers.advance(1);
  t.is(answers.length, 1, 'the keys that this node leads itself hold nobody up');
});

test('a change that never ends does not hold up another lead for ever', async (t) => {
  const node = new LeadingNode();
  const [first] = peersOf(node);
  await node.note();
  node.change(SLOT_OF_PEER);
  const { answers } = node.tell(first, { node: first.id, epoch: 1 });
  await node.world.timers.advance(TRANSFER_MS_MAX - 1);
  t.deepEqual(answers, []);
  await node.world.timers.advance(2);
  t.is(answers.length, 1);
});

test('a node whose link is lost is out once nobody in reach gets an answer of it, and not before', async (t) => {
  const node = await LeadingNode.settled();
  const [first, second] = peersOf(node);
  const reply = async (reaches: boolean): Promise<void> => {
    const [question] = node.questions(second);
    t.deepEqual(question?.message, { kind: 'reach', node: first.id });
    question?.sent.reply(Buffer.of(reaches ? 1 : 0));
    await node.world.timers.advance(0);
  };
  first.turn(false);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, first.id);
  await reply(true);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, first.id);
  await node.world.timers.advance(LINK_POLL_MS);
  await reply(false);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, node.self);
  const { became } = node.change(SLOT_OF_PEER);
  t.deepEqual(became, [], 'the others have to hear of it first');
  await node.note(second);
  t.deepEqual(became, ['begun']);
});

test('a node whose link was just lost may still lead: nobody takes its keys before others have looked for it', async (t) => {
  const node = await LeadingNode.settled();
  const [first, second] = peersOf(node);
  const [own, ofPeer, ...others] = node.membership.ring().owners;
  if (own === undefined || ofPeer === undefined) throw new Error('there are four partitions');
  first.turn(false);
  const [looking] = node.questions(second);
  node.membership.change({ owners: [ofPeer, own, ...others] });
  const { became } = node.change(SLOT_OF_PEER);
  for (const { message, sent } of node.questions(second)) if (message.kind === 'note') sent.reply(noteOf([]));
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  t.deepEqual(became, []);
  looking?.sent.reply(Buffer.of(0));
  await node.world.timers.advance(ANNOUNCE_RETRY_MS);
  await node.note(second);
  t.deepEqual(became, ['begun']);
});

test('a node that is cut off from all others says of nobody that he is out, as it could write nothing', async (t) => {
  const node = await LeadingNode.settled();
  for (const peer of node.peers) peer.turn(false);
  await node.world.timers.advance(10 * LINK_POLL_MS);
  t.is(node.leadOf(SLOT_OF_PEER)?.id, node.peers[0]?.id);
});

test('a node that hears that it is out leads nothing, and comes in with a higher number after a while', async (t) => {
  const node = await LeadingNode.settled();
  const [first] = peersOf(node);
  const { epoch } = node.leads;
  node.tell(first, { node: node.self, revoked: epoch - 1 });
  t.is(node.leadOf(SLOT_OF_OWN)?.id, node.self, 'that was an earlier "in"');
  node.tell(first, { node: node.self, revoked: epoch });
  t.not(node.leadOf(SLOT_OF_OWN)?.id, node.self);
  t.deepEqual(node.change(SLOT_OF_OWN).became, ['went elsewhere']);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS - 1);
  t.is(node.leads.epoch, epoch);
  await node.world.timers.advance(1);
  t.true(node.leads.epoch > epoch);
  t.is(node.leadOf(SLOT_OF_OWN)?.id, node.self);
  const { became } = node.change(SLOT_OF_OWN);
  t.deepEqual(became, []);
  await node.note(...node.peers);
  t.deepEqual(became, ['begun']);
});

test('a node comes in anew once it has a link to all who are in, or these have had their time', async (t) => {
  for (const comesBack of [true, false]) {
    const node = await LeadingNode.settled();
    const [first, second] = peersOf(node);
    const { epoch } = node.leads;
    first.turn(false);
    node.tell(second, { node: node.self, revoked: epoch });
    await node.world.timers.advance(RECOVERY_DETECTION_MS);
    t.is(node.leads.epoch, epoch);
    if (comesBack) first.turn(true);
    await node.world.timers.advance(comesBack ? LINK_POLL_MS : ELIGIBLE_DELAY_MS + LINK_POLL_MS);
    t.true(node.leads.epoch > epoch);
  }
});

test('who has come in and died before he was reached is out once links have had their time', async (t) => {
  const node = await LeadingNode.settled();
  const [first, second] = peersOf(node);
  const nobodyReachesHim = async (): Promise<void> => {
    for (const { message, sent } of node.questions(second)) if (message.kind === 'reach') sent.reply(Buffer.of(0));
    await node.world.timers.advance(0);
  };
  first.turn(false);
  await nobodyReachesHim();
  t.is(node.leadOf(SLOT_OF_PEER)?.id, node.self);
  node.tell(second, { node: first.id, epoch: 2 });
  await node.world.timers.advance(RECOVERY_DETECTION_MS - 1);
  await nobodyReachesHim();
  t.is(node.leadOf(SLOT_OF_PEER)?.id, first.id);
  await node.world.timers.advance(1);
  await nobodyReachesHim();
  t.is(node.leadOf(SLOT_OF_PEER)?.id, node.self);
});

test('a node that has stood still leads again once all in reach have answered anew', async (t) => {
  const node = await LeadingNode.settled();
  node.world.timers.skip(1_000);
  const { became } = node.change(SLOT_OF_OWN);
  t.deepEqual(became, []);
  await node.note(...node.peers);
  t.deepEqual(became, ['begun']);
});

test('bytes that are no message are answered with nothing', (t) => {
  const node = new LeadingNode();
  const answers: Buffer[] = [];
  node.leads.answer(node.self, Buffer.of(9), (body) => void answers.push(body));
  t.deepEqual(answers, [Buffer.alloc(0)]);
});
