import test from 'ava';
import type { Machine } from './machine.js';
import { REFUSED, Scenario } from './scenario.js';
import { ROW } from './small-cluster.js';

const DETECTED_MS = 5_000;
const KEYS = Array.from({ length: 40 }, (_, index) => `key${index}`);

async function servesAllKeys(scenario: Scenario, machine: Machine): Promise<boolean> {
  for (const key of KEYS)
    for (const words of [
      ['get', key],
      ['set', key, '1'],
    ])
      if ((await scenario.tryRun(machine, ...words)) === REFUSED) return false;
  return true;
}

for (const settings of [{}, { sloppy: false }, { strict: true }, { r: 3, w: 1 }]) {
  test.serial(
    `as nodes die, a node is ready exactly while it serves all keys: ${JSON.stringify(settings)}`,
    async (t) => {
      const scenario = await Scenario.begin([{ ...ROW, ...settings }], 4);
      const [survivor, ...others] = scenario.machines;
      await scenario.advance(DETECTED_MS);
      t.is(survivor.node?.readiness.check(), undefined);
      for (const other of others) {
        other.crash('process');
        await scenario.advance(DETECTED_MS);
        t.is(survivor.node?.readiness.check() === undefined, await servesAllKeys(scenario, survivor), other.host);
      }
      t.is(survivor.node?.readiness.check()?.state, 'no quorum');
    },
  );
}

test.serial('a restarted node becomes ready only when it has the writes that it missed', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, durability: 'log' }], 3);
  const [restarted, other] = scenario.machines;
  await scenario.advance(DETECTED_MS);
  restarted.crash('process');
  await scenario.advance(DETECTED_MS);
  t.true(await servesAllKeys(scenario, other));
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
