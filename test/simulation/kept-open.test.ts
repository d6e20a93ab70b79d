/** Long collections that are open before a command needs them: at the next lead, and after an orderly stop. */
import assert from 'node:assert/strict';
import test from 'ava';
import { Address } from '../../cluster/ring/address.js';
import { STORAGE_KIND } from '../../cluster/storage/disk/layout.js';
import { Elements } from '../../cluster/storage/replica/elements.js';
import { BULK_COLLECTION_MIN } from '../../cluster/storage/replica/limits.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import { readsOf } from './element-reads.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { STRICT_ROW } from './small-cluster.js';
import { Story } from './story.js';

const SEEDS = byMode([1], [1, 2, 3]);
const GONE_MS = 3_000;
/** Long, where a small collection has 8. */
const COUNT = 1_500;
const NUMBERS = Array.from({ length: COUNT }, (_, at) => at);

/** A sorted set, and what it should have. */
class Board {
  readonly scores = new Map(NUMBERS.map((at) => [`m${at}`, (at * 7_919) % 10_007]));
  readonly key: string;
  readonly lead: Machine;
  readonly second: Machine;
  readonly third: Machine;

  private constructor(
    readonly story: Story,
    readonly random: Prng,
  ) {
    [this.key, this.lead, this.second, this.third] = story.key();
  }

  static async begin(seed = 1): Promise<Board> {
    return Board.within(await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8 }), seed);
  }

  static async within(story: Story, seed = 1): Promise<Board> {
    const board = new Board(story, new Prng(seed));
    const { key, lead, scores } = board;
    await story.run(lead, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
    await story.run(lead, 'zrange', key, '0', '0');
    await story.pass(GONE_MS);
    return board;
  }

  get inOrder(): string {
    const members = [...this.scores].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
    return members.map(([name, score]) => `${name} ${score}`).join(' ');
  }

  shown(through: Machine): Promise<string> {
    return this.story.run(through, 'zrange', this.key, '0', '-1', 'withscores');
  }

  /** Members come, go, and get other scores. */
  async change(through: Machine, times: number): Promise<void> {
    for (let left = times; left > 0; left--) {
      const name = `m${this.random.below(2 * COUNT)}`;
      const score = this.random.below(100);
      if (left % 3 === 0) {
        await this.story.run(through, 'zrem', this.key, name);
        this.scores.delete(name);
      } else {
        await this.story.run(through, 'zincrby', this.key, `${score}`, name);
        this.scores.set(name, (this.scores.get(name) ?? 0) + score);
      }
    }
  }

  /** As a script would: takes the first member, and puts it back further behind. `isUndone`: it takes all of that back. */
  async rotate(through: Machine, isUndone: boolean): Promise<void> {
    const { key, scores, story } = this;
    const [first] = this.inOrder.split(' ');
    const score = this.random.below(10_000);
    const asked = story.transact(through, [key], async (within) => {
      const undo = within.savepoint?.();
      runCommand(within, ['zpopmin', key], (_failure, popped) => {
        runCommand(within, ['zadd', key, `${score}`, popped.split(' ')[0]], () => undefined);
      });
      if (isUndone) undo?.();
    });
    await story.until('the transaction ends', () => asked.answer !== undefined);
    assert.equal(asked.answer, 'done');
    if (!isUndone) scores.set(first, score);
  }
}

/** How many rows of collections the node reads in their order from now on. */
function rowsRead({ node }: Machine): () => number {
  if (node === undefined) throw new Error('the node is not open');
  const reads = readsOf(node.replica.elements);
  return () => reads.reduce((sum, rows) => sum + rows, 0);
}

async function stop(story: Story, machines: readonly Machine[]): Promise<void> {
  let running = machines.length;
  for (const machine of machines) machine.stop(() => running--);
  await story.until('they have stopped', () => running === 0);
}

async function start(story: Story, machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) machine.start();
  await story.until('they are open', () => machines.every(({ node }) => node !== undefined));
}

function savedRows({ disk }: Machine): string[] {
  return [...(disk?.rows.keys() ?? [])].filter((name) => name.charCodeAt(0) === STORAGE_KIND.packed);
}

