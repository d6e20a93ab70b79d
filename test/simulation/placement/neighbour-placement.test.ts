import test from 'ava';
import { isElastic } from '../../../cluster/membership/membership.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { byMode } from '../../run-mode.js';
import { leadersAt } from '../checkers/leaks.js';
import { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { simulateStrict } from '../strict/strict.js';
import type { Machine } from '../world/machine.js';

const PARTITIONS = 128;

function schemesOf({ machines }: Scenario): string {
  return [...new Set(machines.map(({ node }) => node?.membership.ring().scheme))].join();
}

async function restart(scenario: Scenario, machine: Machine, protocolVersionMax: number): Promise<void> {
  machine.crash('process');
  const plan = machine.options.membership;
  const membership = 'founders' in plan ? { ...plan, scheme: undefined } : plan;
  machine.options = { ...machine.options, protocolVersionMax, membership };
  machine.start();
  await scenario.until('the links', () => scenario.small.cluster.isFullyConnected());
}

test.serial("a failed node's neighbours pass partitions on, take them back later, and lose no increment", async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 7, { partitionCount: PARTITIONS });
  const [failed, ...others] = scenario.machines;
  const peak = (): number => {
    const [observer] = others;
    const leaders = Array.from({ length: PARTITIONS }, (_, at) => {
      const placement = observer.node?.routes.placement(at as Partition, 3);
      return placement && leadersAt(observer).leaderOf(placement)?.id;
    });
    return (Math.max(...others.map(({ id }) => leaders.filter((each) => each === id).length)) * 7) / PARTITIONS;
  };
  const keys = Array.from({ length: 24 }, (_, at) => `count:${at}`);
  let rounds = 0;
  const countFor = async (steps: number): Promise<void> => {
    for (let step = 0; step < steps; step++) {
      const sent = keys.map((key, at) => scenario.command(others[(at + rounds) % others.length], 'INCR', key));
      rounds++;
      await scenario.until('the replies', () => sent.every(({ answer }) => answer !== undefined));
      t.deepEqual([...new Set(sent.map(({ answer }) => answer?.trim()))], [`:${rounds}`]);
      await scenario.advance(250);
    }
  };

  await countFor(1);
  failed.crash('process');
  await scenario.advance(2_000);
  t.true(peak() > 1.45, `${peak()}`);
  await countFor(20);
  t.true(peak() < 1.3, `${peak()}`);
  t.true(others.every(({ id }) => leadersAt(others[0]).hasFullShare(id)));
  failed.start();
  await countFor(12);
  await scenario.until('all leaders are the owners', () => peak() < 1.05);
  await countFor(1);
});

test.serial(
  'a cluster is converted only after its upgrade is finalized, and a lost disk changes nothing',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin(undefined, 5, { isElastic: true, protocolVersionMax: VERSION_MAX - 1 });
    const [first, ...others] = scenario.machines;
    const convert = async (): Promise<string | undefined> => {
      const membership = first.node?.membership;
      return membership && isElastic(membership) ? scenario.waitFor(membership.useNeighbours()) : 'down';
    };
    await scenario.run(first, 'SET', 'key', 'value');
    await restart(scenario, first, VERSION_MAX);
    t.regex((await convert()) ?? '', /not finalized/);
    scenario.cutOff(first);
    await scenario.emptyDisk(first, 100);
    await scenario.until('the node', () => first.node !== undefined);
    t.is(schemesOf(scenario), 'neighbours,scattered');
    scenario.heal();
    await scenario.until('one scheme', () => schemesOf(scenario) === 'scattered');
    for (const machine of others) await restart(scenario, machine, VERSION_MAX);
    await scenario.advance(1_000);
    t.is(schemesOf(scenario), 'scattered');
    t.is(await convert(), undefined);
    await scenario.until('the conversion', () => schemesOf(scenario) === 'neighbours');
    await restart(scenario, first, VERSION_MAX);
    t.is(schemesOf(scenario), 'neighbours');
    t.deepEqual(await scenario.read(others[0], 'key'), ['value']);
  },
);

test.serial('strict keys behave as on one server during a conversion, under all faults', async (t) => {
  for (let seed = 1; seed <= byMode(1, 20); seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    const { violations, done } = await simulateStrict({ seed, durationMs: 5_000, converts: true });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(done > 0);
  }
});
