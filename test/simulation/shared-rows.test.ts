/** Staged: elements of a large list or stream that were added together and share a row (`cluster/collections/element-runs.ts`). */
import test from 'ava';
import type { Keys } from '../../cluster/executor/keys.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import type { Machine } from './machine.js';
import { ROW } from './small-cluster.js';
import { Story } from './story.js';

const SECOND_MS = 1_000;
/** Longer than it takes to find a node gone, or back. */
const GONE_MS = 3_000;
const LONG_MS = 15_000;
const MANY = Array.from({ length: 700 }, (_, at) => `old${at}`);
/** The rows that they share when they are pushed together. */
const MANY_ROWS = 14;
const LETTERS = [...'abcdefghij'];

/** A large list that ends with the letters, which share a row. */
async function withLetters(story: Story): Promise<ReturnType<Story['key']>> {
  const primaries = story.key();
  const [key, lead] = primaries;
  await story.run(lead, 'rpush', key, ...MANY);
  await story.run(lead, 'rpush', key, ...LETTERS);
  await story.pass(SECOND_MS);
  return primaries;
}

/** Adds entries whose fields are these words, all at once. Their ids count on from `first`. */
async function add(
  story: Story,
  machine: Machine,
  key: string,
  first: number,
  words: readonly string[],
): Promise<void> {
  const asked = words.map((word, at) => story.command(machine, 'xadd', key, `${first + at}`, word, ''));
  await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
}

/** A large stream that ends with the letters, which share a row. */
async function streamWithLetters(story: Story): Promise<ReturnType<Story['key']>> {
  const primaries = story.key();
  const [key, lead] = primaries;
  await add(story, lead, key, 1, MANY);
  await story.pass(SECOND_MS);
  await add(story, lead, key, 1_001, LETTERS);
  await story.pass(SECOND_MS);
  return primaries;
}

/** The letters of such a stream. */
async function lettersAt(story: Story, machine: Machine, key: string): Promise<string> {
  const reply = await story.run(machine, 'xrange', key, '1001', '+');
  return reply
    .split(' ')
    .filter((word) => !word.includes('-'))
    .join('');
}

/** A node that sees no other one goes on too. */
const EACH_ALONE = { ...ROW, r: 1, w: 1 };

/** How many rows a node has for the elements of a key. */
function rowsAt({ node }: Machine, key: string): number | undefined {
  const owner = node?.replica.elements.owners().find((address) => address.key === key);
  return owner && node?.replica.elements.knownSummary(owner)?.count;
}

test.serial('what is pushed together to a large list shares a row', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second, third] = await withLetters(story);
  for (const machine of [lead, second, third]) t.is(rowsAt(machine, key), MANY_ROWS + 1, machine.host);
  t.is(await story.run(lead, 'rpush', key, 'x', 'y'), ':712');
  await story.pass(SECOND_MS);
  t.is(rowsAt(second, key), MANY_ROWS + 2);
  t.is(await story.run(story.another(lead, second, third), 'lrange', key, '-4', '-1'), 'i j x y');
});

test.serial('what both sides of a cut have taken from one row is gone, and the rest is there', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([EACH_ALONE]);
  const [key, lead, second] = await withLetters(story);
  story.cutOff(lead);
  await story.pass(LONG_MS);
  const asked = [
    story.command(lead, 'rpop', key, '2'),
    story.command(second, 'lrem', key, '0', 'b'),
    story.command(second, 'lset', key, '-3', 'H'),
  ];
  await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
  story.heal();
  await story.pass(LONG_MS);
  for (const machine of story.machines) {
    t.is(await story.run(machine, 'lrange', key, '700', '-1'), 'a c d e f g H', machine.host);
  }
});

test.serial(
  'a row of which one side has removed all takes nothing with it that the other side has changed',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([EACH_ALONE]);
    const [key, lead, second] = await withLetters(story);
    story.cutOff(lead);
    await story.pass(LONG_MS);
    const asked = [story.command(lead, 'rpop', key, '10'), story.command(second, 'lset', key, '-1', 'J')];
    await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
    story.heal();
    await story.pass(LONG_MS);
    for (const machine of story.machines) t.is(await story.run(machine, 'lrange', key, '-2', '-1'), 'old699 J');
  },
);

test.serial('a transaction changes one element of a row, and a new lead finds all in their order', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = await withLetters(story);
  await story.run(lead, 'linsert', key, 'before', 'c', 'between');
  const run = (within: Keys, ...words: string[]): void => runCommand(within, words, () => undefined);
  const changed = story.transact(second, [key], async (within) => {
    run(within, 'rpop', key);
    run(within, 'lset', key, '-2', 'H');
    run(within, 'rpush', key, 'k');
  });
  await story.until('the transaction', () => changed.answer !== undefined);
  t.is(changed.answer, 'done');
  const expected = 'a b between c d e f g H i k';
  t.is(await story.run(lead, 'lrange', key, '700', '-1'), expected);
  const emptied = story.transact(lead, [key], async (within) => run(within, 'ltrim', key, '0', '699'));
  lead.crash('process');
  await story.pass(GONE_MS);
  const left = emptied.answer === 'done' ? '*0' : await story.run(second, 'lrange', key, '700', '-1');
  t.true([expected, '*0'].includes(left));
  t.is(await story.run(second, 'lrange', key, '700', '-1'), left);
});

test.serial('entries that are added together to a large stream share a row', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second, third] = await streamWithLetters(story);
  const before = rowsAt(lead, key) ?? 0;
  await add(story, lead, key, 2_001, LETTERS);
  await story.pass(SECOND_MS);
  for (const machine of [lead, second, third]) t.is(rowsAt(machine, key), before + 1, machine.host);
  t.is(await story.run(third, 'xlen', key), `:${MANY.length + 2 * LETTERS.length}`);
});

test.serial(
  'what both sides of a cut have deleted from one row of a stream is gone, and the rest is there',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin();
    const [key, lead, second] = await streamWithLetters(story);
    story.cut(lead, second);
    await story.pass(LONG_MS);
    const asked = [story.command(lead, 'xdel', key, '1002'), story.command(second, 'xtrim', key, 'minid', '1004')];
    await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
    story.heal();
    await story.pass(LONG_MS);
    for (const machine of story.machines) t.is(await lettersAt(story, machine, key), 'defghij', machine.host);
    lead.crash('process');
    await story.pass(GONE_MS);
    await add(story, second, key, 1_100, ['k']);
    t.is(await lettersAt(story, second, key), 'defghijk');
  },
);
