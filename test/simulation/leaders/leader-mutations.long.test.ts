/**
 * Mutation tests for leader eligibility (`cluster/quorum/eligibility/`). Each disables one rule on all nodes and
 * expects a scenario to detect it. They patch class prototypes, so they run in their own process.
 */
import test, { type ExecutionContext } from 'ava';
import { Batch } from '../../../cluster/executor/batch.js';
import { isReachable } from '../../../cluster/placement/target.js';
import { BatchReplica } from '../../../cluster/quorum/batches/batch-replica.js';
import { EligibilityTable } from '../../../cluster/quorum/eligibility/eligibility-table.js';
import { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { InboundRequests } from '../../../cluster/routing/inbound-requests.js';
import { Peer } from '../../../cluster/wire/peer.js';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubGetter, stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { FAULT_CASES, runFaultCase } from '../server/profiles/leader-faults.js';

const SECOND_MS = 1_000;
const LOGGED = { ...ROW, durability: 'log' } as const;
const KEY = 'key';
/** Many seeds are tried, because any change in timing changes which seeds expose a bug. */
const SEEDS_MAX = 100;
/** Violations that are impossible with a single leader per key. */
const SPLIT_BRAIN = /^(lost|twice|same number|two holders|wrong sum)/;

/** Returns the reply to an append after the key's leader has died. */
async function appendAfterLeaderDeath(): Promise<string> {
  const scenario = await Scenario.begin([LOGGED]);
  const [key, leader] = scenario.key();
  const another = scenario.another(leader);
  await scenario.run(another, 'append', key, 'old');
  leader.crash('process');
  await scenario.advance(3 * SECOND_MS);
  return scenario.tryRun(another, 'append', key, ' new');
}

/** Returns the reply to an append at a node that can reach the key's leader only through a relay. */
async function appendThroughRelay(): Promise<string> {
  const scenario = await Scenario.begin([LOGGED]);
  const [key, leader, second] = scenario.key();
  scenario.cut(leader, second);
  await scenario.advance(3 * SECOND_MS);
  return scenario.tryRun(second, 'append', key, 'new');
}

/** Isolates the leader of `KEY` for three seconds, then heals the network. */
async function afterIsolation(): Promise<Scenario> {
  const scenario = await Scenario.begin([{ ...LOGGED, r: 3 }]);
  // Younger links would return on probation, and the leader would then be revoked again.
  await scenario.advance(11 * SECOND_MS);
  scenario.cutOff(scenario.leaderOf(KEY));
  await scenario.advance(3 * SECOND_MS);
  scenario.heal();
  return scenario;
}

/** Measures how long the isolated leader takes to become eligible again. */
async function msUntilEligible(t: ExecutionContext): Promise<number> {
  const scenario = await afterIsolation();
  const { merge } = EligibilityTable.prototype;
  const leader = scenario.leaderOf(KEY).id;
  const beganMs = scenario.nowMs;
  let isEligible = false;
  stubMethod(t, EligibilityTable.prototype, 'merge', function (this: EligibilityTable, update, at) {
    isEligible ||= update.node === leader && (update.epoch ?? 0) > this.of(leader).epoch;
    return merge.call(this, update, at);
  });
  await scenario.until('the leader to become eligible', () => isEligible);
  return scenario.nowMs - beganMs;
}

/**
 * Races two appends: one at the interim leader, whose read is slow, and one at the returning leader. Returns the final
 * value.
 */
async function valueAfterTransfer(eligibleAfterMs: number): Promise<string> {
  const scenario = await afterIsolation();
  const [leader, second, third] = scenario.primariesOf(KEY);
  await scenario.advance(eligibleAfterMs - 2);
  scenario.delay(third, second, 150);
  const requests = [scenario.command(second, 'append', KEY, 'a')];
  await scenario.advance(10);
  requests.push(scenario.command(leader, 'append', KEY, 'b'));
  await scenario.advance(1);
  scenario.delay(leader, second, 250);
  await scenario.until('both', () => requests.every(({ answer }) => answer !== undefined));
  await scenario.advance(3 * SECOND_MS);
  return scenario.tryRun(third, 'get', KEY);
}

/** Kills all nodes, restarts only those that do not replicate the key, and returns the reply to an append. */
async function appendWithoutReplicas(): Promise<string> {
  const scenario = await Scenario.begin([LOGGED]);
  const [key, ...holders] = scenario.key();
  const others = scenario.machines.filter((machine) => !holders.includes(machine));
  await scenario.run(holders[0], 'append', key, 'old');
  await scenario.advance(SECOND_MS);
  for (const machine of scenario.machines) machine.crash('process');
  for (const machine of others) machine.start();
  await scenario.until('the first nodes', () => others.every(({ node }) => node !== undefined));
  await scenario.advance(2 * SECOND_MS);
  return scenario.tryRun(scenario.another(...holders), 'append', key, ' new');
}

/** The replies to two concurrent appends: at a leader that never learns that it was revoked, and at its successor. */
async function raceWithRevokedLeader(t: ExecutionContext): Promise<string[]> {
  const scenario = await Scenario.begin([LOGGED], 3);
  const [leader, successor] = scenario.primariesOf(KEY);
  await scenario.advance(3 * SECOND_MS);
  scenario.cutOff(leader);
  await scenario.advance(3 * SECOND_MS);
  const restore = ignoreRevocations(t);
  scenario.heal();
  await scenario.advance(5 * SECOND_MS);
  const requests = [scenario.command(leader, 'append', KEY, 'a')];
  // A message takes 0.5 ms, so the leader's record is still on its way.
  await scenario.advance(0.25);
  requests.push(scenario.command(successor, 'append', KEY, 'b'));
  await scenario.until('both', () => requests.every(({ answer }) => answer !== undefined));
  restore();
  return requests.map(({ answer = '' }) => (Number(answer) > 0 ? answer : REFUSED));
}

/** Returns a function that ends the mutation early. */
function ignoreRevocations(t: ExecutionContext): () => void {
  const { changesLeaders, merge } = EligibilityTable.prototype;
  stubMethod(t, EligibilityTable.prototype, 'changesLeaders', function (this: EligibilityTable, update) {
    return changesLeaders.call(this, { ...update, revoked: 0 });
  });
  stubMethod(t, EligibilityTable.prototype, 'merge', function (this: EligibilityTable, update, at) {
    return merge.call(this, { ...update, revoked: 0 }, at);
  });
  return () => void Object.assign(EligibilityTable.prototype, { changesLeaders, merge });
}

/** Whether a leader that was isolated and its successor ever give the same reply to concurrent appends. */
async function splitsAfterReconnect(): Promise<boolean> {
  for (let gapMs = 0; gapMs < 1; gapMs += 0.25) {
    const scenario = await Scenario.begin([LOGGED], 3);
    const [leader, successor] = scenario.primariesOf(KEY);
    await scenario.advance(3 * SECOND_MS);
    // Each node remembers that it leads the key.
    await scenario.run(leader, 'append', KEY, '-');
    scenario.cutOff(leader);
    await scenario.advance(3 * SECOND_MS);
    await scenario.run(successor, 'append', KEY, '-');
    scenario.heal();
    await scenario.advance(5 * SECOND_MS);
    const requests = [scenario.command(leader, 'append', KEY, 'a')];
    await scenario.advance(gapMs);
    requests.push(scenario.command(successor, 'append', KEY, 'b'));
    await scenario.until('both', () => requests.every(({ answer }) => answer !== undefined));
    if (requests[0].answer === requests[1].answer) return true;
  }
  return false;
}

const { refusal } = BatchReplica.prototype;

/** Checks a batch as if the epoch of its leader never ended. */
const refusalInAnyEpoch: typeof refusal = function (this: BatchReplica, leader, batch, checks) {
  return refusal.call(this, leader, { ...batch, epoch: Number.POSITIVE_INFINITY }, checks);
};

/** Lets replicas accept the writes of a revoked leader. Their refusal would mask some mutations. */
function disableFencing(t: ExecutionContext): void {
  stubMethod(t, InboundRequests.prototype, 'rejectsLeader', () => false);
  stubMethod(t, BatchReplica.prototype, 'refusal', refusalInAnyEpoch);
}

/**
 * Defines a test that runs a fault case with one rule disabled and expects a violation. `leader-faults.test.ts` runs
 * the same cases with all rules. `seed` is the first one to try.
 */
function detects<K extends PropertyKey, T extends Record<K, unknown>>(
  title: string,
  when: string,
  prototype: T,
  name: K,
  broken: T[K],
  { seed: first = 1, isUnfenced = false }: { readonly seed?: number; readonly isUnfenced?: boolean } = {},
): void {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const faultCase = FAULT_CASES[when];
    if (faultCase === undefined) return t.fail(`unknown fault case: ${when}`);
    if (isUnfenced) {
      disableFencing(t);
      t.deepEqual(await runFaultCase(faultCase, first), []);
    }
    stubMethod(t, prototype, name, broken);
    let violations: readonly string[] = [];
    for (let next = first; next < first + SEEDS_MAX && violations.length === 0; next++) {
      violations = (await runFaultCase(faultCase, next)).filter((violation) => SPLIT_BRAIN.test(violation));
      t.log(`seed ${next}`);
    }
    t.log(violations);
    t.true(violations.length > 0);
  });
}

