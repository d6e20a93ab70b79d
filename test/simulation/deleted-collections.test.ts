/** Staged: a deleted collection stays deleted, however many have written it. A pop takes one element, whoever dies. */
import test from 'ava';
import { BUSY_MS } from './busy.js';
import { Story } from './story.js';

const GONE_MS = 3_000;
/** Longer than it takes to sweep what was deleted. */
const LONG_MS = 15_000;
const LIVES = 10;
/** Far fewer than have written. */
const CLOCK_ENTRIES_MAX = 3;

for (const [size, count] of [
  ['small', 1],
  ['large', 700],
] as const) {
  test.serial(`no member comes back of a ${size} set that ten lives of nodes have written`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [key, lead, second, late] = story.key();
    await story.run(lead, 'sadd', key, ...Array.from({ length: count }, (_, at) => `old${at}`));
    lead.options = { ...lead.options, clockEntriesMax: CLOCK_ENTRIES_MAX };
    for (let life = 1; life < LIVES; life++) {
      lead.crash('process');
      lead.start();
      await story.until('all nodes to see each other', () => story.small.cluster.isWhole());
      await story.pass(GONE_MS);
      t.is(await story.run(lead, 'sadd', key, `life${life}`), ':1');
      await story.pass(GONE_MS);
    }
    t.is(await story.run(second, 'scard', key), `:${count + LIVES - 1}`);
    story.cutOff(late);
    await story.pass(GONE_MS);
    t.is(await story.run(lead, 'del', key), ':1');
    await story.pass(LONG_MS);
    story.heal();
    await story.pass(GONE_MS);
    t.is(await story.run(late, 'smembers', key), '*0');
    t.is(await story.run(late, 'sadd', key, 'new'), ':1');
    await story.pass(LONG_MS);
    for (const machine of story.machines) t.is(await story.run(machine, 'smembers', key), 'new', machine.host);
  });
}

for (const [size, count] of [
  ['small', 10],
  ['large', 700],
] as const) {
  test.serial(`a pop of a ${size} list whose lead dies before it answers takes no second element`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [key, lead, second, third] = story.key();
    const asking = story.another(lead, second, third);
    await story.run(lead, 'rpush', key, ...Array.from({ length: count }, (_, at) => `job${at}`));
    await story.pass(GONE_MS);
    story.delay(lead, asking, 500);
    const popped = story.command(asking, 'lpop', key);
    await story.pass(100);
    lead.crash('power');
    await story.until('the answer', () => popped.answer !== undefined);
    t.is(popped.answer, 'OutcomeUnknown');
    await story.pass(GONE_MS);
    t.is(await story.run(asking, 'lpop', key), 'job1');
  });
}
