/** Removes and rebuilds large collections that have had more writers than their clocks keep. */
import assert from 'node:assert';
import test from 'ava';
import { SYNC_TRIES_MAX } from '../../../cluster/collections/limits.js';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { ENCODABLE_CLOCK_ENTRIES_MAX } from '../../../cluster/versioning/object.js';
import { SEED } from '../../run-mode.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, send, tryLink } from '../sites/linked-sites.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { WideArea } from '../world/wide-area.js';

/** The default of `clock-entries-max`. */
const CLOCK_ENTRIES_MAX = 10;
const SMALL_ELEMENTS_MAX = 4;
const SWEPT_MS = 60_000;

const TYPES = [
  { add: (name: string) => ['sadd', name], count: 'scard' },
  { add: (name: string) => ['rpush', name], count: 'llen' },
  { add: (name: string) => ['hset', name, 'v'], count: 'hlen' },
];
const REMOVALS = [['del'], ['pexpire 1'], ['set v', 'del'], ['set v px 1']];

const SETUPS = [
  { nodes: 1, actorCount: CLOCK_ENTRIES_MAX + 5, strict: false },
  { nodes: 5, actorCount: CLOCK_ENTRIES_MAX + 5, strict: true },
  { nodes: 1, actorCount: ENCODABLE_CLOCK_ENTRIES_MAX + 15, strict: false },
  { nodes: 5, actorCount: ENCODABLE_CLOCK_ENTRIES_MAX + 15, strict: false },
];

for (const { nodes, actorCount, strict } of SETUPS) {
  test.serial(
    `no element returns to a${strict ? ' strict' : ''} key that had ${actorCount} writers, in a cluster of ${nodes}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const random = new Prng(SEED);
      const options = {
        clockEntriesMax: CLOCK_ENTRIES_MAX,
        smallElementsMax: SMALL_ELEMENTS_MAX,
        random: random.fork(),
      };
      const row = nodes === 1 ? { ...ROW, n: 1, r: 1, w: 1 } : ROW;
      const scenario = await Scenario.begin([{ ...row, strict }], nodes, options);
      const run = (key: string, [command, ...args]: readonly string[]) =>
        scenario.run(random.pick(scenario.machines), command, key, ...args);
      const cases = REMOVALS.flatMap((removal) =>
        [false, true].map((isSwept) => ({ key: `${removal} ${isSwept}`, removal, isSwept, ...random.pick(TYPES) })),
      );
      for (let index = 0; index < actorCount + SMALL_ELEMENTS_MAX; index++) {
        for (const { node } of scenario.machines) node?.replica.renewActor([]);
        for (const { key, add } of cases) await run(key, add(`old${index}`));
      }
      const newCount = 2 * SMALL_ELEMENTS_MAX;
      const rebuild = async ({ key, add }: (typeof cases)[number]) => {
        for (let index = 0; index < newCount; index++) await run(key, add(`new${index}`));
      };
      const wrong: string[] = [];
      const check = async ({ key, count }: (typeof cases)[number]) => {
        const reply = await run(key, [count]);
        if (reply !== `:${newCount}`) wrong.push(`${count} ${key}: ${reply}`);
      };

      for (const each of cases) {
        for (const command of each.removal) await run(each.key, command.split(' '));
        await scenario.advance(5);
        if (each.isSwept) continue;
        await rebuild(each);
        await check(each);
      }
      await scenario.advance(SWEPT_MS);
      for (const each of cases) {
        const elements = scenario.small.cluster.primariesOf(each.key, row.n)[0].node?.replica.elements;
        const owner = elements?.owners().find(({ key }) => key === each.key);
        if (owner && (each.isSwept || elements?.hasHidden(owner))) wrong.push(`${each.key}: rows are left`);
        if (each.isSwept) await rebuild(each);
        await check(each);
      }
      t.deepEqual(wrong, []);
    },
  );
}

const OPTIONS = { clockEntriesMax: CLOCK_ENTRIES_MAX, smallElementsMax: SMALL_ELEMENTS_MAX };
const LARGE_COUNT = 2 * SMALL_ELEMENTS_MAX;
const FAILOVER_MS = 4_000;

function members(prefix: string, length = LARGE_COUNT): string[] {
  return Array.from({ length }, (_, index) => prefix + index);
}

/** Adds `count` members to a set, each under a new actor. */
async function addAsNewWriters(scenario: Scenario, leader: Machine, key: string, count: number): Promise<void> {
  for (const member of members('old', count)) {
    leader.node?.replica.renewActor([scenario.small.cluster.addressOf(key)]);
    await scenario.run(leader, 'sadd', key, member);
  }
}

/** Starts a cluster with W = 1, in which a deleted key has a full clock. */
async function withDeletedOldKey(): Promise<[Scenario, string]> {
  const scenario = await Scenario.begin([{ ...ROW, r: 1, w: 1, durability: 'log' }], 5, OPTIONS);
  const [key, leader] = scenario.key();
  await addAsNewWriters(scenario, leader, key, CLOCK_ENTRIES_MAX + 1);
  await scenario.run(leader, 'del', key);
  await scenario.advance(FAILOVER_MS);
  return [scenario, key];
}

/** By then a converting leader has the clock of the other replicas' rows, but has not yet asked for their headers. */
const ROW_CLOCK_KNOWN_MS = 2.25;

for (const isCutOff of [false, true]) {
  const when = isCutOff ? 'if no peer answers' : 'with W = 1';
  test.serial(`a leader that has missed the header of an old key keeps its elements, ${when}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [scenario, key] = await withDeletedOldKey();
    const [leader, second] = scenario.primariesOf(key);
    leader.crash('process');
    await scenario.advance(FAILOVER_MS);
    t.is(await scenario.run(second, 'sadd', key, ...members('missed')), `:${LARGE_COUNT}`);
    for (const { node } of scenario.machines) void node?.hints.stop();
    leader.start();
    await scenario.until('all nodes to see each other', () => scenario.small.cluster.isFullyConnected());
    await scenario.advance(10);
    const added = scenario.command(leader, 'sadd', key, ...members('new'));
    await scenario.advance(ROW_CLOCK_KNOWN_MS);
    if (isCutOff) scenario.cutOff(leader);
    await scenario.advance(FAILOVER_MS);
    t.is(added.answer, `:${LARGE_COUNT}`);
    scenario.heal();
    await scenario.advance(FAILOVER_MS);
    t.is(await scenario.run(second, 'scard', key), `:${2 * LARGE_COUNT}`);
  });
}

