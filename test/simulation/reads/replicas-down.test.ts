/** Scripted scenarios: how nodes respond for a key while the replicas that hold it are down. */
import test from 'ava';
import { longTest } from '../../long-test.js';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';

const SECOND_MS = 1_000;
/** The default durability, under which writes survive `kill -9`. */
const LOGGED = { ...ROW, durability: 'log' } as const;

/** Runs the commands one by one at the machine and returns the replies. */
async function runAll(
  scenario: Scenario,
  machine: Machine,
  commands: readonly (readonly string[])[],
): Promise<string[]> {
  const replies: string[] = [];
  for (const words of commands) replies.push(await scenario.tryRun(machine, ...words));
  return replies;
}

test.serial(
  'after all nodes are killed, non-replicas that restart first reject commands that need the old value, and their blind writes lose no data',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [key, ...holders] = scenario.key();
    const [leader] = holders;
    const others = scenario.machines.filter((machine) => !holders.includes(machine));
    const colocated = (name: string): string => `{${key}}${name}`;
    await runAll(scenario, leader, [
      ['set', key, 'old'],
      ['append', colocated('text'), 'old'],
      ['incrby', colocated('number'), '100'],
      ['setnx', colocated('lock'), 'mine'],
      ['SADD', colocated('set'), 'old'],
    ]);
    await scenario.advance(SECOND_MS);
    for (const machine of scenario.machines) machine.crash('process');
    for (const machine of others) machine.start();
    await scenario.until('the first nodes', () => others.every(({ node }) => node !== undefined));
    await scenario.advance(3 * SECOND_MS);
    for (const machine of others) {
      t.deepEqual(
        await runAll(scenario, machine, [
          ['get', colocated('text')],
          ['append', colocated('text'), ' new'],
          ['incrby', colocated('number'), '1'],
          ['setnx', colocated('lock'), 'other'],
          ['SADD', colocated('set'), machine.host],
          ['set', key, 'new'],
        ]),
        [REFUSED, REFUSED, REFUSED, REFUSED, ':1', '+OK'],
        machine.host,
      );
    }
    for (const machine of holders) machine.start();
    await scenario.until('the others', () => holders.every(({ node }) => node !== undefined));
    await scenario.advance(15 * SECOND_MS);
    for (const machine of scenario.machines) {
      t.deepEqual(
        await runAll(scenario, machine, [
          ['get', key],
          ['get', colocated('text')],
          ['get', colocated('number')],
          ['get', colocated('lock')],
          ['SCARD', colocated('set')],
        ]),
        ['new', 'old', '100', 'mine', ':3'],
        machine.host,
      );
    }
  },
);

test.serial('reads and increments of a key are rejected while all its replicas are down', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  const [key, ...holders] = scenario.key();
  await runAll(scenario, holders[0], [['incrby', key, '100']]);
  await scenario.advance(SECOND_MS);
  for (const machine of holders) machine.crash('process');
  await scenario.advance(3 * SECOND_MS);
  for (const machine of scenario.machines.filter(({ node }) => node !== undefined)) {
    t.deepEqual(
      await runAll(scenario, machine, [
        ['incrby', key, '1'],
        ['get', key],
      ]),
      [REFUSED, REFUSED],
    );
  }
});

test.serial(
  'a restarted replica that missed a write does not serve the key while the other replicas are down',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [key, leader, second, third] = scenario.key();
    const fallback = scenario.another(leader, second, third);
    const other = scenario.another(leader, second, third, fallback);
    await runAll(scenario, leader, [['incrby', key, '100']]);
    await scenario.advance(SECOND_MS);
    leader.crash('process');
    await scenario.advance(SECOND_MS);
    t.is(await scenario.tryRun(second, 'incrby', key, '1'), '101');
    await scenario.advance(SECOND_MS);
    for (const machine of [second, third, fallback]) machine.crash('process');
    leader.start();
    await scenario.until('the leader to start', () => leader.node !== undefined);
    await scenario.advance(3 * SECOND_MS);
    for (const machine of [leader, other]) {
      t.deepEqual(
        await runAll(scenario, machine, [
          ['get', key],
          ['incrby', key, '1'],
        ]),
        [REFUSED, REFUSED],
      );
    }
  },
);

longTest(
  'nodes that start a minute apart never return wrong values, and serve all keys once only one is missing',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [first, ...holders] = scenario.key();
    const keys = [first, ...Array.from({ length: 15 }, () => scenario.key()[0])];
    for (const key of keys) await scenario.run(scenario.leaderOf(key), 'append', key, 'old');
    await scenario.advance(SECOND_MS);
    const inOrder = [...scenario.machines.filter((machine) => !holders.includes(machine)), ...holders];
    for (const machine of inOrder) machine.crash('process');
    for (const [at, machine] of inOrder.entries()) {
      machine.start();
      await scenario.advance(60 * SECOND_MS);
      for (const origin of inOrder.slice(0, at + 1)) {
        const replies = new Set(
          await runAll(
            scenario,
            origin,
            keys.map((key) => ['get', key]),
          ),
        );
        const isEnough = at + 2 >= inOrder.length;
        t.deepEqual(
          [...replies].filter((each) => each !== 'old' && (isEnough || each !== REFUSED)),
          [],
          `${at + 1} nodes`,
        );
      }
    }
  },
);
