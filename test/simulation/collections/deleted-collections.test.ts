/**
 * Scripted scenarios: a deleted collection stays deleted however many actors wrote to it, and a pop removes exactly one
 * element even if the leader dies.
 */

import test from 'ava';
import { LOADED_ELEMENT_BYTES } from '../../../cluster/collections/limits.js';
import { PAGE_ROWS_MAX } from '../../../cluster/storage/replica/limits.js';
import { versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { longTest } from '../../long-test.js';
import { Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const DETECTION_MS = 3_000;
/** Long enough for the rows of a deleted collection to be swept. */
const LONG_MS = 15_000;
const INCARNATIONS = 10;
/** Far fewer than the number of actors that write the key. */
const CLOCK_ENTRIES_MAX = 3;

for (const [size, count] of [
  ['small', 1],
  ['large', 700],
] as const) {
  longTest(`a deleted ${size} set that ten node incarnations wrote to has no members resurrected`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second, late] = scenario.key();
    await scenario.run(leader, 'sadd', key, ...Array.from({ length: count }, (_, at) => `old${at}`));
    leader.options = { ...leader.options, clockEntriesMax: CLOCK_ENTRIES_MAX };
    for (let incarnation = 1; incarnation < INCARNATIONS; incarnation++) {
      leader.crash('process');
      leader.start();
      await scenario.until('all nodes to see each other', () => scenario.small.cluster.isFullyConnected());
      await scenario.advance(DETECTION_MS);
      t.is(await scenario.run(leader, 'sadd', key, `life${incarnation}`), ':1');
      await scenario.advance(DETECTION_MS);
    }
    t.is(await scenario.run(second, 'scard', key), `:${count + INCARNATIONS - 1}`);
    scenario.cutOff(late);
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(leader, 'del', key), ':1');
    await scenario.advance(LONG_MS);
    scenario.heal();
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(late, 'smembers', key), '*0');
    t.is(await scenario.run(late, 'sadd', key, 'new'), ':1');
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) t.is(await scenario.run(machine, 'smembers', key), 'new', machine.host);
  });
}

for (const [how, ...removal] of [
  ['deleted', 'del'],
  ['overwritten', 'set', 'text'],
]) {
  test.serial(
    `a large set that is ${how} by a leader that has missed additions has no members resurrected`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin(undefined, 3);
      const [key, leader, second] = scenario.key();
      const members = (start: string): string[] => Array.from({ length: 700 }, (_, at) => start + at);
      await scenario.run(leader, 'sadd', key, ...members('first'));
      await scenario.advance(DETECTION_MS);
      leader.crash('process');
      await scenario.advance(DETECTION_MS);
      for (const member of ['missed1', 'missed2', 'missed3']) await scenario.run(second, 'sadd', key, member);
      // Without repair, the leader can learn of the additions only by comparing rows.
      for (const { node } of scenario.machines) void Promise.all([node?.hints.stop(), node?.antiEntropy.stop()]);
      leader.start();
      await scenario.until('the leader to start', () => leader.node !== undefined);
      void leader.node?.antiEntropy.stop();
      await scenario.until('all nodes to see each other', () => scenario.small.cluster.isFullyConnected());
      await scenario.advance(DETECTION_MS);
      await scenario.run(leader, removal[0], key, ...removal.slice(1));
      if (how === 'overwritten') await scenario.run(leader, 'del', key);
      t.is(await scenario.run(leader, 'sadd', key, ...members('new')), ':700');
      leader.crash('process');
      await scenario.advance(DETECTION_MS);
      t.is(await scenario.run(second, 'scard', key), ':700');
    },
  );
}

for (const [size, count] of [
  ['small', 10],
  ['large', 700],
] as const) {
  test.serial(`a pop from a ${size} list removes only one element if the leader dies before replying`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second, third] = scenario.key();
    const origin = scenario.another(leader, second, third);
    await scenario.run(leader, 'rpush', key, ...Array.from({ length: count }, (_, at) => `job${at}`));
    await scenario.advance(DETECTION_MS);
    scenario.delay(leader, origin, 500);
    const popped = scenario.command(origin, 'lpop', key);
    await scenario.advance(100);
    leader.crash('power');
    await scenario.until('the answer', () => popped.answer !== undefined);
    t.is(popped.answer, 'job0');
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(origin, 'lpop', key), 'job1');
  });
}

