/**
 * Tests downtime longer than the tombstone grace period: of all nodes, of some nodes, and of a node restored from an
 * old disk image.
 */
import test from 'ava';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { SHORT_GRACE } from '../random/random-config.js';
import type { Machine } from '../world/machine.js';

/** Time until a tombstone is old enough to be reaped and the next scan has found it. */
const REAPED_MS = SHORT_GRACE.tombstoneGraceMs + 2 * SHORT_GRACE.clockDriftMaxMs + 4_000;
const LONG_DOWNTIME_MS = 5 * SHORT_GRACE.tombstoneGraceMs;
/** Time for a node to start, connect to its peers and query them. */
const STARTUP_MS = 300;
const KEYS = Array.from({ length: 12 }, (_, i) => `kept ${i}`);
const VALUES = KEYS.map(() => 'value');
const [FIRST = '', ...REST] = KEYS;

/** Starts a cluster in which `KEYS` have values and the key `deleted` has a tombstone. */
async function begin(nodes = 3): Promise<Scenario> {
  const scenario = await Scenario.begin([{ ...ROW, durability: 'fsync' }], nodes, { times: SHORT_GRACE });
  const [first] = scenario.machines;
  if (first === undefined) throw new Error('there is no machine');
  for (const key of [...KEYS, 'deleted']) scenario.set(first, key, 'value');
  await scenario.advance(500);
  await remove(scenario, first);
  return scenario;
}

async function remove(scenario: Scenario, machine: Machine): Promise<void> {
  await scenario.run(machine, 'del', 'deleted');
  await scenario.advance(500);
}

async function stop(
  scenario: Scenario,
  machine: Machine,
  how: 'orderly' | 'process' | 'power' = 'orderly',
): Promise<void> {
  let hasStopped = false;
  if (how === 'orderly') {
    machine.stop(() => {
      hasStopped = true;
    });
    await scenario.until('a node to stop', () => hasStopped);
  } else {
    machine.crash(how);
  }
}

function pendingValidations(scenario: Scenario): number[] {
  return scenario.machines.map(({ node }) => node?.validator.pendingCount ?? -1);
}

/** Reads the keys through one node. A missing key yields ''. */
async function read(scenario: Scenario, machine: Machine, ...keys: readonly string[]): Promise<readonly string[]> {
  const values: string[] = [];
  for (const key of keys) values.push(await scenario.run(machine, 'get', key));
  return values;
}

async function readEverywhere(scenario: Scenario, key: string): Promise<readonly string[]> {
  const values: string[] = [];
  for (const machine of scenario.machines) values.push(await scenario.run(machine, 'get', key));
  return values;
}

/** Returns how many nodes still hold the tombstone of `deleted`. */
function tombstoneCount(scenario: Scenario): number {
  return scenario.machines.filter((machine) => scenario.isDeleted(machine, 'deleted')).length;
}

for (const how of ['orderly', 'process', 'power'] as const) {
  test(`after long downtime of the entire cluster, all keys are served immediately (shutdown: ${how})`, async (t) => {
    const scenario = await begin();
    const { machines } = scenario;
    for (const machine of machines) await stop(scenario, machine, how);
    await scenario.advance(LONG_DOWNTIME_MS);
    for (const machine of machines) machine.start();
    await scenario.advance(STARTUP_MS);
    t.deepEqual(pendingValidations(scenario), [0, 0, 0]);
    for (const machine of machines) t.deepEqual(await read(scenario, machine, ...KEYS), VALUES);
    t.deepEqual(await readEverywhere(scenario, 'deleted'), ['', '', '']);
    await scenario.advance(REAPED_MS);
    t.is(tombstoneCount(scenario), 0, 'tombstones from before the downtime are reaped afterwards');
    t.deepEqual(await readEverywhere(scenario, 'deleted'), ['', '', '']);
  });
}