test.serial('when leads die one after the other, each next one has the sorted set, with all changes', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, second, third } = board;
  const [atSecond, atThird] = [rowsRead(second), rowsRead(third)];
  await board.change(third, 300);
  t.is(atThird(), 0, 'only the next one opens it');
  lead.crash('process');
  await story.pass(GONE_MS);
  t.is(await board.shown(third), board.inOrder);
  t.is(atSecond(), 0);
  await board.change(third, 30);
  await story.pass(GONE_MS);
  t.true(atThird() >= board.scores.size / 2, 'the third is next now');
});

test.serial('members that come in lots take no room in the cache of the next lead, which has them open', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, key, lead, second, scores } = board;
  const add = async (start: string, count: number): Promise<void> => {
    for (let at = 0; at < count; at += 256) {
      const names = Array.from({ length: 256 }, (_, more) => `${start}${at + more}`);
      for (const name of names) scores.set(name, 7);
      await story.run(lead, 'zadd', key, ...names.flatMap((name) => ['7', name]));
    }
    await story.pass(GONE_MS);
  };
  await add('first', BULK_COLLECTION_MIN);
  const entries = (): number => second.node?.replica.stats().entries ?? 0;
  const [before, atSecond] = [entries(), rowsRead(second)];
  await add('more', 1_024);
  t.true(entries() - before < 64, `${entries() - before} more`);
  lead.crash('process');
  await story.pass(GONE_MS);
  t.is(await board.shown(second), board.inOrder);
  t.is(atSecond(), 0);
});

test.serial('the next lead opens a sorted set that has taken the place of the one it had', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, key, lead, second, scores } = board;
  await story.run(lead, 'del', key);
  for (const [name, score] of scores) scores.set(name, -score - 1);
  await story.run(lead, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
  await story.run(lead, 'zrange', key, '0', '0');
  await story.pass(GONE_MS);
  const atSecond = rowsRead(second);
  lead.crash('process');
  await story.pass(GONE_MS);
  t.is(await board.shown(second), board.inOrder);
  t.is(atSecond(), 0);
});

test.serial('the next lead has what was written while it opened the collection', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, second, third } = board;
  second.crash('process');
  await story.pass(GONE_MS);
  await start(story, [second]);
  const goOn = await holdReads(story, second);
  await board.change(third, 100);
  goOn();
  await story.pass(GONE_MS);
  const atSecond = rowsRead(second);
  lead.crash('process');
  await story.pass(GONE_MS);
  t.is(await board.shown(second), board.inOrder);
  t.is(atSecond(), 0);
});

test.serial('after all have stopped in order, the lead reads no rows, and leaves nothing saved behind', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, second } = board;
  for (let round = 0; round < 2; round++) {
    await board.change(second, 50);
    await stop(story, story.machines);
    t.true(savedRows(lead).length > 0);
    await start(story, story.machines);
    const atLead = rowsRead(lead);
    await story.pass(GONE_MS);
    t.is(await board.shown(second), board.inOrder);
    t.is(atLead(), 0);
    await story.pass(20 * GONE_MS);
    t.deepEqual(savedRows(lead), []);
  }
});

test.serial('a lead that was stopped adds to what it has saved what was written meanwhile', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, third } = board;
  await stop(story, [lead]);
  await story.pass(GONE_MS);
  await board.change(third, 200);
  await start(story, [lead]);
  await story.pass(GONE_MS);
  const atLead = rowsRead(lead);
  t.is(await board.shown(lead), board.inOrder);
  t.is(atLead(), 0);
});

/** Has the node wait when it has read the rows of a collection. Returns what lets it go on. */
async function holdReads(story: Story, { node }: Machine): Promise<() => void> {
  assert(node !== undefined);
  const { elements } = node.replica;
  const read = elements.read.bind(elements);
  let goOn: (() => void) | undefined;
  elements.read = async (owner, range) => {
    const rows = await read(owner, range);
    if (goOn === undefined && rows.length >= COUNT) await new Promise<void>((resolve) => (goOn = resolve));
    return rows;
  };
  await story.until('it has read the rows', () => goOn !== undefined);
  return () => goOn?.();
}

for (const awayMs of [0, GONE_MS]) {
  test.serial(`a lead that is killed for ${awayMs} ms leads again only when it has the sorted set open`, async (t) => {
    t.timeout(BUSY_MS);
    const board = await Board.begin();
    const { story, lead, third } = board;
    lead.crash('process');
    await story.pass(awayMs);
    await start(story, [lead]);
    const goOn = await holdReads(story, lead);
    await story.pass(3 * GONE_MS);
    await board.change(third, 50);
    t.is(await board.shown(lead), board.inOrder);
    t.true(lead.node?.isCatchingUp);
    goOn();
    await story.until('it has come in', () => lead.node?.isCatchingUp === false);
    const atLead = rowsRead(lead);
    t.is(await board.shown(lead), board.inOrder);
    t.is(atLead(), 0);
  });
}

