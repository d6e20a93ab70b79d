/** Staged: arrays, small and large, on both sides of a network partition. */
import test from 'ava';
import { BUSY_MS } from './busy.js';
import { ROW } from './small-cluster.js';
import { Story } from './story.js';

const SECOND_MS = 1_000;
const LONG_MS = 15_000;
const FAR = '18446744073709551614';
/** A node that sees no other one goes on too. */
const EACH_ALONE = { ...ROW, r: 1, w: 1 };

for (const [size, count] of Object.entries({ small: 6, large: 700 })) {
  const values = Array.from({ length: count }, (_, at) => `v${at}`);

  test.serial(
    `what both sides of a cut write to a ${size} array stays, and of one index the newer value`,
    async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin([EACH_ALONE]);
      const [key, lead, second] = story.key();
      await story.run(lead, 'arinsert', key, ...values);
      await story.pass(SECOND_MS);
      story.cutOff(lead);
      await story.pass(LONG_MS);
      await story.run(lead, 'armset', key, '0', 'left', '2', 'older', '3', 'again', '5000', 'left');
      await story.run(lead, 'ardel', key, '4');
      await story.pass(SECOND_MS);
      await story.run(second, 'armset', key, '1', 'right', '2', 'newer', FAR, 'right');
      await story.run(second, 'ardel', key, '3');
      await story.run(second, 'arinsert', key, 'inserted');
      story.heal();
      await story.pass(LONG_MS);
      for (const machine of story.machines) {
        t.is(
          await story.run(machine, 'arscan', key, '0', '5'),
          ':0 left :1 right :2 newer :3 again :5 v5',
          machine.host,
        );
        t.is(await story.run(machine, 'arscan', key, `${count}`, FAR), `:${count} inserted :5000 left ${FAR} right`);
        t.is(await story.run(machine, 'arcount', key), `:${count + 2}`);
        t.is(await story.run(machine, 'arnext', key), `:${count + 1}`);
      }
    },
  );

  test.serial(`a ${size} array of which each side has deleted a part is gone, with its cursor`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([EACH_ALONE]);
    const [key, lead, second] = story.key();
    await story.run(lead, 'arinsert', key, ...values);
    await story.pass(SECOND_MS);
    story.cutOff(lead);
    await story.pass(LONG_MS);
    t.is(await story.run(lead, 'ardelrange', key, '0', '2'), ':3');
    t.is(await story.run(second, 'ardelrange', key, '3', FAR), `:${count - 3}`);
    story.heal();
    await story.pass(LONG_MS);
    t.is(await story.run(lead, 'arcount', key), ':0');
    t.is(await story.run(second, 'arnext', key), ':0');
    t.is(await story.run(lead, 'del', key), ':0');
  });
}
