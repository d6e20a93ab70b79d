/** What the nodes of the other zones may conclude while one zone or machine is absent. */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { VERSION_MAX, VERSION_MIN } from '../../../cluster/wire/versions.js';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW, SmallCluster } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const ZONED = { ...LOGGED, writeZones: 2 } as const;
const DETECTED_MS = 5_000;

/** Six nodes in three zones. Returns the nodes of each zone. */
async function begin(keyspace: KeyspaceRow): Promise<[Scenario, Machine[], Machine[], Machine[]]> {
  const scenario = await Scenario.begin([keyspace], 6, { zones: 3 });
  await scenario.advance(DETECTED_MS);
  const zone = (first: number): Machine[] => [scenario.node(first), scenario.node(first + 3)];
  return [scenario, zone(1), zone(2), zone(3)];
}

async function crash(scenario: Scenario, machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) machine.crash('process');
  await scenario.advance(DETECTED_MS);
}

async function restart(scenario: Scenario, machines: readonly Machine[], keyspace: KeyspaceRow): Promise<void> {
  await crash(scenario, machines);
  for (const machine of machines) {
    machine.options = { ...machine.options, keyspaces: [keyspace] };
    machine.start();
  }
  await scenario.advance(DETECTED_MS);
}

const catchingUp = (machines: readonly Machine[]) => machines.filter(({ node }) => node?.isCatchingUp !== false).length;

for (const [keyspace, waiting] of [
  [ZONED, 0],
  [LOGGED, 4],
] as const) {
  const title = waiting === 0 ? 'catch up with write-zones' : 'wait for it without write-zones';
  test.serial(`nodes that restart in turn while a zone is lost ${title}`, async (t) => {
    const [scenario, a, b, c] = await begin(keyspace);
    await scenario.run(a[0], 'set', 'key', '1');
    await crash(scenario, c);
    for (const machine of [...a, ...b]) await restart(scenario, [machine], keyspace);
    t.is(catchingUp([...a, ...b]), waiting);
    t.is((await scenario.tryRun(a[0], 'get', 'key')) === REFUSED, waiting > 0);
  });
}

test.serial('a new cluster serves reads without a zone that is lost as soon as all nodes are ready', async (t) => {
  for (let seed = 1; seed <= 4; seed++) {
    const scenario = new Scenario(new SmallCluster({ nodes: 6, zones: 3, random: new Prng(seed), keyspaces: [ZONED] }));
    const { machines } = scenario;
    for (const machine of machines) machine.start();
    // Like probes, this asks every node each time.
    const ready = () => machines.filter(({ node }) => node !== undefined && node.readiness.check() === undefined);
    await scenario.until('readiness', () => ready().length === machines.length);
    await crash(scenario, [scenario.node(3), scenario.node(6)]);
    for (let key = 0; key < 20; key++) t.not(await scenario.tryRun(machines[0], 'get', `key${key}`), REFUSED);
  }
});

test.serial('two zones that were cut off from each other catch up without the third', async (t) => {
  const [scenario, a, b, c] = await begin(ZONED);
  await crash(scenario, c);
  for (const one of a) for (const other of b) scenario.cut(one, other);
  await scenario.advance(DETECTED_MS);
  scenario.heal();
  await scenario.advance(2 * DETECTED_MS);
  t.is(catchingUp([...a, ...b]), 0);
});

test.serial('a write that one zone acknowledged before write-zones was raised is never reported missing', async (t) => {
  const [scenario, a, b, c] = await begin(LOGGED);
  await crash(scenario, [...a, ...b]);
  t.is(await scenario.run(c[0], 'set', 'key', '1'), '+OK');
  const value = await scenario.run(c[0], 'get', 'key');
  await crash(scenario, c);
  await restart(scenario, [...a, ...b], ZONED);
  t.is(await scenario.tryRun(a[0], 'get', 'key'), REFUSED);
  await restart(scenario, c, ZONED);
  t.is(await scenario.run(a[0], 'get', 'key'), value);
});

test.serial('a node waits for a lost zone while a peer has a lower write-zones', async (t) => {
  const [scenario, a, , c] = await begin(LOGGED);
  await crash(scenario, c);
  await restart(scenario, [a[0]], ZONED);
  t.is(catchingUp([a[0]]), 1);
});

for (const [protocolVersionMax, waiting] of [
  [VERSION_MAX, 0],
  [VERSION_MIN, 1],
]) {
  const title = waiting === 0 ? 'catches up without a lost machine' : 'waits for a lost machine during an upgrade';
  test.serial(`a restarted node ${title}`, async (t) => {
    // The zones spread the replicas over the machines, which an unfinished upgrade could not do.
    const machineOption = (host: string): string => `${Number(host.slice(1)) % 3}`;
    const scenario = await Scenario.begin([LOGGED], 6, {
      zones: 3,
      isElastic: true,
      machineOption,
      protocolVersionMax,
    });
    await scenario.advance(DETECTED_MS);
    await crash(scenario, [scenario.node(3), scenario.node(6)]);
    await restart(scenario, [scenario.node(1)], LOGGED);
    t.is(catchingUp([scenario.node(1)]), waiting);
  });
}

