/**
 * A node hands over its keys before it stops, and takes them back step by step. Serial, because `begin` replaces a
 * method.
 */
import test from 'ava';
import { SHARE } from '../../../cluster/quorum/eligibility/limits.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { begin, Pipelines } from './leader-pipelines.js';

async function restart(scenario: Scenario, machine: Machine): Promise<void> {
  await scenario.waitFor(new Promise<void>((stopped) => machine.stop(stopped)));
  await scenario.advance(500);
  machine.start();
  await scenario.until('the node is up', () => machine.node !== undefined);
  await scenario.advance(500);
}

for (const nodes of [3, 5]) {
  test.serial(`under load, a restarted node of ${nodes} takes over its keys step by step`, async (t) => {
    const { scenario, leadersOf } = await begin(t, nodes);
    const machine = scenario.node(1);
    const keys = Array.from({ length: 100 }, () => scenario.keyLedBy(machine));
    const countLed = () => keys.filter((key) => leadersOf([key]).has(machine.id)).length;
    const pipelines = new Pipelines(scenario, ['a', 'b'], 200);
    await scenario.advance(2_000);
    await scenario.waitFor(machine.drain());
    t.is(countLed(), 0);
    t.is(pipelines.failures, 0);
    await restart(scenario, machine);
    const counts = [countLed()];
    for (let step = 0; step < SHARE.steps.length + 2; step++) {
      await scenario.advance(SHARE.stepMs);
      counts.push(countLed());
    }
    t.deepEqual(
      counts,
      counts.toSorted((a, b) => a - b),
    );
    t.deepEqual([counts[0], counts.at(-1)], [0, keys.length]);
    t.true(new Set(counts).size > 2, `${counts}`);
    t.deepEqual(await pipelines.end(), []);
  });
}

test.serial('in an idle cluster, a restarted node leads its keys at once', async (t) => {
  const { scenario, leadersOf } = await begin(t);
  const machine = scenario.node(1);
  await restart(scenario, machine);
  const keys = Array.from({ length: 20 }, () => scenario.keyLedBy(machine));
  t.deepEqual([...leadersOf(keys)], [machine.id]);
});

test.serial('a node without a share leads a key that has no other eligible primary', async (t) => {
  const { scenario, leadersOf } = await begin(t, 5);
  const [key, first, second, third] = scenario.key();
  await scenario.advance(2_000);
  await scenario.waitFor(first.drain());
  t.deepEqual([...leadersOf([key])], [second.id]);
  for (const machine of [second, third]) machine.crash('process');
  await scenario.advance(5_000);
  t.deepEqual([...leadersOf([key])], [first.id]);
});

test.serial('blocked clients register at once with the node that takes over their key', async (t) => {
  const { scenario } = await begin(t);
  const [key, first, , origin] = scenario.key();
  await scenario.advance(2_000);
  const { node } = origin;
  if (node === undefined) throw new Error('the node is down');
  const addresses = [node.openSession().addressOf(DB, Buffer.from(key))];
  const attempt = () => Promise.resolve('nothing' as const);
  await scenario.waitFor(
    node.blockedClients.begin({ id: 1, type: 'stream', group: 'g', addresses: () => addresses, attempt }),
  );
  await scenario.waitFor(first.drain());
  await scenario.advance(20);
  const contested = node.blockedClients.contested({ id: 2, type: 'stream', group: 'g' }, addresses, () => false);
  t.deepEqual([...(await scenario.waitFor(contested))], [[key, 'taken']]);
});

test.serial('a change of share does not interrupt the leaders of other keys', async (t) => {
  const { scenario } = await begin(t);
  const [key, first, second, third] = scenario.key();
  await scenario.advance(2_000);
  await scenario.run(first, 'incrby', key, '1');
  // A new view could not be confirmed in time.
  scenario.delay(third, first, 400);
  void second.drain();
  await scenario.advance(50);
  const increment = scenario.command(first, 'incrby', key, '1');
  await scenario.advance(50);
  t.is(increment.answer, '2');
});

test.serial('a request waits for a slow change of leader, instead of being sent again and again', async (t) => {
  const { scenario } = await begin(t);
  const [key, first, second, third] = scenario.key();
  await scenario.advance(2_000);
  scenario.delay(second, first, 700);
  void first.drain();
  await scenario.advance(50);
  const before = third.node?.counters.forwarded ?? 0;
  t.is(await scenario.run(third, 'incrby', key, '1'), '1');
  const attempts = (third.node?.counters.forwarded ?? 0) - before;
  t.true(attempts > 1 && attempts < 6, `${attempts} attempts`);
});

test.serial('a node that joins under load announces no shares', async (t) => {
  const { scenario, leadersAt } = await begin(t, 3, { isElastic: true });
  const pipelines = new Pipelines(scenario, ['a'], 200);
  await scenario.advance(2_000);
  scenario.join();
  await scenario.until('the node is up', () => scenario.machines.at(3)?.node !== undefined);
  const joiner = scenario.machines[3];
  t.true(leadersAt(joiner).hasFullShare(joiner.id));
  t.deepEqual(await pipelines.end(), []);
});
