/** Members that have lost their disks may form a second cluster, which must not override the first. */
import assert from 'node:assert';
import test from 'ava';
import { GossipMembership } from '../../../cluster/membership/gossip-membership.js';
import { ADOPTION_HOLD_MS } from '../../../cluster/membership/limits.js';
import { COMMON_LINEAGE } from '../../../cluster/membership/lineage.js';
import type { MembershipPlan } from '../../../cluster/membership/plan.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';

const SETTLED_MS = 8_000;

type Origin = 'peers' | 'seeds';

function planOf({ options: { membership } }: Machine): MembershipPlan {
  assert('founders' in membership);
  return membership;
}

function gossipOf({ node }: Machine): GossipMembership {
  assert(node?.membership instanceof GossipMembership);
  return node.membership;
}

function configure(machine: Machine, plan: Partial<MembershipPlan>): void {
  machine.options = { ...machine.options, membership: { ...planOf(machine), ...plan } };
}

function seedsOf(...machines: readonly Machine[]): MembershipPlan['seeds'] {
  return machines.map((machine) => ({ host: machine.host, port: planOf(machine).self.peerPort }));
}

async function start(scenario: Scenario, machine: Machine): Promise<void> {
  machine.start();
  await scenario.until('a start', () => machine.node !== undefined);
}

function restart(scenario: Scenario, machine: Machine): Promise<void> {
  machine.crash('process');
  return start(scenario, machine);
}

/** Three members with a key. They are all down, and the first two have lost their disks. The first has no peers. */
async function afterLoss(
  origin: Origin,
  before?: (scenario: Scenario) => Promise<void>,
  options: { protocolVersionMax?: number } = {},
): Promise<Scenario> {
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], origin === 'peers' ? 3 : 1, {
    isElastic: true,
    ...options,
  });
  while (scenario.machines.length < 3) scenario.join();
  await scenario.advance(SETTLED_MS);
  await scenario.until('the joins', () => scenario.machines.every(({ node }) => node?.copies.own(3).length === 8));
  await before?.(scenario);
  const [first, second] = scenario.machines;
  await scenario.run(first, 'set', 'key', 'value');
  await scenario.advance(1_000);
  for (const machine of scenario.machines) machine.crash('process');
  for (const machine of [first, second]) machine.replaceDisk(undefined);
  configure(first, { founders: [planOf(first).self] });
  configure(second, { founders: [], seeds: seedsOf(first) });
  await start(scenario, first);
  return scenario;
}

/** Starts the survivor, and then the others on empty directories with it as their seed. Returns what they read. */
async function recover(scenario: Scenario): Promise<readonly string[]> {
  const [first, second, survivor, ...added] = scenario.machines;
  await start(scenario, survivor);
  await scenario.advance(SETTLED_MS);
  for (const machine of [first, second, ...added]) machine.crash('process');
  for (const machine of [first, second]) {
    machine.replaceDisk(undefined);
    configure(machine, { founders: [], seeds: seedsOf(survivor) });
    await start(scenario, machine);
  }
  await scenario.advance(SETTLED_MS);
  return scenario.read(first, 'key');
}

const CONTACTS: Record<string, (scenario: Scenario) => Promise<void>> = {
  'a wiped member with it as its seed': (scenario) => start(scenario, scenario.node(2)),
  'a wiped member with peers': (scenario) => {
    configure(scenario.node(2), { founders: scenario.machines.map((each) => planOf(each).self), seeds: [] });
    return start(scenario, scenario.node(2));
  },
  'a new node': (scenario) => {
    const { cluster } = scenario.small;
    const added = cluster.add({ seeds: [scenario.node(1)] });
    configure(added, { seeds: seedsOf(scenario.node(1), scenario.node(3)) });
    return start(scenario, added);
  },
  'a wiped member, and both restart': async (scenario) => {
    await start(scenario, scenario.node(2));
    await scenario.advance(SETTLED_MS);
    for (const at of [1, 2]) await restart(scenario, scenario.node(at));
  },
};

for (const origin of ['peers', 'seeds'] as const) {
  for (const [name, contact] of Object.entries(CONTACTS)) {
    test.serial(`a cluster from ${origin} ignores the flush of a wiped founder that has met ${name}`, async (t) => {
      const scenario = await afterLoss(origin);
      await scenario.flush(scenario.node(1));
      await contact(scenario);
      await scenario.advance(SETTLED_MS);
      t.deepEqual(await recover(scenario), ['value']);
    });
  }

  test.serial(`a cluster from ${origin} ignores the flush of a wiped founder during an upgrade`, async (t) => {
    const scenario = await afterLoss(origin, undefined, { protocolVersionMax: 16 });
    await scenario.flush(scenario.node(1));
    t.deepEqual(await recover(scenario), ['value']);
  });
}