test('nodes restarted one by one after long downtime serve as soon as a majority is up', async (t) => {
  const scenario = await begin();
  const [a, b, c] = scenario.primariesOf(FIRST);
  await stop(scenario, a);
  await scenario.advance(1_000);
  await scenario.run(b, 'del', FIRST);
  await stop(scenario, b);
  await scenario.advance(1_000);
  await stop(scenario, c);
  await scenario.advance(LONG_DOWNTIME_MS);
  a.start();
  await scenario.advance(LONG_DOWNTIME_MS);
  t.true(a.node?.validator.isNothingServed, 'a lone node cannot rule out that its data is stale');
  t.deepEqual([...new Set(a.node?.validator.awaited)].sort(), [b.id, c.id].sort());
  b.start();
  await scenario.advance(1_500);
  t.is(a.node?.validator.pendingCount, 0);
  t.is(b.node?.validator.pendingCount, 0);
  t.deepEqual(await read(scenario, a, ...REST), VALUES.slice(1));
  t.deepEqual(await read(scenario, a, FIRST), [''], 'the key was deleted while the node was down');
  await scenario.advance(REAPED_MS);
  c.start();
  await scenario.advance(STARTUP_MS);
  t.is(c.node?.validator.pendingCount, 0);
  await scenario.advance(REAPED_MS);
  t.deepEqual(await readEverywhere(scenario, FIRST), ['', '', '']);
});

test('a node that returns from long downtime does not resurrect keys deleted meanwhile', async (t) => {
  const scenario = await begin();
  const [a, b, c] = scenario.primariesOf(FIRST);
  await stop(scenario, c);
  await scenario.run(a, 'del', FIRST);
  await scenario.advance(LONG_DOWNTIME_MS);
  t.true(scenario.isDeleted(a, FIRST) && scenario.isDeleted(b, FIRST), 'reaping a tombstone needs all three replicas');
  c.start();
  await scenario.advance(STARTUP_MS);
  t.is(c.node?.validator.pendingCount, 0);
  t.deepEqual(await readEverywhere(scenario, FIRST), ['', '', '']);
  await scenario.advance(REAPED_MS);
  t.deepEqual(await readEverywhere(scenario, FIRST), ['', '', '']);
});

for (const offMs of [0, LONG_DOWNTIME_MS]) {
  const when = offMs === 0 ? 'while all nodes were up' : 'soon after long downtime of all nodes';
  test(`a restored old data directory does not resurrect a key whose tombstone was reaped ${when}`, async (t) => {
    const scenario = await begin();
    const [a, b, c] = scenario.primariesOf(FIRST);
    const copy = c.snapshotDisk();
    await scenario.advance(1_000);
    await scenario.run(a, 'del', FIRST);
    if (offMs > 0) {
      for (const machine of [a, b, c]) await stop(scenario, machine);
      await scenario.advance(offMs);
      for (const machine of [a, b, c]) machine.start();
      await scenario.advance(STARTUP_MS);
    }
    await scenario.until(
      'the tombstone to be reaped',
      () => !scenario.isDeleted(a, FIRST) && !scenario.isDeleted(b, FIRST),
    );
    await stop(scenario, c);
    c.replaceDisk(copy);
    c.start();
    await scenario.advance(5_000);
    t.is(c.node?.validator.pendingCount, 0);
    t.deepEqual(await readEverywhere(scenario, FIRST), ['', '', '']);
    for (const machine of [a, b, c]) t.false(scenario.holds(machine, FIRST));
    t.deepEqual(await read(scenario, c, ...REST), VALUES.slice(1));
  });
}

test('after long downtime, four of five nodes can serve every key, since each acknowledged write is on two', async (t) => {
  const scenario = await begin(5);
  const [a, , c] = scenario.primariesOf(FIRST);
  for (const machine of scenario.machines) await stop(scenario, machine);
  await scenario.advance(LONG_DOWNTIME_MS);
  for (const machine of scenario.machines) if (machine !== c) machine.start();
  await scenario.advance(2_000);
  t.deepEqual(await read(scenario, a, FIRST), ['value']);
  for (const machine of scenario.machines) machine.start();
  await scenario.advance(STARTUP_MS);
  t.deepEqual(pendingValidations(scenario), [0, 0, 0, 0, 0]);
  t.deepEqual(await read(scenario, c, ...KEYS), VALUES);
});
