import test from 'ava';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';

const DETECTED_MS = 5_000;
const KEYS = Array.from({ length: 40 }, (_, index) => `key${index}`);

/** The number of keys that the node can both read and write. */
async function countServed(scenario: Scenario, machine: Machine): Promise<number> {
  let served = 0;
  for (const key of KEYS) {
    const replies = [await scenario.tryRun(machine, 'get', key), await scenario.tryRun(machine, 'set', key, '1')];
    if (!replies.includes(REFUSED)) served++;
  }
  return served;
}

for (const settings of [{}, { sloppy: false }, { strict: true }, { r: 3, w: 1 }]) {
  test.serial(`as nodes die, a node is ready while it serves any key: ${JSON.stringify(settings)}`, async (t) => {
    const scenario = await Scenario.begin([{ ...ROW, ...settings }], 4);
    const [survivor, ...others] = scenario.machines;
    await scenario.advance(DETECTED_MS);
    for (const other of others) {
      t.is(survivor.node?.readiness.check(), undefined, `before ${other.host} dies`);
      other.crash('process');
      await scenario.advance(DETECTED_MS);
    }
    t.is(await countServed(scenario, survivor), 0);
    t.is(survivor.node?.readiness.check()?.state, 'no quorum');
  });
}

test.serial('the survivors stay ready while some keys are unreadable', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 5, { partitionCount: 32 });
  const [key, restarted, ...lost] = scenario.key();
  await scenario.advance(DETECTED_MS);
  for (const machine of [restarted, ...lost]) machine.crash('process');
  await scenario.advance(DETECTED_MS);
  restarted.start();
  await scenario.advance(DETECTED_MS);
  t.is(await scenario.tryRun(restarted, 'get', key), REFUSED);
  for (const machine of scenario.machines.filter((each) => !lost.includes(each))) {
    t.true((await countServed(scenario, machine)) > 0);
    t.is(machine.node?.readiness.check(), undefined, machine.host);
  }
});

test.serial('a restarted node becomes ready only when it has the writes that it missed', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 3);
  const [restarted, other] = scenario.machines;
  await scenario.advance(DETECTED_MS);
  restarted.crash('process');
  await scenario.advance(DETECTED_MS);
  t.is(await countServed(scenario, other), KEYS.length);
  restarted.start();
  await scenario.until(
    'readiness',
    () => restarted.node !== undefined && restarted.node.readiness.check() === undefined,
  );
  t.false(restarted.node?.isCatchingUp);
});

test.serial('a node drains until its slowest replica has its writes, or until a time limit', async (t) => {
  const scenario = await Scenario.begin([ROW], 3);
  const [key, stopping, , slow] = scenario.key();
  await scenario.advance(DETECTED_MS);
  scenario.delay(stopping, slow, 300);
  await scenario.run(stopping, 'set', key, 'v');
  t.false(scenario.holds(slow, key));
  await scenario.waitFor(Promise.resolve(stopping.node?.drain()));
  t.true(scenario.holds(slow, key));

  scenario.cut(stopping, slow);
  await scenario.run(stopping, 'set', key, 'w');
  await scenario.waitFor(Promise.resolve(stopping.node?.drain()));
});

test.serial('a node that has lost most of its links is unready, and the others are ready', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, sloppy: false }], 5);
  const [isolated, , ...unreachable] = scenario.machines;
  await scenario.advance(DETECTED_MS);
  for (const other of unreachable) scenario.cut(isolated, other);
  await scenario.advance(DETECTED_MS);
  const states = scenario.machines.map(({ node }) => node?.readiness.check()?.state);
  t.deepEqual(states, ['no quorum', undefined, undefined, undefined, undefined]);
});
