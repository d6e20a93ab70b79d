import test from 'ava';
import { claimablePrefix } from '../../../../../cluster/quorum/eligibility/claims.js';
import { readEligibilityMessage } from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import { CLAIM } from '../../../../../cluster/quorum/eligibility/limits.js';
import type { FakePeer } from '../../../fake-peer.js';
import { SLOT_OF_OTHERS, SLOT_OF_OWN, SLOT_OF_PEER } from '../../../scripted-node.js';
import { EligibilityNode, noteOf } from './eligibility-node.js';

function claims({ id }: FakePeer, version: number, ...prefixes: string[]) {
  return { node: id, epoch: 1, claims: { version, list: prefixes.map((prefix) => ({ prefix, number: version })) } };
}

function leaderOf(node: EligibilityNode, prefix: string, slot = SLOT_OF_OWN) {
  return node.leaders.leaderOf(node.placement(slot), node.keyIn(slot, prefix))?.id;
}

/** Records `count` programs (scripts or transactions) on two keys with different leaders. */
function runPrograms(node: EligibilityNode, prefix: string, count: number = CLAIM.programs): void {
  const keys = [node.keyIn(SLOT_OF_OWN, prefix), node.keyIn(SLOT_OF_PEER, prefix)].map((address) => ({ address }));
  for (let at = 0; at < count; at++) node.leaders.noteProgram(keys);
}

async function caughtUp(): Promise<EligibilityNode> {
  const node = await EligibilityNode.connected();
  node.leaders.markCaughtUp(node.leaders.epoch);
  return node;
}

async function claimedAfter(node: EligibilityNode, ms: number = CLAIM.changeMs): Promise<string[]> {
  await node.world.timers.advance(ms);
  return node.leaders.claimed;
}

test('a note with claims has its own code', async (t) => {
  const [peer] = (await EligibilityNode.connected()).peers;
  const note = noteOf([claims(peer, 2, 'q:')]);
  t.is(note[0], 4);
  t.like(readEligibilityMessage(note), { eligibility: [claims(peer, 2, 'q:')] });
});

test('a claim covers keys and their elements where the claimant is a primary, but no strict key', async (t) => {
  const node = await EligibilityNode.connected(4);
  node.leaders.setClaims(['q:']);
  const element = node.keyIn(SLOT_OF_PEER, 'q:').element('field');
  t.is(leaderOf(node, 'q:', SLOT_OF_PEER), node.self);
  t.is(node.leaders.leaderOf(node.placement(SLOT_OF_PEER), element)?.id, node.self);
  t.is(leaderOf(node, 'r:', SLOT_OF_PEER), node.peers[0].id);
  t.is(leaderOf(node, 'q:', SLOT_OF_OTHERS), node.peers[2].id);
  node.isStrict = true;
  t.is(leaderOf(node, 'q:', SLOT_OF_PEER), node.peers[0].id);
  t.deepEqual(await claimedAfter(node), []);
});

test('the longest prefix wins, then the oldest claim, in any order of arrival', async (t) => {
  for (const isReversed of [false, true]) {
    const node = await EligibilityNode.connected();
    const [first, second] = node.peers;
    const updates = [claims(first, 6, 'q:', 'q:a:'), claims(second, 5, 'q:')];
    node.receive(first, ...(isReversed ? updates.toReversed() : updates));
    t.deepEqual([leaderOf(node, 'q:a:'), leaderOf(node, 'q:b:')], [first.id, second.id]);
  }
});

test('a release, a revocation or a restart ends a claim, and a late message does not revive it', async (t) => {
  for (const end of [{ epoch: 1, claims: { version: 6, list: [] } }, { revoked: 1 }, { epoch: 2 }]) {
    const node = await EligibilityNode.connected();
    const [peer] = node.peers;
    node.receive(peer, claims(peer, 5, 'q:'));
    node.receive(peer, { node: peer.id, epoch: 1, caughtUp: 1 });
    t.is(leaderOf(node, 'q:'), peer.id);
    node.receive(peer, { node: peer.id, ...end });
    node.receive(peer, claims(peer, 5, 'q:'));
    t.is(leaderOf(node, 'q:'), node.self);
  }
});

test('a claimant leads once all have confirmed it, and then only the claimed keys of a partition', async (t) => {
  const node = await EligibilityNode.connected();
  node.leaders.setClaims(['q:']);
  const { outcomes } = node.change(SLOT_OF_PEER, 'q:');
  await node.acknowledge(node.peers[0]);
  t.deepEqual(outcomes, []);
  await node.acknowledge(...node.peers);
  t.deepEqual(outcomes, ['begun']);
  t.deepEqual(node.change(SLOT_OF_PEER, 'r:').outcomes, ['went elsewhere']);
});

test('a leader confirms a claim only after its work on the claimed keys', async (t) => {
  const node = await EligibilityNode.connected();
  const { name } = node.change(SLOT_OF_OWN, 'q:');
  node.change(SLOT_OF_OWN, 'r:');
  await node.acknowledge(...node.peers);
  const { answers } = node.receive(node.peers[0], claims(node.peers[0], 1, 'q:'));
  await node.world.timers.advance(1);
  t.is(answers.length, 0);
  node.locks.unlock(name);
  await node.world.timers.advance(1);
  t.is(answers.length, 1);
});