test.serial('a lead that is killed leads again only when it has counted a long hash that was not open', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, lead, , third] = story.key();
  for (let at = 0; at < COUNT; at += 50) {
    await story.run(lead, 'hset', key, ...NUMBERS.slice(at, at + 50).flatMap((name) => [`f${name}`, 'v']));
  }
  await story.pass(5 * GONE_MS);
  const { summary } = Elements.prototype;
  t.teardown(() => void Object.assign(Elements.prototype, { summary }));
  let goOn = (): void => undefined;
  const counted = new Promise<void>((resolve) => (goOn = resolve));
  Elements.prototype.summary = async function (owner) {
    if (this.knownSummary(owner) === undefined) await counted;
    return summary.call(this, owner);
  };
  lead.crash('process');
  await start(story, [lead]);
  const { node } = lead;
  assert(node !== undefined);
  const atLead = rowsRead(lead);
  await story.pass(3 * GONE_MS);
  t.true(node.isCatchingUp);
  t.is(await story.run(third, 'hlen', key), `:${COUNT}`);
  t.is(atLead(), 0, 'it is not opened');
  goOn();
  await story.until('it has come in', () => !node.isCatchingUp);
  t.is(await story.run(third, 'hlen', key), `:${COUNT}`);
});

test.serial('a node that is killed while it saves a sorted set has stopped in order all the same', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, third } = board;
  await board.change(third, 50);
  const store = lead.life?.store;
  assert(store !== undefined);
  const write = store.write.bind(store);
  let isSaving = false;
  store.write = (writes, sync, done) => {
    isSaving ||= writes.some(({ key }) => key[0] === STORAGE_KIND.packed);
    if (!isSaving) write(writes, sync, done);
  };
  lead.stop(() => undefined);
  await story.until('it saves', () => isSaving);
  lead.crash('process');
  await start(story, [lead]);
  const address = Address.of(0, Buffer.from(board.key), lead.node?.membership.ring().partitionCount ?? 0);
  t.is(lead.node?.replica.elements.knownSummary(address)?.count, board.scores.size);
  await story.pass(2 * GONE_MS);
  const atLead = rowsRead(lead);
  t.is(await board.shown(lead), board.inOrder);
  t.is(atLead(), 0);
});

test.serial('a lead does not wait for a replica that has just started and has to count the members', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, second, third } = board;
  second.crash('process');
  await story.pass(GONE_MS);
  await start(story, [second]);
  const { node } = second;
  assert(node !== undefined);
  let asked = 0;
  node.replica.elements.knownSummary = () => undefined;
  node.replica.elements.summary = () => new Promise(() => asked++);
  await story.until('it has its links', () => [...node.peers.values()].every((peer) => peer.reachable()));
  await story.until('the lead has one', () => [...(lead.node?.peers.values() ?? [])].every((peer) => peer.reachable()));
  t.true(node.isCatchingUp);
  t.is(await board.shown(third), board.inOrder);
  t.is(asked, 0);
});

test.serial('a lead that opens a sorted set after a kill comes in at once if another node goes', async (t) => {
  t.timeout(BUSY_MS);
  const { story, lead, second, third } = await Board.begin();
  lead.crash('process');
  await start(story, [lead]);
  await holdReads(story, lead);
  await story.pass(2 * GONE_MS);
  const before = lead.node?.isCatchingUp;
  second.crash('process');
  await story.pass(2 * GONE_MS);
  t.deepEqual([before, lead.node?.isCatchingUp], [true, false]);
  t.is(await story.run(third, 'sadd', story.keyLedBy(lead), 'a'), ':1');
});

test.serial('after a kill of all nodes no other one begins to read a sorted set in place of its lead', async (t) => {
  t.timeout(BUSY_MS);
  const board = await Board.begin();
  const { story, lead, second } = board;
  for (const machine of story.machines) machine.crash('process');
  await start(story, story.machines);
  await story.until('all nodes see each other', () => story.small.cluster.isWhole());
  await story.pass(100);
  const asked = lead.node?.counters.coordinated_modifies ?? 0;
  t.is(await board.shown(second), board.inOrder);
  t.is(lead.node?.counters.coordinated_modifies, asked + 1);
});

