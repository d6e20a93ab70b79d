/** Staged: a deleted collection stays deleted, however many have written it. A pop takes one element, whoever dies. */
import test from 'ava';
import { LOADED_ELEMENT_BYTES } from '../../cluster/collections/limits.js';
import { PAGE_ROWS_MAX } from '../../cluster/storage/replica/limits.js';
import { longTest } from '../long-test.js';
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
    t.is(popped.answer, 'job0');
    await story.pass(GONE_MS);
    t.is(await story.run(asking, 'lpop', key), 'job1');
  });
}

longTest('the sweep holds a key only for a moment where an earlier one has left many tombstones', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [key, lead, second] = story.key();
  const members = (start: string, length: number): string[] => Array.from({ length }, (_, at) => start + at);
  await story.run(lead, 'sadd', key, ...members('a', 5 * PAGE_ROWS_MAX));
  await story.run(lead, 'del', key);
  await story.pass(LONG_MS);
  await story.run(lead, 'sadd', key, '0', ...members('b', 600));
  const store = lead.life?.store;
  if (store === undefined) return t.fail('the lead does not run');
  const scan = store.scan.bind(store);
  let rowsMax = 0;
  store.scan = (...asked) => {
    const { next, close } = scan(...asked);
    let rows = 0;
    const counted: typeof next = async (count) => {
      const some = await next(count);
      rows += some.length;
      rowsMax = Math.max(rowsMax, rows);
      return some;
    };
    return { next: counted, close };
  };
  // Its rows lie on both sides of the tombstones.
  await story.run(second, 'del', key);
  await story.pass(2 * LONG_MS);
  t.is(rowsMax, PAGE_ROWS_MAX);
  t.deepEqual(lead.node?.replica.elements.owners(), []);
});

test.serial('an open collection counts as memory that its lead holds, until it is deleted', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [key, lead] = story.key();
  const openBytes = (): number => (lead.node?.takeHeldBytes() ?? 0) - (lead.node?.replica.stats().bytes ?? 0);
  await story.run(lead, 'sadd', key, ...Array.from({ length: 1_000 }, (_, at) => `member${at}`));
  await story.run(lead, 'srandmember', key);
  t.is(openBytes(), 1_000 * LOADED_ELEMENT_BYTES);
  await story.run(lead, 'del', key);
  await story.pass(LONG_MS);
  t.deepEqual([openBytes(), openBytes()], [1_000 * LOADED_ELEMENT_BYTES, 0]);
});

test.serial('a deletion that waits until its lead has counted the rows lets no other request fail', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [key, lead, second, third] = story.key();
  await story.run(lead, 'sadd', key, ...Array.from({ length: 1_000 }, (_, at) => `member${at}`));
  await story.pass(GONE_MS);
  const { elements } = lead.node?.replica ?? {};
  if (elements === undefined) return t.fail('the lead does not run');
  const { knownSummary, summary } = elements;
  let goOn = (): void => undefined;
  const counted = new Promise<void>((resolve) => (goOn = resolve));
  elements.knownSummary = () => undefined;
  elements.summary = (owner) => counted.then(() => summary.call(elements, owner));
  const deleted = story.command(second, 'del', key);
  await story.pass(100);
  const added = story.command(third, 'sadd', key, 'new');
  await story.pass(LONG_MS);
  t.deepEqual([deleted.answer, added.answer], [undefined, undefined]);
  elements.knownSummary = knownSummary;
  goOn();
  await story.until('the answers', () => deleted.answer !== undefined && added.answer !== undefined);
  t.deepEqual([deleted.answer, added.answer], [':1', ':1']);
});
