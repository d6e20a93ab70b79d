/**
 * Breaks one rule of who leads (`cluster/quorum/eligibility/`) on all nodes at a time: each story must find it out. In a process of its own, so
 * that no other run meets the broken class.
 */
import test, { type ExecutionContext } from 'ava';
import { Batch } from '../../cluster/executor/batch.js';
import { isReachable } from '../../cluster/placement/target.js';
import { BatchReplica } from '../../cluster/quorum/batches/batch-replica.js';
import { EligibilityTable } from '../../cluster/quorum/eligibility/eligibility-table.js';
import { LeaderSelection } from '../../cluster/quorum/eligibility/leader-selection.js';
import { InboundRequests } from '../../cluster/routing/inbound-requests.js';
import { Peer } from '../../cluster/wire/peer.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import { breaks } from './breaks.js';
import { BUSY_MS } from './busy.js';
import { runTrouble, TROUBLES } from './lead-troubles.js';
import { ROW } from './small-cluster.js';
import { REFUSED, Story } from './story.js';

const SECOND_MS = 1_000;
const LOGGED = { ...ROW, durability: 'log' } as const;
const VERSION_WITHOUT_BATCHES = 12;
const KEY = 'key';
/** Each change of the timing moves what a seed shows. */
const SEEDS_MAX = 100;
/** What no single lead of a key would do. */
const WRONG = /^(lost|twice|same number|two holders|wrong sum)/;

/** What is answered to a change of a key whose lead has died. */
async function afterDeath(): Promise<string> {
  const story = await Story.begin([LOGGED]);
  const [key, lead] = story.key();
  const another = story.another(lead);
  await story.run(another, 'append', key, 'old');
  lead.crash('process');
  await story.pass(3 * SECOND_MS);
  return story.tells(another, 'append', key, ' new');
}

/** What a node answers to a change of a key whose lead only others can see. */
async function throughOthers(): Promise<string> {
  const story = await Story.begin([LOGGED]);
  const [key, lead, second] = story.key();
  story.cut(lead, second);
  await story.pass(3 * SECOND_MS);
  return story.tells(second, 'append', key, 'new');
}

/** A cut that has kept all others from the lead of a key is over. */
async function afterCut(): Promise<Story> {
  const story = await Story.begin([{ ...LOGGED, r: 3 }]);
  story.cutOff(story.leadOf(KEY));
  await story.pass(3 * SECOND_MS);
  story.heal();
  return story;
}

/** How long it takes until that lead comes in again. */
async function comesInAfterMs(t: ExecutionContext): Promise<number> {
  const story = await afterCut();
  const { merge } = EligibilityTable.prototype;
  const lead = story.leadOf(KEY).id;
  const beganMs = story.nowMs;
  let isIn = false;
  breaks(t, EligibilityTable.prototype, 'merge', function (this: EligibilityTable, said, at) {
    isIn ||= said.node === lead && (said.epoch ?? 0) > this.of(lead).epoch;
    return merge.call(this, said, at);
  });
  await story.until('the lead to come in', () => isIn);
  return story.nowMs - beganMs;
}

/** What is there after the lead before has read slowly while the other one came in, and each has appended a letter. */
async function heldAfterHandOver(inAfterMs: number): Promise<string> {
  const story = await afterCut();
  const [lead, second, third] = story.primariesOf(KEY);
  await story.pass(inAfterMs - 2);
  story.delay(third, second, 150);
  const asked = [story.command(second, 'append', KEY, 'a')];
  await story.pass(10);
  asked.push(story.command(lead, 'append', KEY, 'b'));
  await story.pass(1);
  story.delay(lead, second, 250);
  await story.until('both', () => asked.every(({ answer }) => answer !== undefined));
  await story.pass(3 * SECOND_MS);
  return story.tells(third, 'get', KEY);
}

