/** Scripted scenarios: small and large arrays are written on both sides of a network partition. */
import test from 'ava';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const SECOND_MS = 1_000;
const LONG_MS = 15_000;
const FAR = '18446744073709551614';
/** With R=W=1, even an isolated node keeps serving. */
const QUORUM_OF_ONE = { ...ROW, r: 1, w: 1 };

for (const [size, count] of Object.entries({ small: 6, large: 700 })) {
  const values = Array.from({ length: count }, (_, at) => `v${at}`);

  test.serial(
    `writes to a ${size} array on both sides of a network partition are merged, and the newer value wins per index`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([QUORUM_OF_ONE]);
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'arinsert', key, ...values);
      await scenario.advance(SECOND_MS);
      scenario.cutOff(leader);
      await scenario.advance(LONG_MS);
      await scenario.run(leader, 'armset', key, '0', 'left', '2', 'older', '3', 'again', '5000', 'left');
      await scenario.run(leader, 'ardel', key, '4');
      await scenario.advance(SECOND_MS);
      await scenario.run(second, 'armset', key, '1', 'right', '2', 'newer', FAR, 'right');
      await scenario.run(second, 'ardel', key, '3');
      await scenario.run(second, 'arinsert', key, 'inserted');
      scenario.heal();
      await scenario.advance(LONG_MS);
      for (const machine of scenario.machines) {
        t.is(
          await scenario.run(machine, 'arscan', key, '0', '5'),
          ':0 left :1 right :2 newer :3 again :5 v5',
          machine.host,
        );
        t.is(await scenario.run(machine, 'arscan', key, `${count}`, FAR), `:${count} inserted :5000 left ${FAR} right`);
        t.is(await scenario.run(machine, 'arcount', key), `:${count + 2}`);
        t.is(await scenario.run(machine, 'arnext', key), `:${count + 1}`);
      }
    },
  );

  test.serial(
    `a ${size} array and its insert cursor are deleted when the two sides of a network partition together remove all elements`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([QUORUM_OF_ONE]);
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'arinsert', key, ...values);
      await scenario.advance(SECOND_MS);
      scenario.cutOff(leader);
      await scenario.advance(LONG_MS);
      t.is(await scenario.run(leader, 'ardelrange', key, '0', '2'), ':3');
      t.is(await scenario.run(second, 'ardelrange', key, '3', FAR), `:${count - 3}`);
      scenario.heal();
      await scenario.advance(LONG_MS);
      t.is(await scenario.run(leader, 'arcount', key), ':0');
      t.is(await scenario.run(second, 'arnext', key), ':0');
      t.is(await scenario.run(leader, 'del', key), ':0');
    },
  );
}
