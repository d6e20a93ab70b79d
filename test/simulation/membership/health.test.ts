/**
 * An operator who acts on the health signals, at the earliest moment that they allow, loses no key and no availability.
 */
import assert from 'node:assert';
import test from 'ava';
import { isElastic } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { rowKey } from '../../../cluster/replicated-config/config-row.js';
import { copyReportOf, stopObstacleOf } from '../../../server/monitoring/cluster/stop-check.js';
import { byMode, SEED } from '../../run-mode.js';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { DEFAULT_TIMES } from '../random/random-config.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const DETECTED_MS = 5_000;
const POLL_MS = 10;
const WAIT_MS = 120_000;
const KEYSPACES = [
  [LOGGED],
  [{ ...LOGGED, sloppy: false }],
  [LOGGED, { ...LOGGED, prefix: 'a', strict: true }],
  [LOGGED, { ...LOGGED, prefix: 'a', n: 5, r: 3, w: 3 }],
  [{ ...LOGGED, strict: true }],
];

const stateOf = ({ node }: Machine) => (node === undefined ? 'down' : (node.readiness.check()?.state ?? 'ready'));
const shortAt = ({ node }: Machine) => node?.copies.missing().short.length;

function verdictAt({ machines }: Scenario, { node }: Machine): string {
  if (node === undefined) return 'down';
  const running = machines.flatMap((machine) => machine.node ?? []);
  const reached = running.filter(({ membership }) => node.isReachable(membership.self.id));
  const responses = new Map(reached.map((other) => [other.membership.self.id, copyReportOf(other)]));
  return stopObstacleOf(node, { responses, silent: [], unsupported: [] })?.code ?? 'OK';
}

async function until(scenario: Scenario, isDone: () => boolean): Promise<void> {
  for (let ms = 0; !isDone(); ms += POLL_MS) {
    const states = () => scenario.machines.map((each) => `${stateOf(each)}/${verdictAt(scenario, each)}`);
    if (ms > WAIT_MS) throw new Error(`timed out: ${isDone}: ${states()}`);
    await scenario.advance(POLL_MS);
  }
}

function untilHealthy(scenario: Scenario): Promise<void> {
  const isServing = ({ node }: Machine) => node?.strict.stats().keyspaces.every(({ isServed }) => isServed);
  return until(scenario, () =>
    scenario.machines.every((each) => stateOf(each) === 'ready' && shortAt(each) === 0 && isServing(each)),
  );
}

async function begin(...[keyspaces, nodes, options]: Parameters<typeof Scenario.begin>): Promise<Scenario> {
  const scenario = await Scenario.begin(keyspaces, nodes, { isElastic: true, ...options });
  await scenario.advance(DETECTED_MS);
  await untilHealthy(scenario);
  return scenario;
}

for (let seed = SEED; seed < SEED + byMode(10, 20); seed++) {
  const signal = seed % 2 === 0 ? 'the last node is ready' : 'its node can stop';
  test.serial(`no key is lost if each disk is replaced as soon as ${signal}: seed ${seed}`, async (t) => {
    const random = new Prng(seed);
    const keyspaces = KEYSPACES[seed % KEYSPACES.length];
    const nodes = Math.max(...keyspaces.map(({ n }) => n)) + random.below(3);
    const scenario = await begin(keyspaces, nodes, { random, jitterUs: 3_000 });
    const keys: string[] = [];
    const write = async (through: Machine) => {
      for (let count = 0; count < 16; count++) {
        const [key] = scenario.key(count % 2 === 0 ? 'a' : 'b');
        if ((await scenario.tryRun(through, 'set', key, key)) !== REFUSED) keys.push(key);
      }
    };
    await write(scenario.node(1));
    t.is(keys.length, 16);
    for (const machine of scenario.machines) {
      if (signal === 'its node can stop') await until(scenario, () => verdictAt(scenario, machine) === 'OK');
      await scenario.emptyDisk(machine, random.below(3) * 1_500);
      if (random.below(2) === 0) await write(scenario.another(machine));
      if (signal === 'the last node is ready') await until(scenario, () => stateOf(machine) === 'ready');
    }
    await untilHealthy(scenario);
    for (const key of keys) t.deepEqual(await scenario.read(scenario.node(1), key), [key]);
  });
}