/** What nodes answer to a change of a key that they don't hold, after all were killed and only they are back. */
async function beforeHoldersAreBack(): Promise<string> {
  const story = await Story.begin([LOGGED]);
  const [key, ...holders] = story.key();
  const others = story.machines.filter((machine) => !holders.includes(machine));
  await story.run(holders[0], 'append', key, 'old');
  await story.pass(SECOND_MS);
  for (const machine of story.machines) machine.crash('process');
  for (const machine of others) machine.start();
  await story.until('the first nodes', () => others.every(({ node }) => node !== undefined));
  await story.pass(2 * SECOND_MS);
  return story.tells(story.another(...holders), 'append', key, ' new');
}

/** The replies to two concurrent appends: at a leader that never learns that it was revoked, and at its successor. */
async function raceWithRevokedLeader(t: ExecutionContext, protocolVersionMax: number): Promise<string[]> {
  const story = await Story.begin([LOGGED], 3, { protocolVersionMax });
  const [leader, successor] = story.primariesOf(KEY);
  await story.pass(3 * SECOND_MS);
  story.cutOff(leader);
  await story.pass(3 * SECOND_MS);
  const { merge } = EligibilityTable.prototype;
  breaks(t, EligibilityTable.prototype, 'merge', function (this: EligibilityTable, said, at) {
    return merge.call(this, { ...said, revoked: 0 }, at);
  });
  story.heal();
  await story.pass(5 * SECOND_MS);
  const asked = [story.command(leader, 'append', KEY, 'a')];
  // A message takes 0.5 ms: the replicas have answered the leader's read, and its write has not left yet.
  // With puts the successor reads first too, so both start together.
  if (protocolVersionMax > VERSION_WITHOUT_BATCHES) await story.pass(0.75);
  asked.push(story.command(successor, 'append', KEY, 'b'));
  await story.until('both', () => asked.every(({ answer }) => answer !== undefined));
  EligibilityTable.prototype.merge = merge;
  return asked.map(({ answer = '' }) => (Number(answer) > 0 ? answer : REFUSED));
}

const { refusal } = BatchReplica.prototype;

/** Checks a batch as if the epoch of its leader never ended. */
const refusalInAnyEpoch: typeof refusal = function (this: BatchReplica, leader, batch, checks) {
  return refusal.call(this, leader, { ...batch, epoch: Number.POSITIVE_INFINITY }, checks);
};

interface Finding {
  /** The first that is tried, instead of that of the trouble. */
  readonly seed?: number;
  /** Rules that make up for this one. */
  readonly alsoBroken?: readonly (
    | 'who is out is refused'
    | 'its batches are refused'
    | 'who is out is told on the first link'
  )[];
}

/** The same trouble without the rule leaves something wrong that is not there with it (`lead-troubles.test.ts`). */
function finds<K extends PropertyKey, T extends Record<K, unknown>>(
  title: string,
  when: string,
  prototype: T,
  name: K,
  broken: T[K],
  { seed, alsoBroken = [] }: Finding = {},
): void {
  test.serial(title, async (t) => {
    t.timeout(BUSY_MS);
    const trouble = TROUBLES[when];
    if (trouble === undefined) return t.fail(`there is no trouble ${when}`);
    breaks(t, prototype, name, broken);
    if (alsoBroken.includes('who is out is refused'))
      breaks(t, InboundRequests.prototype, 'rejectsLeader', () => false);
    if (alsoBroken.includes('its batches are refused')) breaks(t, BatchReplica.prototype, 'refusal', refusalInAnyEpoch);
    if (alsoBroken.includes('who is out is told on the first link')) {
      breaks(t, Peer.prototype, 'onProbation', () => undefined);
      breaks(t, Peer.prototype, 'isOnProbation', () => false);
    }
    const first = seed ?? trouble.seed ?? 1;
    let violations: readonly string[] = [];
    for (let next = first; next < first + SEEDS_MAX && violations.length === 0; next++) {
      violations = (await runTrouble({ ...trouble, seed: next })).filter((violation) => WRONG.test(violation));
      t.log(`seed ${next}`);
    }
    t.log(violations);
    t.true(violations.length > 0);
  });
}

finds(
  'a lead that tells nobody is found out',
  'while a node joins of which some hear late',
  LeaderSelection.prototype,
  'canLead',
  function (this: LeaderSelection, placement, address) {
    const lead = this.leaderOf(placement, address);
    return lead === undefined || lead.peer === undefined;
  },
);

