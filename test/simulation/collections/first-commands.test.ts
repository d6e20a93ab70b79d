/** Tests how much the first commands on a large collection have to read after a restart. */
import test from 'ava';
import { NAME_CURSOR_MIN } from '../../../cluster/collections/key-command.js';
import { STORAGE_KIND, storageKey } from '../../../cluster/storage/disk/layout.js';
import { BUFFER } from '../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../cluster/versioning/codec.js';
import { longTest } from '../../long-test.js';
import { recordReads } from '../fixtures/element-reads.js';
import { Scenario } from '../fixtures/scenario.js';
import { STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import type { MemoryStore } from '../world/memory-store.js';
import { DB } from '../world/row-name.js';

const SECOND_MS = 1_000;
const DETECTION_MS = 3_000;
const COUNT = 1_500;
/** Padding that gives each element its own row. */
const LONG = '.'.repeat(900);
const MEMBERS = Array.from({ length: COUNT }, (_, at) => `m${at}`);

/** Simulated disks that can pause large scans, such as those of the warm-up and of counting a collection. */
class PausableDisks {
  isPaused = false;
  /** Number of scans of element rows. */
  scans = 0;
  readonly #waiting: (() => void)[] = [];

  readonly store = (_machine: Machine, store: MemoryStore): MemoryStore => {
    const scan = store.scan.bind(store);
    store.scan = (from, to, isBack) => {
      const rows = scan(from, to, isBack);
      const isDataScan = from[0] === STORAGE_KIND.data;
      if (isDataScan && from.includes('key')) this.scans++;
      const next = async (count: number) => {
        if (this.isPaused && isDataScan && count > 100)
          await new Promise<void>((resolve) => this.#waiting.push(resolve));
        return rows.next(count);
      };
      return { next, close: () => rows.close() };
    };
    return store;
  };

  resume(): void {
    this.isPaused = false;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

async function begin(): Promise<{ scenario: Scenario; disks: PausableDisks; key: string; leader: Machine }> {
  const disks = new PausableDisks();
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8, tampering: { store: disks.store } });
  const [key, leader] = scenario.key('key');
  return { scenario, disks, key, leader };
}

async function stopAll(scenario: Scenario): Promise<void> {
  // Let a collection that has just become large finish writing its rows.
  await scenario.advance(SECOND_MS);
  let running = scenario.machines.length;
  for (const machine of scenario.machines) machine.stop(() => running--);
  await scenario.until('all have stopped', () => running === 0);
}

async function startAll(scenario: Scenario): Promise<void> {
  for (const machine of scenario.machines) machine.start();
  await scenario.advance(DETECTION_MS);
}

async function killAll(scenario: Scenario): Promise<void> {
  await scenario.advance(10 * SECOND_MS);
  for (const machine of scenario.machines) machine.crash('process');
}

longTest('after a clean shutdown, commands on a large collection run without recounting it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, disks, key, leader } = await begin();
  const list = scenario.keyLedBy(leader, 'key');
  await scenario.run(leader, 'sadd', key, ...MEMBERS.map((member) => `gone ${member}`));
  await scenario.run(leader, 'del', key);
  await scenario.run(leader, 'sadd', key, ...MEMBERS);
  await scenario.run(leader, 'rpush', list, ...MEMBERS.map((member) => member + LONG), 'in', 'one', 'row');
  await scenario.run(leader, 'rpush', list, 'last', 'ones');
  await stopAll(scenario);
  disks.isPaused = true;
  await startAll(scenario);
  t.is(await scenario.run(leader, 'sadd', key, 'new', 'm1'), ':1');
  t.is(await scenario.run(leader, 'scard', key), `:${COUNT + 1}`);
  t.is(await scenario.run(leader, 'llen', list), `:${COUNT + 5}`);
  t.is(await scenario.run(leader, 'rpop', list, '3'), 'ones last row');
  t.is(await scenario.run(leader, 'del', key), ':1');
  t.is(await scenario.run(leader, 'sadd', key, ...MEMBERS.slice(0, 20)), ':20');
  disks.resume();
  await scenario.advance(DETECTION_MS);
  t.is((await scenario.run(leader, 'smembers', key)).split(' ').length, 20);
  t.is(await scenario.run(leader, 'llen', list), `:${COUNT + 2}`);
});

for (const isOlder of [false, true]) {
  const who = isOlder ? 'an older version that ignores them' : 'a node that was killed';
  test.serial(`counts saved at a clean shutdown are discarded once ${who} has used the data directory`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { scenario, disks, key, leader } = await begin();
    await scenario.run(leader, 'sadd', key, ...MEMBERS);
    await stopAll(scenario);
    const name = storageKey(STORAGE_KIND.meta, 0, 0, 'left').toString('latin1');
    const left = scenario.machines.map(({ disk }) => disk?.rows.get(name));
    t.false(left.includes(undefined));
    await startAll(scenario);
    t.is(await scenario.run(leader, 'sadd', key, 'new'), ':1');
    await killAll(scenario);
    for (const [at, { disk }] of isOlder ? scenario.machines.entries() : []) disk?.rows.set(name, left[at] as Buffer);
    disks.isPaused = true;
    await startAll(scenario);
    const pending = scenario.command(leader, 'scard', key);
    await scenario.advance(100);
    disks.resume();
    await scenario.until('the answer', () => pending.answer !== undefined);
    t.is(pending.answer, `:${COUNT + 1}`);
  });
}