for (const settings of [{}, { r: 1, w: 1 }]) {
  test.serial(`an emptied node is never ready while it lacks a partition: ${JSON.stringify(settings)}`, async (t) => {
    const scenario = await begin([{ ...LOGGED, ...settings }], 5, { partitionCount: 256 });
    const [emptied, other] = scenario.machines;
    const total = emptied.node?.copies.own(3).length;
    await scenario.emptyDisk(emptied, 0);
    const received = () => emptied.node?.rebalancer?.refill()?.received ?? 0;
    await scenario.until('the first partitions', () => stateOf(emptied) === 'ready' || received() > 0);
    t.is(emptied.node?.readiness.check()?.reason, `this node has received ${received()} of ${total} partitions`);
    t.not(shortAt(other), 0);
    t.is(verdictAt(scenario, emptied), 'OK');

    emptied.crash('power');
    emptied.start();
    await until(scenario, () => stateOf(emptied) === 'ready');
    t.is(emptied.node?.copies.own(3).length, total, 'the refill outlasts a restart');
    await untilHealthy(scenario);
  });
}

for (const isStaggered of [false, true]) {
  test.serial(`a cluster becomes ready after losing all disks ${isStaggered ? 'in turn' : 'at once'}`, async (t) => {
    const scenario = await begin([LOGGED], 3);
    for (const machine of scenario.machines) {
      await scenario.emptyDisk(machine, 0);
      if (isStaggered) await until(scenario, () => stateOf(machine) === 'refilling');
    }
    await untilHealthy(scenario);
    const hasReportedLoss = scenario.machines.some(({ node }) => node?.counters.transfer_partitions_lost !== 0);
    t.is(hasReportedLoss, isStaggered);
  });
}

test.serial('the nodes that take over from a removed node stay ready, but report the missing copies', async (t) => {
  const scenario = await begin([LOGGED], 4);
  const [lost, ...others] = scenario.machines;
  const id = lost.node?.membership.self.id;
  lost.crash('power');
  await scenario.advance(DETECTED_MS);
  const membership = others[0].node?.membership;
  assert(id !== undefined && membership !== undefined && isElastic(membership));
  await scenario.waitFor(membership.forget(id));
  t.not(shortAt(others[0]), 0);
  await until(scenario, () => {
    t.deepEqual(others.map(stateOf), ['ready', 'ready', 'ready']);
    return others.every((each) => shortAt(each) === 0);
  });
});

test.serial('a node that joins a healthy cluster does not refill, and no copy is missing', async (t) => {
  const scenario = await begin([LOGGED], 3);
  scenario.join();
  const joiner = scenario.node(4);
  await until(scenario, () => {
    t.deepEqual([stateOf(joiner) === 'refilling', shortAt(scenario.node(1))], [false, 0]);
    return joiner.node?.copies.own(3).length === 6;
  });
});

test.serial('the first node of a grown cluster does not serve as an empty cluster after losing its disk', async (t) => {
  const scenario = await grown(LOGGED);
  const first = scenario.node(1);
  await scenario.emptyDisk(first, DETECTED_MS);
  await until(scenario, () => first.node !== undefined);
  await scenario.waitFor(first.node?.whenClusterKnown() ?? Promise.resolve());
  t.not(await scenario.tryRun(first, 'get', 'key'), '');
  await until(scenario, () => stateOf(first) === 'ready');
  t.is(await scenario.run(first, 'get', 'key'), 'value');
});