longTest('the sweep does not read the tombstones that an earlier sweep left', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [key, leader, second] = scenario.key();
  const members = (start: string, length: number): string[] => Array.from({ length }, (_, at) => start + at);
  await scenario.run(leader, 'sadd', key, ...members('a', 5 * PAGE_ROWS_MAX));
  await scenario.run(leader, 'del', key);
  await scenario.advance(LONG_MS);
  await scenario.run(leader, 'sadd', key, '0', ...members('b', 600));
  const store = leader.incarnation?.store;
  if (store === undefined) return t.fail('the leader is not running');
  const scan = store.scan.bind(store);
  const batches: number[] = [];
  store.scan = (...args) => {
    const { next, close } = scan(...args);
    const counted: typeof next = async (count) => {
      const some = await next(count);
      batches.push(some.length);
      return some;
    };
    return { next: counted, close };
  };
  // The new set's rows sort both before and after the old tombstones.
  await scenario.run(second, 'del', key);
  await scenario.advance(2 * LONG_MS);
  t.true(batches.length > 0 && batches.reduce((sum, rows) => sum + rows) < PAGE_ROWS_MAX, `${batches}`);
  t.deepEqual(leader.node?.replica.elements.owners(), []);
});

test.serial('a loaded collection counts towards the memory of its leader until it is deleted', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [key, leader] = scenario.key();
  const loadedBytes = (): number => (leader.node?.takeHeldBytes() ?? 0) - (leader.node?.replica.stats().bytes ?? 0);
  await scenario.run(leader, 'sadd', key, ...Array.from({ length: 1_000 }, (_, at) => `member${at}`));
  await scenario.run(leader, 'srandmember', key);
  const bytes = loadedBytes();
  t.true(bytes > 1_000 * LOADED_ELEMENT_BYTES && bytes < 2_000 * LOADED_ELEMENT_BYTES, `${bytes}`);
  await scenario.run(leader, 'del', key);
  await scenario.advance(LONG_MS);
  t.deepEqual([loadedBytes(), loadedBytes()], [bytes, 0]);
});

test.serial('a DEL that waits for the leader to count the rows does not make other requests fail', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [key, leader, second, third] = scenario.key();
  await scenario.run(leader, 'sadd', key, ...Array.from({ length: 1_000 }, (_, at) => `member${at}`));
  await scenario.advance(DETECTION_MS);
  const { elements } = leader.node?.replica ?? {};
  if (elements === undefined) return t.fail('the leader is not running');
  const { knownSummary, summary } = elements;
  let resume = (): void => undefined;
  const counted = new Promise<void>((resolve) => (resume = resolve));
  elements.knownSummary = () => undefined;
  elements.summary = (owner) => counted.then(() => summary.call(elements, owner));
  const deleted = scenario.command(second, 'del', key);
  await scenario.advance(100);
  const added = scenario.command(third, 'sadd', key, 'new');
  await scenario.advance(LONG_MS);
  t.deepEqual([deleted.answer, added.answer], [undefined, undefined]);
  elements.knownSummary = knownSummary;
  resume();
  await scenario.until('the answers', () => deleted.answer !== undefined && added.answer !== undefined);
  t.deepEqual([deleted.answer, added.answer], [':1', ':1']);
});

test.serial('one sweep deletes all rows of a set whose header is gone', async (t) => {
  const scenario = await Scenario.begin(undefined, 1);
  const machine = scenario.node(1);
  await scenario.run(machine, 'sadd', 'set', ...Array.from({ length: 3_000 }, (_, at) => `${at}`));
  await scenario.advance(DETECTION_MS);
  const address = scenario.small.cluster.addressOf('set');
  const replica = machine.node?.replica;
  const header = replica?.peek(address);
  // A cache reaps the tombstone of a header within seconds, possibly before the rows are swept.
  t.true(header && replica?.drop(address, versionFingerprint(header), { stored: () => undefined }));
  await scenario.advance(2 * LONG_MS);
  t.is(replica?.elements.owners().length, 0);
});