test.serial('a node that joins has the sorted sets open when it begins to lead them', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8, isElastic: true });
  const boards: Board[] = [];
  while (boards.length < 8) boards.push(await Board.within(story));
  story.join();
  const added = story.node(4);
  await story.until('it runs', () => added.node !== undefined);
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
  await story.until('it receives partitions', () => left() !== 0);
  for (let looks = 0; looks < 60 && left() !== 0; looks++) {
    // So they stay in use.
    for (const { key, third } of boards) await story.run(third, 'zscore', key, 'm1');
    await story.pass(GONE_MS);
  }
  t.is(left(), 0);
  for (const board of boards) t.is(await board.shown(added), board.inOrder);
  const led = boards.filter(({ key }) => story.leadOf(key) === added);
  t.true(led.length > 0);
  for (const { key } of led) t.false(readLate.has(key));
});

for (const what of ['deleted and made anew', 'flushed and made anew', 'lost in part'] as const) {
  test.serial(`what was saved is not used if it was ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    const board = await Board.begin();
    const { story, key, lead, second, scores } = board;
    await stop(story, [lead]);
    await story.pass(GONE_MS);
    if (what === 'lost in part') t.true(lead.disk?.rows.delete(savedRows(lead)[0]));
    else {
      if (what === 'deleted and made anew') await story.run(second, 'del', key);
      else await story.flush(second);
      scores.clear();
      for (const at of NUMBERS) scores.set(`m${at + 7}`, -at);
      await story.run(second, 'zadd', key, ...[...scores].flatMap(([name, score]) => [`${score}`, name]));
    }
    await start(story, [lead]);
    await story.pass(GONE_MS);
    t.is(await board.shown(lead), board.inOrder);
  });
}

test.serial('a set is only opened at the next lead once a command has looked through it', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, lead, second] = story.key();
  const atSecond = rowsRead(second);
  for (let at = 0; at < COUNT; at += 50) await story.run(lead, 'sadd', key, ...NUMBERS.slice(at, at + 50).map(String));
  await story.pass(GONE_MS);
  t.is(atSecond(), 0);
  const popped = await story.run(lead, 'spop', key);
  await story.pass(GONE_MS);
  t.is(atSecond(), COUNT - 1);
  lead.crash('process');
  await story.pass(GONE_MS);
  const left = (await story.run(second, 'spop', key, `${COUNT}`)).split(' ');
  t.deepEqual(
    [...left, popped].map(Number).sort((a, b) => a - b),
    NUMBERS,
  );
});

test.serial('fields of a long hash expire after a restart', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
  const [key, lead] = story.key();
  await story.run(lead, 'hset', key, ...NUMBERS.flatMap((at) => [`f${at}`, 'v']));
  await story.run(lead, 'hkeys', key);
  await story.run(lead, 'hpexpire', key, `${2 * GONE_MS}`, 'fields', '1', 'f7');
  await stop(story, story.machines);
  await start(story, story.machines);
  await story.pass(GONE_MS);
  t.true((await story.run(lead, 'hkeys', key)).split(' ').includes('f7'));
  await story.pass(GONE_MS);
  t.false((await story.run(lead, 'hkeys', key)).split(' ').includes('f7'));
});

for (const seed of SEEDS) {
  test.serial(
    `seed ${seed}: a sorted set is right while commands and scripts change it, and nodes stop, die and return`,
    async (t) => {
      t.timeout(BUSY_MS);
      const board = await Board.begin(seed);
      const { random, story } = board;
      let away: Machine | undefined;
      for (let step = 0; step < 40; step++) {
        const through = (): Machine => random.pick(story.machines.filter((machine) => machine !== away));
        for (let left = random.below(4); left > 0; left--) {
          await board.rotate(through(), random.below(4) === 0);
          await story.pass(random.below(150));
          await board.change(through(), random.below(10));
        }
        t.is(await board.shown(through()), board.inOrder, `step ${step}`);
        if (step % 3 !== 0) continue;
        if (away !== undefined) {
          await start(story, [away]);
          away = undefined;
        } else {
          away = through();
          if (random.below(3) === 0) away.crash('process');
          else await stop(story, [away]);
        }
        await story.pass(away === undefined ? GONE_MS : random.below(GONE_MS) + 500);
      }
    },
  );
}