/** A first node with a key, and a second that has joined it. */
async function grown(keyspace: KeyspaceRow): Promise<Scenario> {
  const scenario = await begin([keyspace], 1);
  await scenario.run(scenario.node(1), 'set', 'key', 'value');
  scenario.join();
  await until(scenario, () => scenario.node(2).node?.copies.own(3).length === 8 && shortAt(scenario.node(1)) === 0);
  return scenario;
}

test.serial('a first node that is flushed while it runs alone on a new disk does not flush its cluster', async (t) => {
  const scenario = await grown(LOGGED);
  const [first, second] = scenario.machines;
  scenario.cutOff(first);
  await scenario.emptyDisk(first, DETECTED_MS);
  await until(scenario, () => first.node !== undefined);
  await scenario.flush(first);
  scenario.heal();
  await scenario.advance(4 * DETECTED_MS);
  t.is(second.node?.databases.stamp, 0);
  await scenario.emptyDisk(first, DETECTED_MS);
  await until(scenario, () => first.node?.membership.nodes().length === 2 && stateOf(first) === 'ready');
  t.deepEqual(await scenario.readEverywhere('key'), ['value', 'value']);
});

test.serial('a first node returns on a copy of its disk from before it grew, although that has a flush', async (t) => {
  const scenario = await begin([LOGGED], 1);
  const first = scenario.node(1);
  await scenario.flush(first);
  const copy = first.snapshotDisk();
  await scenario.advance(DETECTED_MS);
  scenario.join();
  await until(scenario, () => scenario.node(2).node?.copies.own(3).length === 8 && shortAt(first) === 0);
  await scenario.run(first, 'set', 'key', 'value');
  first.crash('power');
  first.replaceDisk(copy);
  first.start();
  await until(scenario, () => first.node?.membership.nodes().length === 2 && stateOf(first) === 'ready');
  t.deepEqual(await scenario.readEverywhere('key'), ['value', 'value']);
});

test.serial(
  'a first node that restarts during the first join tells the joining node of its swap at once',
  async (t) => {
    const scenario = await begin([LOGGED], 1);
    const first = scenario.node(1);
    await scenario.swap(first, 0, 1);
    scenario.join();
    const joiner = scenario.node(2);
    await until(scenario, () => joiner.node !== undefined);
    t.is(first.node?.membership.nodes().length, 1);
    for (const machine of [first, joiner]) machine.crash('power');
    first.start();
    await until(scenario, () => first.node !== undefined);
    const seed = first.node;
    assert(seed !== undefined);
    joiner.start();
    await until(scenario, () => joiner.node?.isReachable(seed.membership.self.id) === true);
    await scenario.waitFor(joiner.node?.whenUsersSynced() ?? Promise.resolve());
    t.is(joiner.node?.databases.stored(0), 1);
  },
);

test.serial('a first node that has lost its disk leaves the strict rules of its cluster alone', async (t) => {
  const scenario = await grown({ ...LOGGED, strict: true });
  const [first, second] = scenario.machines;
  const rules = () => second.disk?.rows.get(rowKey('strict keyspaces').toString('latin1'));
  const before = rules();
  t.not(before, undefined);
  await scenario.emptyDisk(first, DETECTED_MS);
  await until(scenario, () => first.node?.membership.nodes().length === 2);
  await scenario.advance(DETECTED_MS);
  t.deepEqual(rules(), before);
});

test.serial('with one node down, another can stop exactly if they share no partition', async (t) => {
  const scenario = await begin([LOGGED], 7);
  const [down, ...others] = scenario.machines;
  const lost = down.node?.routes.own(3) ?? [];
  const expected = others.map(({ node }) => (lost.some((each) => node?.routes.isOwn(each, 3)) ? 'UNSAFE' : 'OK'));
  t.is(new Set(expected).size, 2);
  down.crash('power');
  for (const ms of [0, DETECTED_MS]) {
    await scenario.advance(ms);
    t.deepEqual(
      others.map((machine) => verdictAt(scenario, machine)),
      expected,
    );
  }
});