detects(
  'detects a leader that starts leading without notifying its peers',
  'while a node joins and some peers learn of it late',
  LeaderSelection.prototype,
  'canLead',
  function (this: LeaderSelection, placement, address) {
    const leader = this.leaderOf(placement, address);
    return leader === undefined || leader.peer === undefined;
  },
  { seed: 16 },
);

detects(
  'detects a leader that does not notify its peers again after a ring change',
  'while a node leaves',
  LeaderSelection.prototype,
  'membersChanged',
  () => undefined,
  { seed: 3 },
);

test.serial('detects a leader that does not notify its peers again after a reconnect', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  disableFencing(t);
  // These rules would mask the mutation too.
  stubMethod(t, Peer.prototype, 'onProbation', () => undefined);
  stubMethod(t, Peer.prototype, 'isOnProbation', () => false);
  t.false(await splitsAfterReconnect());
  stubMethod(t, LeaderSelection.prototype, 'linked', () => undefined);
  t.true(await splitsAfterReconnect());
});

test.serial('detects replicas that accept batches from a revoked leader', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.deepEqual(await raceWithRevokedLeader(t), [REFUSED, '1']);
  stubMethod(t, BatchReplica.prototype, 'refusal', refusalInAnyEpoch);
  t.deepEqual(await raceWithRevokedLeader(t), ['1', '1']);
});