test.serial('a flushed cluster keeps a member whose disk was replaced under an earlier release', async (t) => {
  const scenario = await Scenario.begin([ROW], 1, { isElastic: true, protocolVersionMax: 16 });
  while (scenario.machines.length < 3) scenario.join();
  await scenario.advance(SETTLED_MS);
  const [first, , third] = scenario.machines;
  // A directory without a stored lineage has the common one.
  gossipOf(third).takeLineage(COMMON_LINEAGE);
  await scenario.flush(first);
  await scenario.advance(1_000);
  await restart(scenario, third);
  await scenario.advance(SETTLED_MS);
  t.true(scenario.small.cluster.isFullyConnected());
  for (const machine of scenario.machines) t.is(gossipOf(machine).origin().lineage, COMMON_LINEAGE);
});

test.serial('a cluster ignores a flush of its wiped members during an upgrade', async (t) => {
  const scenario = await afterLoss('seeds', undefined, { protocolVersionMax: 16 });
  const [first, second, survivor] = scenario.machines;
  await start(scenario, survivor);
  gossipOf(survivor).takeLineage(COMMON_LINEAGE);
  await scenario.advance(1_000);
  survivor.crash('process');
  first.crash('process');
  first.replaceDisk(undefined);
  for (const machine of [first, second]) await start(scenario, machine);
  await scenario.advance(SETTLED_MS);
  await scenario.flush(second);
  t.deepEqual(await recover(scenario), ['value']);
});

test.serial('a cluster ignores a flush of its wiped members after they have joined each other', async (t) => {
  const scenario = await afterLoss('seeds');
  await start(scenario, scenario.node(2));
  await scenario.advance(SETTLED_MS);
  await scenario.flush(scenario.node(2));
  t.deepEqual(await recover(scenario), ['value']);
});

test.serial('a cluster ignores the flush of a wiped founder whose keys have kept it from rejoining', async (t) => {
  const scenario = await afterLoss('peers');
  const [first, , survivor] = scenario.machines;
  await scenario.run(first, 'set', 'other', 'value');
  await start(scenario, survivor);
  await scenario.advance(SETTLED_MS);
  await scenario.flush(first);
  await restart(scenario, survivor);
  t.deepEqual(await recover(scenario), ['value']);
});

/** The first node has founded its cluster again with a clock that was an hour behind, and was flushed. */
async function afterWrongClock(): Promise<Scenario> {
  const scenario = await afterLoss('seeds');
  const [first] = scenario.machines;
  first.crash('process');
  first.replaceDisk(undefined);
  first.skewMs = -3_600_000;
  await start(scenario, first);
  first.skewMs = 0;
  await restart(scenario, first);
  await scenario.flush(first);
  return scenario;
}

test.serial(
  'a cluster ignores the flush of a wiped founder with a wrong clock that a node began to join',
  async (t) => {
    const scenario = await afterWrongClock();
    const [first, second] = scenario.machines;
    const membership = gossipOf(first);
    second.start();
    await scenario.until('the offer', () => membership.isPairing());
    second.crash('process');
    t.deepEqual(await recover(scenario), ['value']);
  },
);

test.serial('a cluster ignores the flush of a wiped founder with a wrong clock that a node has joined', async (t) => {
  const scenario = await afterWrongClock();
  await start(scenario, scenario.node(2));
  await scenario.advance(SETTLED_MS);
  t.deepEqual(await recover(scenario), ['value']);
});

test.serial('wiped members that have joined each other and have only keys return to their cluster', async (t) => {
  const scenario = await afterLoss('seeds');
  const [first, second, survivor] = scenario.machines;
  await scenario.run(first, 'set', 'other', 'value');
  await start(scenario, second);
  await scenario.advance(SETTLED_MS);
  await start(scenario, survivor);
  await scenario.advance(SETTLED_MS);
  for (const key of ['key', 'other']) t.deepEqual(await scenario.readEverywhere(key), ['value', 'value', 'value']);
});

test.serial('wiped members that have joined each other and have no keys return to a flushed cluster', async (t) => {
  const scenario = await afterLoss('seeds', (each) => each.flush(each.node(1)));
  const [, second, survivor] = scenario.machines;
  await start(scenario, second);
  await scenario.advance(ADOPTION_HOLD_MS + SETTLED_MS);
  // The second node would get the flush from the first before it meets the survivor.
  scenario.cut(second, survivor);
  await start(scenario, survivor);
  await scenario.advance(SETTLED_MS);
  scenario.heal();
  await restart(scenario, second);
  await scenario.advance(SETTLED_MS);
  t.true(survivor.node?.isReachable(second.id));
  t.deepEqual(await scenario.readEverywhere('key'), ['value', 'value', 'value']);
});