finds(
  'a lead that does not tell others again after a change of the ring is found out',
  'while a node leaves',
  LeaderSelection.prototype,
  'membersChanged',
  () => undefined,
  { seed: 3 },
);

finds(
  'a lead that does not tell others again on a new link is found out',
  'while a node is cut off from all others, and comes back',
  LeaderSelection.prototype,
  'linked',
  () => undefined,
  {
    seed: 72,
    alsoBroken: ['who is out is refused', 'its batches are refused', 'who is out is told on the first link'],
  },
);

test.serial('replicas that accept batches of a revoked leader are found out', async (t) => {
  t.timeout(BUSY_MS);
  t.deepEqual(await raceWithRevokedLeader(t, VERSION_MAX), [REFUSED, '1']);
  breaks(t, BatchReplica.prototype, 'refusal', refusalInAnyEpoch);
  t.deepEqual(await raceWithRevokedLeader(t, VERSION_MAX), ['1', '1']);
});

test.serial('replicas that accept puts of a revoked leader are found out', async (t) => {
  t.timeout(BUSY_MS);
  t.deepEqual(await raceWithRevokedLeader(t, VERSION_WITHOUT_BATCHES), [REFUSED, '1']);
  breaks(t, InboundRequests.prototype, 'rejectsLeader', () => false);
  t.deepEqual(await raceWithRevokedLeader(t, VERSION_WITHOUT_BATCHES), ['1', '1']);
});

finds(
  'a lead that does not notice that it has stood still is found out',
  'while one node after the other stands still until others have taken its place',
  LeaderSelection.prototype,
  'checkStall',
  () => undefined,
  { seed: 94 },
);

finds(
  'nodes that take the first primary that they reach for the lead are found out',
  'while a node that slept for a minute takes others for dead',
  LeaderSelection.prototype,
  'leaderOf',
  ({ targets, n }) => targets.slice(0, n).find(isReachable),
);

finds(
  'a node that takes itself for whole when it comes in is found out',
  'while a node wakes up that reaches only one other at first',
  EligibilityTable.prototype,
  'isCaughtUp',
  function (this: EligibilityTable, node) {
    return this.isEligible(node);
  },
);

test.serial('a node that does not end what it has under way before another one leads is found out', async (t) => {
  t.timeout(BUSY_MS);
  const inAfterMs = await comesInAfterMs(t);
  t.regex(await heldAfterHandOver(inAfterMs), /^(ab|ba)$/);
  // A batch also checks its leaders before the commit, which would hide the fault.
  breaks(t, Batch.prototype, 'holdsLocks', () => Promise.resolve(true));
  t.is(await heldAfterHandOver(inAfterMs), 'ab');
  breaks(t, LeaderSelection.prototype, 'transferTo', () => Promise.resolve());
  t.is((await heldAfterHandOver(inAfterMs)).length, 1);
});

test.serial('if nobody said that a dead node is out, its keys could not be changed any more', async (t) => {
  t.timeout(BUSY_MS);
  t.is(await afterDeath(), '7');
  const { merge } = EligibilityTable.prototype;
  const hearsOfNoneOut: EligibilityTable['merge'] = function (this: EligibilityTable, { revoked: _, ...said }) {
    return merge.call(this, said);
  };
  breaks(t, EligibilityTable.prototype, 'merge', hearsOfNoneOut);
  t.is(await afterDeath(), REFUSED);
});

test.serial(
  'if nobody passed anything on, a node could not change the keys of a lead that only others see',
  async (t) => {
    t.timeout(BUSY_MS);
    t.is(await throughOthers(), '3');
    breaks(t, LeaderSelection.prototype, 'via', () => undefined);
    t.is(await throughOthers(), REFUSED);
  },
);

test.serial('a read that counts without a primary that has missed nothing is found to hide values', async (t) => {
  t.timeout(BUSY_MS);
  t.is(await beforeHoldersAreBack(), REFUSED);
  breaks(t, LeaderSelection.prototype, 'readersNeeded', () => 0);
  t.is(await beforeHoldersAreBack(), '4', 'the old value is not there');
});