test.serial('a zone that is cut off is unready, and the other zones are ready', async (t) => {
  const [scenario, a, b, c] = await begin(ZONED);
  for (const one of c) for (const other of [...a, ...b]) scenario.cut(one, other);
  await scenario.advance(DETECTED_MS);
  const statesOf = (machines: Machine[]) => new Set(machines.map(({ node }) => node?.readiness.check()?.state));
  t.deepEqual([statesOf([...a, ...b]), statesOf(c)], [new Set([undefined]), new Set(['no quorum'])]);
});

test.serial(
  'nodes that restart together while a zone is lost catch up, also with a keyspace of two replicas',
  async (t) => {
    const scenario = await Scenario.begin([ZONED, { ...ZONED, prefix: 'two:', n: 2 }], 6, {
      zones: 3,
      isElastic: true,
    });
    await scenario.advance(2 * DETECTED_MS);
    const survivors = [1, 2, 4, 5].map((number) => scenario.node(number));
    await scenario.run(survivors[0], 'set', 'key', '1');
    await crash(scenario, scenario.machines);
    for (const machine of survivors) machine.start();
    await scenario.advance(DETECTED_MS);
    t.is(catchingUp(survivors), 0);
    t.deepEqual(await scenario.read(survivors[0], 'key'), ['1']);
  },
);

test.serial('a node that has missed a time with a lower write-zones waits for a lost zone', async (t) => {
  const scenario = await Scenario.begin([ZONED], 6, { zones: 3, isElastic: true });
  await scenario.advance(2 * DETECTED_MS);
  const [away, ...others] = scenario.machines;
  await crash(scenario, [away]);
  for (const keyspace of [LOGGED, ZONED]) await restart(scenario, others, keyspace);
  await crash(scenario, others);
  await restart(
    scenario,
    [1, 2, 4, 5].map((number) => scenario.node(number)),
    ZONED,
  );
  t.is(catchingUp([away]), 1);
});

test.serial(
  'a node does not use its record before it has the events of each peer that it has synced with',
  async (t) => {
    for (let delayMs = 0; delayMs < 1_000; delayMs += 125) {
      const scenario = await Scenario.begin([ZONED], 5, { zones: 3, isElastic: true });
      await scenario.advance(2 * DETECTED_MS);
      const [a, b, c] = [[1, 4], [3], [2, 5]].map((numbers) => numbers.map((number) => scenario.node(number)));
      await crash(scenario, a);
      await restart(scenario, c, LOGGED);
      await crash(scenario, [...b, ...c]);
      await restart(scenario, a, ZONED);
      await scenario.advance(delayMs);
      await restart(scenario, b, ZONED);
      t.is(catchingUp(a), 2, `after ${delayMs} ms`);
    }
  },
);

for (const hint of ['kept', 'dropped']) {
  test.serial(
    `no node catches up while a fallback has the only reachable copy of a write, with its hint ${hint}`,
    async (t) => {
      const scenario = await Scenario.begin([ZONED], 6, { zones: 3, isElastic: true });
      const [a, [primary, fallback], c] = [1, 2, 3].map((first) => [scenario.node(first), scenario.node(first + 3)]);
      await scenario.advance(2 * DETECTED_MS);
      const key = scenario.keyLedBy(primary);
      await crash(scenario, [...a, primary]);
      await scenario.run(c[0], 'set', key, '1');
      await crash(scenario, c);
      if (hint === 'dropped') fallback.node?.hints.dropUnreachable();
      scenario.cut(primary, fallback);
      await restart(scenario, [...a, primary], ZONED);
      await scenario.advance(2 * DETECTED_MS);
      const replicas = a.filter((machine) => scenario.primariesOf(key).includes(machine));
      t.is(catchingUp(replicas), 1);
      scenario.heal();
      await scenario.advance(3 * DETECTED_MS);
      t.is(catchingUp(a), 0);
      t.deepEqual(await scenario.read(a[0], key), ['1']);
    },
  );
}

test.serial('nodes catch up although a peer that they have synced with is lost with its zone', async (t) => {
  const scenario = await Scenario.begin([ZONED], 6, { zones: 3, isElastic: true });
  const nodes = (...numbers: number[]) => numbers.map((number) => scenario.node(number));
  await scenario.advance(2 * DETECTED_MS);
  await crash(scenario, scenario.machines);
  await restart(scenario, nodes(1, 2, 3, 4), ZONED);
  await crash(scenario, nodes(3));
  await restart(scenario, nodes(5), ZONED);
  t.is(catchingUp(nodes(1, 2, 4, 5)), 0);
});

test.serial('an orphan is delivered before the catch-up of replicas that return one after the other', async (t) => {
  const scenario = await Scenario.begin([ZONED], 6, { zones: 3, isElastic: true });
  const [a, [first, fallback], c] = [1, 2, 3].map((number) => [scenario.node(number), scenario.node(number + 3)]);
  await scenario.advance(2 * DETECTED_MS);
  const key = scenario.keyLedBy(first);
  await crash(scenario, [...a, first]);
  await scenario.run(c[0], 'set', key, '1');
  await crash(scenario, c);
  fallback.node?.hints.dropUnreachable();
  await restart(scenario, [first], ZONED);
  for (const machine of a) machine.start();
  const [second] = a.filter((machine) => scenario.primariesOf(key).includes(machine));
  await scenario.until('the second replica has caught up', () => catchingUp([second]) === 0);
  t.true(scenario.holds(second, key));
});
