/**
 * Tests that large collections are loaded before a command needs them: on the next leader in line, and after a clean
 * shutdown.
 */

import assert from 'node:assert/strict';
import test from 'ava';
import { Partitioner } from '../../../cluster/ring/partitioner.js';
import { STORAGE_KIND } from '../../../cluster/storage/disk/layout.js';
import { Elements } from '../../../cluster/storage/replica/elements.js';
import { BULK_COLLECTION_MIN } from '../../../cluster/storage/replica/limits.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { runWithin } from '../fixtures/connection.js';
import { recordReads } from '../fixtures/element-reads.js';
import { Scenario } from '../fixtures/scenario.js';
import { STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const SEEDS = byMode([1], [1, 2, 3]);
const DETECTION_MS = 3_000;
/** Far above the small-collection limit, which is 8 in these tests. */
const COUNT = 1_500;
const NUMBERS = Array.from({ length: COUNT }, (_, at) => at);

/** A sorted set and a model of its expected contents. */
class Leaderboard {
  readonly scores = new Map(NUMBERS.map((at) => [`m${at}`, (at * 7_919) % 10_007]));
  readonly key: string;
  readonly leader: Machine;
  readonly second: Machine;
  readonly third: Machine;

  private constructor(
    readonly scenario: Scenario,
    readonly random: Prng,
  ) {
    [this.key, this.leader, this.second, this.third] = scenario.key();
  }

  static async begin(seed = 1): Promise<Leaderboard> {
    return Leaderboard.within(await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8 }), seed);
  }

  static async within(scenario: Scenario, seed = 1): Promise<Leaderboard> {
    const board = new Leaderboard(scenario, new Prng(seed));
    const { key, leader, scores } = board;
    await scenario.run(leader, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
    await scenario.run(leader, 'zrange', key, '0', '0');
    await scenario.advance(DETECTION_MS);
    return board;
  }

  get expected(): string {
    const members = [...this.scores].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
    return members.map(([name, score]) => `${name} ${score}`).join(' ');
  }

  readAll(through: Machine): Promise<string> {
    return this.scenario.run(through, 'zrange', this.key, '0', '-1', 'withscores');
  }

  /** Randomly adds and removes members and changes scores. */
  async change(through: Machine, times: number): Promise<void> {
    for (let left = times; left > 0; left--) {
      const name = `m${this.random.below(2 * COUNT)}`;
      const score = this.random.below(100);
      if (left % 3 === 0) {
        await this.scenario.run(through, 'zrem', this.key, name);
        this.scores.delete(name);
      } else {
        await this.scenario.run(through, 'zincrby', this.key, `${score}`, name);
        this.scores.set(name, (this.scores.get(name) ?? 0) + score);
      }
    }
  }

  /**
   * Pops the first member and re-adds it with a random score in one transaction, like a script. Undoes both steps if
   * `rollsBack` is set.
   */
  async rotate(through: Machine, rollsBack: boolean): Promise<void> {
    const { key, scores, scenario } = this;
    const [first] = this.expected.split(' ');
    const score = this.random.below(10_000);
    const asked = scenario.transact(through, [key], async (within) => {
      const undo = within.savepoint?.();
      runWithin(within, ['zpopmin', key], (popped) => {
        runWithin(within, ['zadd', key, `${score}`, popped.split(' ')[0]]);
      });
      if (rollsBack) undo?.();
    });
    await scenario.until('the transaction ends', () => asked.answer !== undefined);
    assert.equal(asked.answer, 'done');
    if (!rollsBack) scores.set(first, score);
  }
}

/** Returns a function that reports how many element rows the node has range-read since this call. */
function rowsRead({ node }: Machine): () => number {
  if (node === undefined) throw new Error('the node is not running');
  const reads = recordReads(node.replica.elements);
  return () => reads.reduce((sum, rows) => sum + rows, 0);
}

async function stop(scenario: Scenario, machines: readonly Machine[]): Promise<void> {
  let running = machines.length;
  for (const machine of machines) machine.stop(() => running--);
  await scenario.until('the nodes to stop', () => running === 0);
}

async function start(scenario: Scenario, machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) machine.start();
  await scenario.until('the nodes to start', () => machines.every(({ node }) => node !== undefined));
}

function savedRows({ disk }: Machine): string[] {
  return [...(disk?.rows.keys() ?? [])].filter((name) => name.charCodeAt(0) === STORAGE_KIND.packed);
}