/** Fills the key's clock with the actors of a fallback that keeps running. */
async function withKeyDeletedByFallback(): Promise<[Scenario, string]> {
  const scenario = await Scenario.begin([{ ...ROW, r: 1, w: 1, durability: 'log' }], 5, OPTIONS);
  const [key, ...primaries] = scenario.key();
  const fallbacks = scenario.machines.filter((machine) => !primaries.includes(machine));
  for (const machine of primaries) machine.crash('process');
  await scenario.advance(FAILOVER_MS);
  for (const value of members('old', CLOCK_ENTRIES_MAX + 1)) {
    for (const { node } of fallbacks) node?.replica.renewActor([scenario.small.cluster.addressOf(key)]);
    await scenario.run(fallbacks[0], 'set', key, value);
  }
  await scenario.run(fallbacks[0], 'del', key);
  for (const machine of primaries) machine.start();
  await scenario.advance(FAILOVER_MS + 1_000);
  return [scenario, key];
}

/**
 * Leaves the primaries of an old key with a set of one member, and with some rows of a set whose header is on a
 * fallback.
 */
async function withStalledHandoff(count: number, begin = withDeletedOldKey) {
  const [scenario, key] = await begin();
  const { cluster } = scenario.small;
  const primaries = scenario.primariesOf(key);
  const [leader] = primaries;
  const fallbacks = scenario.machines.filter((machine) => !primaries.includes(machine));
  for (const machine of primaries) machine.crash('process');
  await scenario.advance(FAILOVER_MS);
  await scenario.run(fallbacks[0], 'sadd', key, ...members('missed', count));
  for (const machine of primaries) machine.start();
  await scenario.until('all nodes to see each other', () => cluster.isFullyConnected());
  await scenario.advance(10);
  await scenario.run(leader, 'sadd', key, 'new');
  const firstRow = cluster.addressOf(key).element('missed0');
  await scenario.until('the first row to arrive', () => Boolean(leader.node?.replica.peek(firstRow)));
  for (const { node } of fallbacks) void node?.hints.stop();
  return { scenario, key, leader, fallbacks };
}

test.serial('a conversion keeps the rows of an old key whose header is on a fallback that is down', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [count, horizonPassedMs] = [400, 45_000];
  const { scenario, key, leader, fallbacks } = await withStalledHandoff(count, withKeyDeletedByFallback);
  // After this restart, the only ended process in the key's clock is newer than the rows.
  await scenario.advance(1_000);
  leader.crash('process');
  leader.start();
  await scenario.advance(FAILOVER_MS + horizonPassedMs);
  for (const machine of fallbacks) machine.crash('process');
  await scenario.advance(FAILOVER_MS);
  await scenario.run(leader, 'sadd', key, ...members('new'));
  for (const machine of fallbacks) machine.start();
  await scenario.advance(SWEEP_PERIOD_MS + FAILOVER_MS);
  t.is(await scenario.run(leader, 'scard', key), `:${count + 1 + LARGE_COUNT}`);
});