test.serial('a wiped founder stores the lineage of its flushed cluster once its disk works again', async (t) => {
  const scenario = await afterLoss('seeds', (each) => each.flush(each.node(1)));
  const [first, , survivor] = scenario.machines;
  const store = first.incarnation?.store;
  assert(store !== undefined);
  const { lineage } = gossipOf(first).origin();
  store.failWrites = 'no space';
  survivor.start();
  await scenario.until('the new lineage', () => gossipOf(first).origin().lineage !== lineage);
  await scenario.advance(100);
  store.failWrites = undefined;
  await scenario.advance(SETTLED_MS);
  await restart(scenario, first);
  await scenario.advance(SETTLED_MS);
  t.true(survivor.node?.isReachable(first.id));
});

test.serial(
  'a single node that gains peers is one of their founders, also if it is flushed before they meet',
  async (t) => {
    const scenario = await afterLoss('peers');
    const [first, second] = scenario.machines;
    const founders = scenario.machines.map((each) => planOf(each).self);
    for (const machine of [first, second]) configure(machine, { founders, seeds: [] });
    await restart(scenario, first);
    await scenario.flush(first);
    await start(scenario, second);
    await scenario.advance(SETTLED_MS);
    t.true(second.node?.isReachable(first.id));
  },
);

/** Three single nodes, sorted by id. They have started in `order`. */
async function newNodes(order: readonly number[]): Promise<[Scenario, readonly Machine[]]> {
  const scenario = await Scenario.begin([ROW], 3, { isElastic: true });
  const machines = scenario.machines.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  for (const machine of machines) machine.crash('process');
  for (const machine of order.map((at) => machines[at])) {
    machine.replaceDisk(undefined);
    configure(machine, { founders: [planOf(machine).self] });
    await start(scenario, machine);
    await scenario.advance(100);
  }
  return [scenario, machines];
}

for (const directions of ['to to', 'from from', 'from to']) {
  test.serial(`concurrent MEETs (${directions}) of a new node leave out no node that got OK`, async (t) => {
    for (const order of [
      [0, 1, 2],
      [1, 2, 0],
      [2, 1, 0],
    ])
      for (const hubAt of [0, 1, 2])
        for (const delayMs of [0, 0.6, 1.5]) {
          const [scenario, machines] = await newNodes(order);
          const hub = machines[hubAt];
          const others = machines.filter((machine) => machine !== hub);
          const meets = others.map(async (other, at) => {
            await scenario.sleep(at * delayMs);
            const [from, to] = directions.split(' ')[at] === 'from' ? [hub, other] : [other, hub];
            return gossipOf(from).meet(planOf(to).self);
          });
          const errors = await scenario.waitFor(Promise.all(meets));
          const met = [hub, ...others.filter((_, at) => errors[at] === undefined)];
          await scenario.flush(others[0]);
          await scenario.advance(3_000);
          const message = `${order}, node ${hubAt}, ${delayMs} ms: ${errors}`;
          for (const machine of met) t.is(gossipOf(machine).members().length, met.length, message);
          // Otherwise two nodes may have offered their logs, and neither may then adopt one.
          if (hubAt === 0) t.is(met.length, 3, message);
        }
  });
}

for (const flushes of [false, true]) {
  test.serial(
    `new nodes form one cluster if the last to start meets the others${flushes ? ', and is flushed' : ''}`,
    async (t) => {
      // The others adopt the log of the lowest id, which here has the newest lineage.
      const [scenario, machines] = await newNodes([2, 1, 0]);
      const [last, second, first] = machines;
      const membership = gossipOf(last);
      for (const other of [second, first]) t.is(await scenario.waitFor(membership.meet(planOf(other).self)), undefined);
      if (flushes) await scenario.flush(last);
      await scenario.advance(SETTLED_MS);
      t.deepEqual(
        machines.map(({ node }) => node?.membership.members().length),
        [3, 3, 3],
      );
      t.true(scenario.small.cluster.isFullyConnected());
    },
  );
}

test.serial('the flush of a first node that is cut off from its cluster reaches the others later', async (t) => {
  const scenario = await Scenario.begin([ROW], 1, { isElastic: true });
  scenario.join();
  await scenario.advance(SETTLED_MS);
  const [first, second] = scenario.machines;
  scenario.cutOff(first);
  await scenario.advance(SETTLED_MS);
  await scenario.flush(first);
  await restart(scenario, first);
  scenario.heal();
  await scenario.advance(SETTLED_MS);
  t.not(second.node?.databases.stamp, 0);
});