test.serial('each next leader in line preloads a sorted set and keeps it up to date', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, leader, second, third } = board;
  const [atSecond, atThird] = [rowsRead(second), rowsRead(third)];
  await board.change(third, 300);
  t.is(atThird(), 0, 'only the next leader preloads the set');
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  t.is(await board.readAll(third), board.expected);
  t.is(atSecond(), 0);
  await board.change(third, 30);
  await scenario.advance(DETECTION_MS);
  t.true(atThird() >= board.scores.size / 2, 'the third primary is now the next leader');
});

longTest('bulk-written members do not fill the cache of the next leader, which has them preloaded', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, key, leader, second, scores } = board;
  const add = async (start: string, count: number): Promise<void> => {
    for (let at = 0; at < count; at += 256) {
      const names = Array.from({ length: 256 }, (_, more) => `${start}${at + more}`);
      for (const name of names) scores.set(name, 7);
      await scenario.run(leader, 'zadd', key, ...names.flatMap((name) => ['7', name]));
    }
    await scenario.advance(DETECTION_MS);
  };
  await add('first', BULK_COLLECTION_MIN);
  const entries = (): number => second.node?.replica.stats().entries ?? 0;
  const [before, atSecond] = [entries(), rowsRead(second)];
  await add('more', 1_024);
  t.true(entries() - before < 64, `${entries() - before} more`);
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  t.is(await board.readAll(second), board.expected);
  t.is(atSecond(), 0);
});

test.serial('the next leader preloads a sorted set that replaces the one it had loaded', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, key, leader, second, scores } = board;
  await scenario.run(leader, 'del', key);
  for (const [name, score] of scores) scores.set(name, -score - 1);
  await scenario.run(leader, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
  await scenario.run(leader, 'zrange', key, '0', '0');
  await scenario.advance(DETECTION_MS);
  const atSecond = rowsRead(second);
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  t.is(await board.readAll(second), board.expected);
  t.is(atSecond(), 0);
});

test.serial('the next leader applies writes that arrived while it was preloading the collection', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, leader, second, third } = board;
  second.crash('process');
  await scenario.advance(DETECTION_MS);
  await start(scenario, [second]);
  const resume = await holdReads(scenario, second);
  await board.change(third, 100);
  resume();
  await scenario.advance(DETECTION_MS);
  const atSecond = rowsRead(second);
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  t.is(await board.readAll(second), board.expected);
  t.is(atSecond(), 0);
});

test.serial(
  'after a clean shutdown of all nodes, the leader loads its saved snapshot instead of rows, and then deletes it',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const board = await Leaderboard.begin();
    const { scenario, leader, second } = board;
    for (let round = 0; round < 2; round++) {
      await board.change(second, 50);
      await stop(scenario, scenario.machines);
      t.true(savedRows(leader).length > 0);
      await start(scenario, scenario.machines);
      const atLeader = rowsRead(leader);
      await scenario.advance(DETECTION_MS);
      t.is(await board.readAll(second), board.expected);
      t.is(atLeader(), 0);
      await scenario.advance(20 * DETECTION_MS);
      t.deepEqual(savedRows(leader), []);
    }
  },
);

test.serial('a restarted leader updates its saved snapshot with the writes that it missed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, leader, third } = board;
  await stop(scenario, [leader]);
  await scenario.advance(DETECTION_MS);
  await board.change(third, 200);
  await start(scenario, [leader]);
  await scenario.advance(DETECTION_MS);
  const atLeader = rowsRead(leader);
  t.is(await board.readAll(leader), board.expected);
  t.is(atLeader(), 0);
});

/** Pauses the node's loading of a collection once it has read the rows. Returns a function that resumes it. */
async function holdReads(scenario: Scenario, { node }: Machine): Promise<() => void> {
  assert(node !== undefined);
  const { elements } = node.replica;
  const read = elements.read.bind(elements);
  let resume: (() => void) | undefined;
  elements.read = async (owner, range) => {
    const rows = await read(owner, range);
    if (resume === undefined && rows.length >= COUNT) await new Promise<void>((resolve) => (resume = resolve));
    return rows;
  };
  await scenario.until('the node to read the rows', () => resume !== undefined);
  return () => resume?.();
}

for (const downMs of [0, DETECTION_MS]) {
  test.serial(
    `a leader that was killed and down for ${downMs} ms leads again only after loading the sorted set`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const board = await Leaderboard.begin();
      const { scenario, leader, third } = board;
      leader.crash('process');
      await scenario.advance(downMs);
      await start(scenario, [leader]);
      const resume = await holdReads(scenario, leader);
      await scenario.advance(3 * DETECTION_MS);
      await board.change(third, 50);
      t.is(await board.readAll(leader), board.expected);
      t.true(leader.node?.isCatchingUp);
      resume();
      await scenario.until('the leader to catch up', () => leader.node?.isCatchingUp === false);
      const atLeader = rowsRead(leader);
      t.is(await board.readAll(leader), board.expected);
      t.is(atLeader(), 0);
    },
  );
}

