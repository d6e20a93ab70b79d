/**
 * Scenarios for elements of a large list or stream that were added together and share a row
 * (`cluster/collections/element-runs.ts`).
 */
import test from 'ava';
import type { Keys } from '../../../cluster/executor/keys.js';
import { runWithin } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';

const SECOND_MS = 1_000;
/** Long enough to detect that a node is down or back up. */
const DETECTION_MS = 3_000;
const LONG_MS = 15_000;
const MANY = Array.from({ length: 700 }, (_, at) => `old${at}`);
/** The number of rows that `MANY` occupies when pushed in one command. */
const MANY_ROWS = 14;
const LETTERS = [...'abcdefghij'];

/** Creates a large list that ends with `LETTERS` in one shared row. */
async function withLetters(scenario: Scenario): Promise<ReturnType<Scenario['key']>> {
  const primaries = scenario.key();
  const [key, leader] = primaries;
  await scenario.run(leader, 'rpush', key, ...MANY);
  await scenario.run(leader, 'rpush', key, ...LETTERS);
  await scenario.advance(SECOND_MS);
  return primaries;
}

/** Concurrently adds one stream entry per word, with consecutive IDs starting at `first`. */
async function add(
  scenario: Scenario,
  machine: Machine,
  key: string,
  first: number,
  words: readonly string[],
): Promise<void> {
  const requests = words.map((word, at) => scenario.command(machine, 'xadd', key, `${first + at}`, word, ''));
  await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
}

/** Creates a large stream that ends with `LETTERS` in one shared row. */
async function streamWithLetters(scenario: Scenario): Promise<ReturnType<Scenario['key']>> {
  const primaries = scenario.key();
  const [key, leader] = primaries;
  await add(scenario, leader, key, 1, MANY);
  await scenario.advance(SECOND_MS);
  await add(scenario, leader, key, 1_001, LETTERS);
  await scenario.advance(SECOND_MS);
  return primaries;
}

/** Returns the letters in a stream created by `streamWithLetters`. */
async function lettersAt(scenario: Scenario, machine: Machine, key: string): Promise<string> {
  const reply = await scenario.run(machine, 'xrange', key, '1001', '+');
  return reply
    .split(' ')
    .filter((word) => !word.includes('-'))
    .join('');
}

/** Lets an isolated node keep serving requests. */
const QUORUM_OF_ONE = { ...ROW, r: 1, w: 1 };

/** How many rows a node has for the elements of a key. */
function rowsAt({ node }: Machine, key: string): number | undefined {
  const owner = node?.replica.elements.owners().find((address) => address.key === key);
  return owner && node?.replica.elements.knownSummary(owner)?.count;
}

test.serial('elements pushed together to a large list share a row', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second, third] = await withLetters(scenario);
  for (const machine of [leader, second, third]) t.is(rowsAt(machine, key), MANY_ROWS + 1, machine.host);
  t.is(await scenario.run(leader, 'rpush', key, 'x', 'y'), ':712');
  await scenario.advance(SECOND_MS);
  t.is(rowsAt(second, key), MANY_ROWS + 2);
  t.is(await scenario.run(scenario.another(leader, second, third), 'lrange', key, '-4', '-1'), 'i j x y');
});

test.serial(
  'removals from a shared list row on both sides of a network partition merge, and other elements remain',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([QUORUM_OF_ONE]);
    const [key, leader, second] = await withLetters(scenario);
    scenario.cutOff(leader);
    await scenario.advance(LONG_MS);
    const requests = [
      scenario.command(leader, 'rpop', key, '2'),
      scenario.command(second, 'lrem', key, '0', 'b'),
      scenario.command(second, 'lset', key, '-3', 'H'),
    ];
    await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
    scenario.heal();
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) {
      t.is(await scenario.run(machine, 'lrange', key, '700', '-1'), 'a c d e f g H', machine.host);
    }
  },
);

test.serial(
  'emptying a shared row on one side of a network partition keeps an element updated on the other side',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([QUORUM_OF_ONE]);
    const [key, leader, second] = await withLetters(scenario);
    scenario.cutOff(leader);
    await scenario.advance(LONG_MS);
    const requests = [scenario.command(leader, 'rpop', key, '10'), scenario.command(second, 'lset', key, '-1', 'J')];
    await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
    scenario.heal();
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) t.is(await scenario.run(machine, 'lrange', key, '-2', '-1'), 'old699 J');
  },
);

test.serial(
  'after a transaction changes one element of a shared row, a new leader reads all elements in order',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second] = await withLetters(scenario);
    await scenario.run(leader, 'linsert', key, 'before', 'c', 'between');
    const run = (within: Keys, ...words: string[]): void => runWithin(within, words);
    const changed = scenario.transact(second, [key], async (within) => {
      run(within, 'rpop', key);
      run(within, 'lset', key, '-2', 'H');
      run(within, 'rpush', key, 'k');
    });
    await scenario.until('the transaction', () => changed.answer !== undefined);
    t.is(changed.answer, 'done');
    const expected = 'a b between c d e f g H i k';
    t.is(await scenario.run(leader, 'lrange', key, '700', '-1'), expected);
    const emptied = scenario.transact(leader, [key], async (within) => run(within, 'ltrim', key, '0', '699'));
    leader.crash('process');
    await scenario.advance(DETECTION_MS);
    const left = emptied.answer === 'done' ? '*0' : await scenario.run(second, 'lrange', key, '700', '-1');
    t.true([expected, '*0'].includes(left));
    t.is(await scenario.run(second, 'lrange', key, '700', '-1'), left);
  },
);

test.serial('entries that are added together to a large stream share a row', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second, third] = await streamWithLetters(scenario);
  const before = rowsAt(leader, key) ?? 0;
  await add(scenario, leader, key, 2_001, LETTERS);
  await scenario.advance(SECOND_MS);
  for (const machine of [leader, second, third]) t.is(rowsAt(machine, key), before + 1, machine.host);
  t.is(await scenario.run(third, 'xlen', key), `:${MANY.length + 2 * LETTERS.length}`);
});

test.serial(
  'deletions from a shared stream row on both sides of a network partition merge, and other entries remain',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second] = await streamWithLetters(scenario);
    scenario.cut(leader, second);
    await scenario.advance(LONG_MS);
    const requests = [
      scenario.command(leader, 'xdel', key, '1002'),
      scenario.command(second, 'xtrim', key, 'minid', '1004'),
    ];
    await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
    scenario.heal();
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) t.is(await lettersAt(scenario, machine, key), 'defghij', machine.host);
    leader.crash('process');
    await scenario.advance(DETECTION_MS);
    await add(scenario, second, key, 1_100, ['k']);
    t.is(await lettersAt(scenario, second, key), 'defghijk');
  },
);