test('a release is published even while an earlier note is in flight', async (t) => {
  const node = await EligibilityNode.connected();
  node.leaders.setClaims(['q:']);
  node.leaders.setClaims([]);
  await node.acknowledge(...node.peers);
  const last = node.peers[0].queries.map(({ body }) => readEligibilityMessage(body.subarray(1))).at(-1);
  t.deepEqual(last?.kind === 'claims' && last.eligibility[0].claims?.list, []);
});

test('frequent programs claim their common prefix, until it is idle', async (t) => {
  const node = await caughtUp();
  runPrograms(node, 'q:mail:x', CLAIM.programs - 1);
  t.deepEqual(await claimedAfter(node, CLAIM.windowMs), []);
  runPrograms(node, 'q:mail:x', CLAIM.programs - 1);
  t.deepEqual(await claimedAfter(node), []);
  runPrograms(node, 'q:mail:x');
  t.deepEqual(await claimedAfter(node, 0.75 * CLAIM.idleMs), ['q:mail:']);
  runPrograms(node, 'q:mail:y', 1);
  t.deepEqual(await claimedAfter(node, 0.75 * CLAIM.idleMs), ['q:mail:']);
  t.deepEqual(await claimedAfter(node, 0.5 * CLAIM.idleMs), []);
  t.like(node.counters, { prefix_claims: 1, prefix_releases: 1 });
});

test('a prefix without a colon is claimed only once all nodes apply such claims', async (t) => {
  const node = await caughtUp();
  node.hasWordClaims = false;
  runPrograms(node, 'b_api_x');
  t.deepEqual(await claimedAfter(node), []);
  node.hasWordClaims = true;
  runPrograms(node, 'b_api_x');
  t.deepEqual(await claimedAfter(node), ['b_api_']);
  t.is(leaderOf(node, 'b_api_y', SLOT_OF_PEER), node.self);
  t.not(leaderOf(node, 'b_apx_y', SLOT_OF_PEER), node.self);
});

test('a claim ends with the last common colon, or else with a whole word', (t) => {
  for (const [prefix, ...keys] of [
    ['app:', 'app:job_1', 'app:job_2'],
    ['b_api_', 'b_api_settings', 'b_api_seen'],
    ['unacked', 'unacked', 'unacked_index'],
    ['', 'settings', 'sessions'],
    ['', '{a}x', '{b}x'],
  ])
    t.is(claimablePrefix(keys), prefix);
});

test('no claim for changing keys, one leader, no prefix, weak quorums, or keys that are claimed', async (t) => {
  const node = await caughtUp();
  node.receive(node.peers[0], claims(node.peers[0], 1, 'taken:'));
  for (const prefix of ['plain', 'with:', 'with:weak:q:', 'taken:', 'taken:q:']) runPrograms(node, prefix);
  for (let at = 0; at < 2 * CLAIM.programs; at++) {
    runPrograms(node, `account:${at}-`, 1);
    node.leaders.noteProgram(['one:a', 'one:b'].map((prefix) => ({ address: node.keyIn(SLOT_OF_PEER, prefix) })));
  }
  t.deepEqual(await claimedAfter(node), []);
});

test('claims are limited in rate and number', async (t) => {
  const node = await caughtUp();
  runPrograms(node, 'first:');
  t.is((await claimedAfter(node, CLAIM.changeMs / 4)).length, 1);
  for (let at = 0; at < 2 * CLAIM.perNodeMax; at++) runPrograms(node, `q${at}:`);
  t.is((await claimedAfter(node, CLAIM.changeMs / 4)).length, 1);
  t.is((await claimedAfter(node)).length, CLAIM.perNodeMax);
});

function runJobs(node: EligibilityNode, prefix: string, local: number, forwarded: number, received: number): void {
  const [own, other] = [node.keyIn(SLOT_OF_OWN, prefix), node.keyIn(SLOT_OF_PEER, prefix)];
  for (let at = 0; at < local; at++) node.leaders.noteJob(own, false);
  for (let at = 0; at < forwarded; at++) node.leaders.noteJob(other, false);
  for (let at = 0; at < received; at++) node.leaders.noteJob(own, true);
}

test('the only origin of a busy prefix claims it, releases it when others send more, and then waits', async (t) => {
  const node = await caughtUp();
  runJobs(node, 'user:1:', 200, 400, 0);
  t.deepEqual(await claimedAfter(node, 3 * CLAIM.changeMs), ['user:']);
  runJobs(node, 'user:1:', 200, 400, 400);
  t.deepEqual(await claimedAfter(node, 3 * CLAIM.changeMs), ['user:']);
  runJobs(node, 'user:1:', 100, 200, 600);
  t.deepEqual(await claimedAfter(node, 3 * CLAIM.changeMs), []);
  runJobs(node, 'user:1:', 200, 400, 0);
  t.deepEqual(await claimedAfter(node, 3 * CLAIM.changeMs), []);
});

test('no claim for a prefix with several origins, few jobs, one key, routed clients or a heavy collection', async (t) => {
  const node = await caughtUp();
  runJobs(node, 'shared:', 200, 400, 200);
  runJobs(node, 'quiet:', 100, 100, 0);
  runJobs(node, 'single:', 0, 600, 0);
  runJobs(node, 'routed:', 600, 0, 0);
  runJobs(node, 'heavy:', 200, 400, 0);
  t.deepEqual(await claimedAfter(node, 3 * CLAIM.changeMs), []);
});