test.serial('a killed leader leads again only after counting a large hash that was not loaded', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, leader, , third] = scenario.key();
  for (let at = 0; at < COUNT; at += 50) {
    await scenario.run(leader, 'hset', key, ...NUMBERS.slice(at, at + 50).flatMap((name) => [`f${name}`, 'v']));
  }
  await scenario.advance(5 * DETECTION_MS);
  const { summary } = Elements.prototype;
  t.teardown(() => void Object.assign(Elements.prototype, { summary }));
  let resume = (): void => undefined;
  const counted = new Promise<void>((resolve) => (resume = resolve));
  Elements.prototype.summary = async function (owner) {
    if (this.knownSummary(owner) === undefined) await counted;
    return summary.call(this, owner);
  };
  leader.crash('process');
  await start(scenario, [leader]);
  const { node } = leader;
  assert(node !== undefined);
  const atLeader = rowsRead(leader);
  await scenario.advance(3 * DETECTION_MS);
  t.true(node.isCatchingUp);
  t.is(await scenario.run(third, 'hlen', key), `:${COUNT}`);
  t.is(atLeader(), 0, 'the hash is not loaded');
  resume();
  await scenario.until('the leader to catch up', () => !node.isCatchingUp);
  t.is(await scenario.run(third, 'hlen', key), `:${COUNT}`);
});

test.serial('a shutdown still counts as clean if the node is killed while saving a sorted set', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, leader, third } = board;
  await board.change(third, 50);
  const store = leader.incarnation?.store;
  assert(store !== undefined);
  const write = store.write.bind(store);
  let isSaving = false;
  store.write = (writes, sync, done) => {
    isSaving ||= writes.some(({ key }) => key[0] === STORAGE_KIND.packed);
    if (!isSaving) write(writes, sync, done);
  };
  leader.stop(() => undefined);
  await scenario.until('the node to start saving', () => isSaving);
  leader.crash('process');
  await start(scenario, [leader]);
  const address = new Partitioner(leader.node?.membership.ring().partitionCount ?? 0).addressOf(
    0,
    Buffer.from(board.key),
  );
  t.is(leader.node?.replica.elements.knownSummary(address)?.count, board.scores.size);
  await scenario.advance(2 * DETECTION_MS);
  const atLeader = rowsRead(leader);
  t.is(await board.readAll(leader), board.expected);
  t.is(atLeader(), 0);
});

test.serial('a leader does not wait for a restarted replica that still has to count the members', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const board = await Leaderboard.begin();
  const { scenario, leader, second, third } = board;
  second.crash('process');
  await scenario.advance(DETECTION_MS);
  await start(scenario, [second]);
  const { node } = second;
  assert(node !== undefined);
  let asked = 0;
  node.replica.elements.knownSummary = () => undefined;
  node.replica.elements.summary = () => new Promise(() => asked++);
  await scenario.until('the replica to reach its peers', () =>
    [...node.peers.values()].every((peer) => peer.reachable()),
  );
  await scenario.until('the leader to reach its peers', () =>
    [...(leader.node?.peers.values() ?? [])].every((peer) => peer.reachable()),
  );
  t.true(node.isCatchingUp);
  t.is(await board.readAll(third), board.expected);
  t.is(asked, 0);
});

test.serial(
  'a restarted leader that is still loading a sorted set becomes eligible immediately if another node dies',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { scenario, leader, second, third } = await Leaderboard.begin();
    leader.crash('process');
    await start(scenario, [leader]);
    await holdReads(scenario, leader);
    await scenario.advance(2 * DETECTION_MS);
    const before = leader.node?.isCatchingUp;
    second.crash('process');
    await scenario.advance(2 * DETECTION_MS);
    t.deepEqual([before, leader.node?.isCatchingUp], [true, false]);
    t.is(await scenario.run(third, 'sadd', scenario.keyLedBy(leader), 'a'), ':1');
  },
);

test.serial(
  'after all nodes are killed, a sorted set is served by its original leader rather than loaded elsewhere',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const board = await Leaderboard.begin();
    const { scenario, leader, second } = board;
    for (const machine of scenario.machines) machine.crash('process');
    await start(scenario, scenario.machines);
    await scenario.until('all nodes see each other', () => scenario.small.cluster.isFullyConnected());
    await scenario.advance(100);
    const asked = leader.node?.counters.coordinated_modifies ?? 0;
    t.is(await board.readAll(second), board.expected);
    t.is(leader.node?.counters.coordinated_modifies, asked + 1);
  },
);