test.serial('a keyspace without a spare copy is reported only when there is nothing left to wait for', async (t) => {
  const scenario = await begin([LOGGED, { ...LOGGED, prefix: 'cache:', n: 1, r: 1, w: 1 }], 3);
  const [first, { node: stopping }] = scenario.machines;
  t.is(verdictAt(scenario, first), 'NOSPARE');
  assert(stopping);
  stopping.readiness.isStopping = true;
  t.is(verdictAt(scenario, first), 'UNSAFE');
});

test.serial('a node cannot stop while the two others cannot reach each other', async (t) => {
  const scenario = await begin([LOGGED], 3);
  const [first, second, third] = scenario.machines;
  scenario.cut(second, third);
  await scenario.advance(DETECTED_MS);
  t.is(verdictAt(scenario, first), 'UNSAFE');
  scenario.heal();
  await until(scenario, () => verdictAt(scenario, first) === 'OK');
});

test.serial('the only node of a zone that writes need cannot stop', async (t) => {
  const scenario = await begin([{ ...LOGGED, writeZones: 2 }], 3, { zones: 2 });
  t.deepEqual(scenario.machines.map((machine) => verdictAt(scenario, machine)).sort(), ['NOSPARE', 'OK', 'OK']);
});

for (const w of [1, 2]) {
  test.serial(
    `with W = 1, a copy is complete only after a sync with every other holder; default W = ${w}`,
    async (t) => {
      const sole = { ...LOGGED, prefix: 'a', n: 2, r: 1, w: 1, sloppy: false };
      const scenario = await begin([{ ...LOGGED, w }, sole], 5, { times: { ...DEFAULT_TIMES, hintWindowMs: 1_000 } });
      const [key, stale, holder] = scenario.key('a');
      stale.crash('process');
      await scenario.advance(DETECTED_MS);
      await scenario.run(holder, 'set', key, key);
      await until(scenario, () => holder.node?.hints.count === 0);
      scenario.delay(holder, stale, DETECTED_MS);
      stale.start();
      await until(scenario, () => verdictAt(scenario, holder) === 'OK');
      t.true(scenario.holds(stale, key));
    },
  );
}

function setDiskFault(machine: Machine, fault: 'full' | 'failing', isOn: boolean): void {
  const store = machine.incarnation?.store;
  assert(store);
  if (fault === 'full') machine.isDiskLow = isOn;
  else store.failWrites = isOn ? 'IO error' : undefined;
}

for (const fault of ['full', 'failing'] as const) {
  test.serial(`a copy on a ${fault} disk is incomplete until it has the writes that it rejected`, async (t) => {
    const scenario = await begin([LOGGED], 3);
    const [key, healthy, faulty] = scenario.key('a');
    setDiskFault(faulty, fault, true);
    await scenario.run(healthy, 'set', key, key);
    await scenario.advance(4 * DETECTED_MS);
    t.deepEqual([verdictAt(scenario, healthy), verdictAt(scenario, faulty)], ['UNSAFE', 'OK']);
    t.not(shortAt(faulty), 0);

    setDiskFault(faulty, fault, false);
    await until(scenario, () => verdictAt(scenario, healthy) === 'OK');
    t.true(scenario.holds(faulty, key));
    await untilHealthy(scenario);
  });
}

test.serial('nodes can restart in turn if all disks are full, and no replica has missed a write', async (t) => {
  const scenario = await begin([LOGGED], 3);
  const [key, first] = scenario.key('a');
  // A confirmed leader refuses the write at once, before any node has stepped down for its disk.
  await scenario.tryRun(first, 'set', key, '');
  await scenario.advance(POLL_MS);
  for (const machine of scenario.machines) scenario.fillDisk(machine, true);
  t.is(await scenario.tryRun(first, 'set', key, key), REFUSED);
  for (const machine of scenario.machines) t.is(verdictAt(scenario, machine), 'OK');
});