for (const isDetected of [true, false])
  test.serial(`no element returns to an old key while W nodes ${isDetected ? 'are down' : 'stall'}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([ROW], 5, OPTIONS);
    const [key, ...primaries] = scenario.key();
    const [leader] = primaries;
    await addAsNewWriters(scenario, leader, key, 2 * CLOCK_ENTRIES_MAX);
    await scenario.advance(SWEPT_MS);
    for (const machine of scenario.machines) if (!primaries.includes(machine)) scenario.cutOff(machine);
    if (isDetected) await scenario.advance(FAILOVER_MS);
    await scenario.run(leader, 'set', key, 'v');
    await scenario.run(leader, 'del', key);
    await scenario.run(leader, 'sadd', key, ...members('new'));
    t.is(await scenario.run(leader, 'scard', key), `:${LARGE_COUNT}`);
  });

test.serial('the sweep keeps the rows of an old key whose header is still on a fallback', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const count = 400;
  const { scenario, key, leader, fallbacks } = await withStalledHandoff(count);
  await scenario.advance(SWEEP_PERIOD_MS + FAILOVER_MS);
  // A restart resumes the handoff.
  for (const machine of fallbacks) machine.crash('process');
  for (const machine of fallbacks) machine.start();
  await scenario.advance(SWEEP_PERIOD_MS + FAILOVER_MS);
  t.is(await scenario.run(leader, 'scard', key), `:${count + 1}`);
});

test.serial(
  'a set that became large after many writers keeps the members of a site that is linked later',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [writerCount, count] = [200, 600];
    const area = new WideArea(SEED);
    const setup = { nodes: 1, clockEntriesMax: CLOCK_ENTRIES_MAX };
    const [a, b] = [await area.add('a', setup), await area.add('b', setup)];
    await b.run(b.node(1), 'sadd', 'k', ...members('b', count));
    await b.advance(1_000);
    await addAsNewWriters(a, a.node(1), 'k', writerCount);
    await a.run(a.node(1), 'sadd', 'k', ...members('a', count));
    t.is(await tryLink(b, a, true), undefined);
    await caughtUp(a, b);
    for (const site of [a, b]) t.is(await send(site, 'scard k'), `:${writerCount + 2 * count}`);
  },
);

test.serial('no element returns to an old strict key while two other nodes are down', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...ROW, strict: true }], 5, OPTIONS);
  const [key, ...primaries] = scenario.key();
  const [leader] = primaries;
  t.is(await scenario.run(leader, 'scard', key), ':0');
  for (const machine of scenario.machines) if (!primaries.includes(machine)) machine.crash('process');
  await scenario.advance(FAILOVER_MS);
  await addAsNewWriters(scenario, leader, key, ENCODABLE_CLOCK_ENTRIES_MAX + 15);
  await scenario.run(leader, 'set', key, 'v');
  await scenario.run(leader, 'del', key);
  await scenario.run(leader, 'sadd', key, ...members('new'));
  t.is(await scenario.run(leader, 'scard', key), `:${LARGE_COUNT}`);
});

for (const isRestarted of [false, true]) {
  const when = isRestarted ? 'after a restart' : 'whose clock keeps an older writer than it has dropped';
  test.serial(`no element returns if W nodes are down and a transaction rebuilds a key ${when}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 5, OPTIONS);
    const [key, ...primaries] = scenario.key();
    const [leader, second] = primaries;
    leader.crash('process');
    await scenario.advance(FAILOVER_MS);
    await scenario.run(second, 'sadd', key, ...members('first'));
    leader.start();
    const restart = async () => {
      await scenario.advance(FAILOVER_MS);
      leader.crash('process');
      leader.start();
      await scenario.advance(FAILOVER_MS);
    };
    for (const member of members('old', CLOCK_ENTRIES_MAX + 2)) {
      await restart();
      await scenario.run(leader, 'sadd', key, member);
    }
    await scenario.advance(SWEPT_MS);
    for (const machine of scenario.machines) if (!primaries.includes(machine)) machine.crash('process');
    await (isRestarted ? restart() : scenario.advance(FAILOVER_MS));
    await scenario.run(leader, 'set', key, 'v');
    const rebuilt = scenario.transact(leader, [key], async (within) => {
      await call(within, 'del', key);
      await call(within, 'sadd', key, ...members('new'));
    });
    await scenario.until('the transaction to end', () => rebuilt.answer !== undefined);
    t.is(await scenario.run(leader, 'scard', key), `:${LARGE_COUNT}`);
  });
}

test.serial('an overwritten set becomes large again after its leader restarts while W nodes are down', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 5, OPTIONS);
  const [key, ...primaries] = scenario.key();
  const [leader] = primaries;
  await scenario.run(leader, 'sadd', key, ...members('old'));
  await scenario.advance(SWEPT_MS);
  for (const machine of scenario.machines) if (!primaries.includes(machine)) machine.crash('process');
  await scenario.advance(FAILOVER_MS);
  leader.crash('process');
  leader.start();
  await scenario.advance(FAILOVER_MS);
  await scenario.run(leader, 'set', key, 'v');
  await scenario.run(leader, 'del', key);
  assert(leader.node);
  const { elements } = leader.node.replica;
  const fingerprints = elements.fingerprints.bind(elements);
  let exchanges = 0;
  elements.fingerprints = (owner, range) => {
    if (range.from === '') exchanges++;
    return fingerprints(owner, range);
  };
  await scenario.run(leader, 'sadd', key, ...members('new'));
  t.is(await scenario.run(leader, 'scard', key), `:${LARGE_COUNT}`);
  t.true(exchanges < SYNC_TRIES_MAX / 2, `the rows were exchanged ${exchanges} times`);
});