longTest('a joining node loads sorted sets before it starts to lead them', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8, isElastic: true });
  const boards: Leaderboard[] = [];
  while (boards.length < 8) boards.push(await Leaderboard.within(scenario));
  scenario.join();
  const added = scenario.node(4);
  await scenario.until('the new node to start', () => added.node !== undefined);
  const { node } = added;
  assert(node !== undefined);
  const { membership, replica } = node;
  const read = replica.elements.read.bind(replica.elements);
  const readLate = new Set<string>();
  replica.elements.read = (owner, range) => {
    if (membership.holds(membership.self.id, owner.partition, 3)) readLate.add(owner.key);
    return read(owner, range);
  };
  const left = (): number | undefined => node.rebalancer?.stats().receiving;
  await scenario.until('the new node to receive partitions', () => left() !== 0);
  for (let polls = 0; polls < 60 && left() !== 0; polls++) {
    // Keep the sets in use.
    for (const { key, third } of boards) await scenario.run(third, 'zscore', key, 'm1');
    await scenario.advance(DETECTION_MS);
  }
  t.is(left(), 0);
  for (const board of boards) t.is(await board.readAll(added), board.expected);
  const led = boards.filter(({ key }) => scenario.leaderOf(key) === added);
  t.true(led.length > 0);
  for (const { key } of led) t.false(readLate.has(key));
});

for (const what of ['deleted and recreated', 'flushed and recreated', 'lost in part'] as const) {
  test.serial(`a saved sorted set is not used if it was ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const board = await Leaderboard.begin();
    const { scenario, key, leader, second, scores } = board;
    await stop(scenario, [leader]);
    await scenario.advance(DETECTION_MS);
    if (what === 'lost in part') t.true(leader.disk?.rows.delete(savedRows(leader)[0]));
    else {
      if (what === 'deleted and recreated') await scenario.run(second, 'del', key);
      else await scenario.flush(second);
      scores.clear();
      for (const at of NUMBERS) scores.set(`m${at + 7}`, -at);
      await scenario.run(second, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
    }
    await start(scenario, [leader]);
    await scenario.advance(DETECTION_MS);
    t.is(await board.readAll(leader), board.expected);
  });
}

test.serial('the next leader preloads a set only after a command has needed all its members', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, leader, second] = scenario.key();
  const atSecond = rowsRead(second);
  for (let at = 0; at < COUNT; at += 50)
    await scenario.run(leader, 'sadd', key, ...NUMBERS.slice(at, at + 50).map(String));
  await scenario.advance(DETECTION_MS);
  t.is(atSecond(), 0);
  const popped = await scenario.run(leader, 'spop', key);
  await scenario.advance(DETECTION_MS);
  t.is(atSecond(), COUNT - 1);
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  const left = (await scenario.run(second, 'spop', key, `${COUNT}`)).split(' ');
  t.deepEqual(
    [...left, popped].map(Number).sort((a, b) => a - b),
    NUMBERS,
  );
});

test.serial('fields of a large hash expire after a restart', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, leader] = scenario.key();
  await scenario.run(leader, 'hset', key, ...NUMBERS.flatMap((at) => [`f${at}`, 'v']));
  await scenario.run(leader, 'hkeys', key);
  await scenario.run(leader, 'hpexpire', key, `${2 * DETECTION_MS}`, 'fields', '1', 'f7');
  await stop(scenario, scenario.machines);
  await start(scenario, scenario.machines);
  await scenario.advance(DETECTION_MS);
  t.true((await scenario.run(leader, 'hkeys', key)).split(' ').includes('f7'));
  await scenario.advance(DETECTION_MS);
  t.false((await scenario.run(leader, 'hkeys', key)).split(' ').includes('f7'));
});

for (const seed of SEEDS) {
  test.serial(
    `seed ${seed}: a sorted set stays correct under commands and scripts while nodes stop, crash and restart`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const board = await Leaderboard.begin(seed);
      const { random, scenario } = board;
      let down: Machine | undefined;
      for (let step = 0; step < 40; step++) {
        const through = (): Machine => random.pick(scenario.machines.filter((machine) => machine !== down));
        for (let left = random.below(4); left > 0; left--) {
          await board.rotate(through(), random.below(4) === 0);
          await scenario.advance(random.below(150));
          await board.change(through(), random.below(10));
        }
        t.is(await board.readAll(through()), board.expected, `step ${step}`);
        if (step % 3 !== 0) continue;
        if (down !== undefined) {
          await start(scenario, [down]);
          down = undefined;
        } else {
          down = through();
          if (random.below(3) === 0) down.crash('process');
          else await stop(scenario, [down]);
        }
        await scenario.advance(down === undefined ? DETECTION_MS : random.below(DETECTION_MS) + 500);
      }
    },
  );
}