test.serial(
  'after a crash, a member lookup does not wait for the recount, and each node counts only once',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { scenario, disks, key, leader } = await begin();
    await scenario.run(leader, 'sadd', key, ...MEMBERS);
    await killAll(scenario);
    disks.isPaused = true;
    disks.scans = 0;
    await startAll(scenario);
    t.is(await scenario.run(leader, 'smismember', key, 'm7', 'none'), ':1 :0');
    t.is(disks.scans, 1, 'the leader began counting at startup');
    const pending = scenario.command(leader, 'scard', key);
    await scenario.advance(100);
    t.is(disks.scans, 2, 'the leader and another replica count concurrently');
    const owner = leader.node?.openSession().addressOf(DB, Buffer.from(key));
    const counting = owner && leader.node?.replica.elements.count(owner);
    await scenario.advance(100);
    t.is(disks.scans, 2);
    disks.resume();
    await scenario.until('the answer', () => pending.answer !== undefined);
    t.is(pending.answer, `:${COUNT}`);
    t.is(await counting, COUNT);
  },
);

test.serial('a row that arrives while a collection is loading does not cause a reload', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, disks, key, leader } = await begin();
  await scenario.run(leader, 'sadd', key, ...MEMBERS);
  await stopAll(scenario);
  await startAll(scenario);
  const { node } = leader;
  if (node === undefined) return t.fail('the leader is not running');
  const reads = recordReads(node.replica.elements);
  disks.isPaused = true;
  const pending = scenario.command(leader, 'smembers', key);
  await scenario.advance(100);
  const dot = { actor: '0a'.repeat(8) as ActorId, counter: node.hybridClock.next() };
  const siblings = [{ dot, tombstone: false, expiryMs: 0, value: Buffer.alloc(0) }];
  const row = node.openSession().addressOf(DB, Buffer.from(key)).element('late');
  node.replica.merge(row, encodeObject({ clock: new Map([[dot.actor, dot.counter]]), siblings }), BUFFER, {
    stored: () => undefined,
  });
  await scenario.advance(100);
  disks.resume();
  await scenario.until('the answer', () => pending.answer !== undefined);
  t.deepEqual(pending.answer?.split(' ').sort(), [...MEMBERS, 'late'].sort());
  t.deepEqual(reads, [COUNT]);
});

/** Runs SSCAN to completion, calling `between` after each page. */
async function scanAll(
  scenario: Scenario,
  through: Machine,
  key: string,
  between?: (step: number) => Promise<unknown>,
): Promise<string[]> {
  const found: string[] = [];
  for (let [cursor, step] = ['0', 0]; step === 0 || cursor !== '0'; step++) {
    const [next = '0', ...names] = (await scenario.run(through, 'sscan', key, cursor, 'count', '100')).split(' ');
    cursor = next;
    found.push(...names);
    await between?.(step);
  }
  return found;
}

test.serial(
  'a scan of an unloaded collection reads only the rows it returns, and returns each member once',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { scenario, key, leader } = await begin();
    await scenario.run(leader, 'sadd', key, ...MEMBERS);
    await stopAll(scenario);
    await startAll(scenario);
    const reads = leader.node === undefined ? [] : recordReads(leader.node.replica.elements);
    const together = [
      ['sadd', key, 'afirstone'],
      ['srem', key, 'm0'],
      ['sscan', key, '0', 'count', '3'],
    ].map((words) => scenario.keyFunction(scenario.another(leader), ...words));
    await scenario.until('all answers', () => together.every(({ answer }) => answer !== undefined));
    t.deepEqual(together[2].answer?.split(' ').slice(1).sort(), ['afirstone', 'm1', 'm10']);
    const found = await scanAll(scenario, scenario.another(leader), key, (step) =>
      scenario.run(leader, 'srem', key, 'afirstone', `a${step}`),
    );
    t.deepEqual(found.sort(), ['afirstone', ...MEMBERS.slice(1)].sort());
    t.true(Math.max(...reads) <= 101, `${reads}`);
  },
);

for (const what of ['its leader dies', 'the collection is loaded meanwhile'] as const) {
  test.serial(`a scan returns all members even if ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
    const [key, leader, second] = scenario.key();
    await scenario.run(leader, 'sadd', key, ...MEMBERS);
    await stopAll(scenario);
    await startAll(scenario);
    const [cursor] = (await scenario.run(second, 'sscan', key, '0')).split(' ');
    t.true(Number(cursor) >= NAME_CURSOR_MIN);
    const found = await scanAll(scenario, second, key, async (step) => {
      if (step !== 3) return;
      if (what === 'its leader dies') leader.crash('process');
      else await scenario.run(leader, 'srandmember', key);
      await scenario.advance(DETECTION_MS);
    });
    t.deepEqual([...new Set(found)].sort(), MEMBERS.toSorted());
    t.is(found.length, COUNT + 400, 'the scan restarts at most once');
  });
}
