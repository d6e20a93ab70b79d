/** All primaries of a key return after the fallbacks have dropped their hints, so that its writes are only orphans. */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { DEFAULT_TIMES } from '../random/random-config.js';
import type { Machine } from '../world/machine.js';

const DETECTED_MS = 5_000;
const GRACE_MS = 60_000;
const LOGGED = { ...ROW, durability: 'log' } as const;
const MEMBERS = Array.from({ length: 20 }, (_, at) => `m${at}`);

async function writeOrphan(words: readonly string[], downMs = DETECTED_MS, keyspaces: KeyspaceRow[] = [LOGGED]) {
  const times = { ...DEFAULT_TIMES, tombstoneGraceMs: GRACE_MS };
  const scenario = await Scenario.begin(keyspaces, 5, {
    isElastic: true,
    smallElementsMax: 4,
    times,
  });
  await scenario.advance(2 * DETECTED_MS);
  const primaries = scenario.primariesOf('key');
  const fallbacks = scenario.machines.filter((machine) => !primaries.includes(machine));
  for (const machine of primaries) machine.crash('process');
  await scenario.advance(DETECTED_MS);
  await scenario.run(fallbacks[0], ...words);
  await scenario.advance(downMs);
  for (const { node } of fallbacks) node?.hints.dropUnreachable();
  for (const machine of primaries) machine.start();
  return { scenario, primaries, fallbacks };
}

const replicasOf = (machines: readonly Machine[]) => machines.flatMap(({ node }) => node?.replica ?? []);

/** Stalls the sweeps for orphans, as a long backlog does. */
function delaySweeps(scenario: Scenario, fallbacks: readonly Machine[], ms: number): void {
  const delay = scenario.sleep(ms);
  for (const { scans } of replicasOf(fallbacks)) {
    const scan = scans.scanPartition.bind(scans);
    scans.scanPartition = (...args) => delay.then(() => scan(...args));
  }
}

for (const downMs of [DETECTED_MS, 2 * GRACE_MS]) {
  test.serial(`no primary catches up without an orphan that is ${downMs / 1000} s old`, async (t) => {
    const { scenario, primaries } = await writeOrphan(['set', 'key', '1'], downMs);
    await scenario.until('the primaries have caught up', () => {
      const caughtUp = primaries.filter(({ node }) => node?.isCatchingUp === false);
      for (const machine of caughtUp) t.true(scenario.holds(machine, 'key'));
      return caughtUp.length === primaries.length;
    });
  });
}

test.serial('a large collection is complete before its orphans are delivered', async (t) => {
  const { scenario, fallbacks } = await writeOrphan(['sadd', 'key', ...MEMBERS]);
  delaySweeps(scenario, fallbacks, 3 * DETECTED_MS);
  await scenario.advance(DETECTED_MS);
  for (const machine of scenario.machines) {
    t.is(await scenario.run(machine, 'sismember', 'key', 'm7'), ':1');
    t.is(await scenario.run(machine, 'scard', 'key'), `:${MEMBERS.length}`);
  }
});

test.serial('a collection that was deleted as empty returns with its late rows', async (t) => {
  const { scenario, fallbacks } = await writeOrphan(['sadd', 'key', ...MEMBERS]);
  delaySweeps(scenario, fallbacks, 2 * DETECTED_MS);
  // A fallback of release 1.1.0 does not send its rows on request.
  for (const { elements } of replicasOf(fallbacks)) elements.read = async () => [];
  await scenario.advance(DETECTED_MS);
  for (const command of ['sadd', 'srem']) t.is(await scenario.run(fallbacks[0], command, 'key', 'x'), ':1');
  await scenario.advance(2 * DETECTED_MS);
  t.is(await scenario.run(fallbacks[0], 'scard', 'key'), `:${MEMBERS.length}`);
});

test.serial('old orphans do not bring back elements whose tombstones were reaped', async (t) => {
  const { scenario, primaries, fallbacks } = await writeOrphan(['sadd', 'key', ...MEMBERS]);
  // This fallback keeps its orphans, as if it were frozen.
  for (const { scans } of replicasOf([fallbacks[0]])) scans.scanPartition = async () => undefined;
  await scenario.advance(2 * DETECTED_MS);
  t.is(await scenario.run(primaries[0], 'srem', 'key', 'm1', 'm2'), ':2');
  await scenario.advance(4 * GRACE_MS);
  delaySweeps(scenario, fallbacks, GRACE_MS);
  for (const machine of primaries) machine.crash('process');
  await scenario.advance(DETECTED_MS);
  for (const machine of primaries.slice(0, 2)) machine.start();
  await scenario.advance(DETECTED_MS);
  t.is(await scenario.run(primaries[0], 'scard', 'key'), `:${MEMBERS.length - 2}`);
});

test.serial('a primary that returns empty during a change of N pulls no old orphans', async (t) => {
  const keyspaces = [LOGGED, { ...LOGGED, prefix: 'other', n: 5, r: 3, w: 3 }];
  const { scenario, primaries, fallbacks } = await writeOrphan(['sadd', 'key', ...MEMBERS], DETECTED_MS, keyspaces);
  // This fallback serves pulls, which pass a cursor, but its sweep for orphans is behind.
  for (const { scans } of replicasOf([fallbacks[0]])) {
    const scan = scans.scanPartition.bind(scans);
    scans.scanPartition = async (...args) => (args.length > 2 ? scan(...args) : undefined);
  }
  await scenario.advance(2 * DETECTED_MS);
  t.is(await scenario.run(primaries[0], 'srem', 'key', 'm1', 'm2'), ':2');
  await scenario.advance(4 * GRACE_MS);
  const [leader] = primaries;
  leader.options = { ...leader.options, keyspaces: [LOGGED] };
  await scenario.emptyDisk(leader, DETECTED_MS);
  await scenario.advance(GRACE_MS);
  t.is(leader.node?.readiness.check(), undefined);
  t.is(await scenario.run(leader, 'scard', 'key'), `:${MEMBERS.length - 2}`);
});