detects(
  'detects a leader that does not notice its own stall',
  'while one node after another stalls long enough to be replaced',
  LeaderSelection.prototype,
  'checkStall',
  () => undefined,
  { seed: 27, isUnfenced: true },
);

detects(
  'detects nodes that treat the first reachable primary as the leader',
  'while a node that stalled for a minute considers its peers down',
  LeaderSelection.prototype,
  'leaderOf',
  ({ targets, n }) => targets.slice(0, n).find(isReachable),
);

detects(
  'detects a node that is considered caught up as soon as it is eligible',
  'while a stalled node resumes and at first reaches only one peer',
  EligibilityTable.prototype,
  'isCaughtUp',
  function (this: EligibilityTable, node) {
    return this.isEligible(node);
  },
);

test.serial('detects a leadership transfer that does not wait for requests in flight', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const eligibleAfterMs = await msUntilEligible(t);
  t.regex(await valueAfterTransfer(eligibleAfterMs), /^(ab|ba)$/);
  // A batch also checks its leaders before the commit, which would hide the fault.
  stubMethod(t, Batch.prototype, 'holdsLocks', () => Promise.resolve(true));
  stubGetter(t, Batch.prototype, 'hasSameLeaders', true);
  t.is(await valueAfterTransfer(eligibleAfterMs), 'ab');
  stubMethod(t, LeaderSelection.prototype, 'transferTo', () => Promise.resolve());
  t.is((await valueAfterTransfer(eligibleAfterMs)).length, 1);
});

test.serial('without revocation, the keys of a dead leader cannot be updated', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.is(await appendAfterLeaderDeath(), '7');
  ignoreRevocations(t);
  t.is(await appendAfterLeaderDeath(), REFUSED);
});

test.serial('without relaying, a node cannot update keys whose leader it cannot reach directly', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.is(await appendThroughRelay(), '3');
  stubMethod(t, LeaderSelection.prototype, 'via', () => undefined);
  t.is(await appendThroughRelay(), REFUSED);
});

test.serial('detects missed values when a read quorum needs no caught-up primary', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  t.is(await appendWithoutReplicas(), REFUSED);
  stubMethod(t, LeaderSelection.prototype, 'mayMissWrites', () => false);
  t.is(await appendWithoutReplicas(), '4', 'the append did not see the old value');
});