test.serial('a node that restarts with a full disk becomes ready, although it leads no keys', async (t) => {
  const scenario = await begin([LOGGED], 3);
  const [key, full, healthy] = scenario.key('a');
  scenario.fillDisk(full, true);
  full.crash('process');
  await scenario.advance(DETECTED_MS);
  await scenario.run(healthy, 'set', key, key);
  full.start();
  await scenario.advance(8 * DETECTED_MS);
  t.true(full.node?.isCatchingUp);
  t.is(full.node?.readiness.check(), undefined);
  t.is(await scenario.run(full, 'get', key), key);
});

test.serial('once the signals let a node stop after N was raised, the others answer for its keys', async (t) => {
  const scenario = await begin([LOGGED, { ...LOGGED, prefix: 'a', n: 1, r: 1, w: 1 }], 3);
  const [key, owner, other] = scenario.key('a');
  for (const machine of scenario.machines) machine.crash('process');
  for (const machine of scenario.machines) {
    machine.options = { ...machine.options, keyspaces: [LOGGED] };
    machine.start();
  }
  await until(scenario, () => verdictAt(scenario, owner) === 'OK');
  owner.crash('process');
  await scenario.advance(DETECTED_MS);
  t.is(await scenario.run(other, 'incrby', key, '1'), '1');
});

const FIVE = { ...LOGGED, n: 5, r: 3, w: 3 };
const TWO = { ...LOGGED, n: 2, r: 1, w: 1 };
for (const [change, before, after] of [
  ['adds a keyspace with a new N', [LOGGED], [LOGGED, { ...TWO, prefix: 'a' }]],
  ['adds a strict keyspace', [LOGGED], [LOGGED, { ...LOGGED, prefix: 'a', strict: true }]],
  ['adds a strict keyspace with a new N', [LOGGED], [LOGGED, { ...FIVE, prefix: 'a', strict: true }]],
  ['raises N', [LOGGED], [FIVE]],
  ['lowers N from 5', [FIVE], [LOGGED]],
  ['lowers N from 3', [LOGGED], [TWO]],
] as const) {
  test.serial(`the signals let a rolling restart finish that ${change}`, async (t) => {
    const scenario = await begin(before, 4);
    // After a join, nodes have declared their partitions for each N.
    scenario.join();
    await scenario.advance(4 * DETECTED_MS);
    const keys = Array.from({ length: 30 }, () => scenario.key('a')[0]);
    for (const key of keys) await scenario.run(scenario.node(1), 'set', key, key);
    for (const machine of scenario.machines) {
      await until(scenario, () => verdictAt(scenario, machine) === 'OK');
      machine.crash('process');
      machine.options = { ...machine.options, keyspaces: after };
      machine.start();
      await until(scenario, () => stateOf(machine) === 'ready');
      await scenario.advance(2 * DETECTED_MS);
    }
    await untilHealthy(scenario);
    for (const key of keys) t.deepEqual(await scenario.read(scenario.node(1), key), [key]);
  });
}

const FOUR = { ...LOGGED, n: 4, r: 2, w: 3 };
for (const [change, before, after] of [
  ['removes a keyspace with another N', [LOGGED, { ...FOUR, prefix: 'a' }], [LOGGED]],
  ['raises N', [LOGGED], [FOUR]],
  ['lowers N', [FOUR], [LOGGED]],
] as const) {
  test.serial(`no key is lost if nodes return empty from a rolling restart that ${change}`, async (t) => {
    const scenario = await begin(before, 5);
    const keys = Array.from({ length: 30 }, () => scenario.key('a')[0]);
    for (const key of keys) await scenario.run(scenario.node(1), 'set', key, key);
    for (const machine of scenario.machines) {
      await until(scenario, () => verdictAt(scenario, machine) === 'OK');
      machine.options = { ...machine.options, keyspaces: after };
      await scenario.emptyDisk(machine, DETECTED_MS);
      await until(scenario, () => stateOf(machine) === 'ready');
    }
    await untilHealthy(scenario);
    for (const key of keys) t.deepEqual(await scenario.read(scenario.node(1), key), [key]);
  });
}
