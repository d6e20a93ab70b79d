/** What the first commands on a long collection have to read after a start. */
import test from 'ava';
import { NAME_CURSOR_MIN } from '../../cluster/collections/key-command.js';
import { STORAGE_KIND, storageKey } from '../../cluster/storage/disk/layout.js';
import type { MemoryStore } from '../../cluster/storage/disk/memory-store.js';
import { BUFFER } from '../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { encodeObject } from '../../cluster/versioning/codec.js';
import { BUSY_MS } from './busy.js';
import { readsOf } from './element-reads.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { STRICT_ROW } from './small-cluster.js';
import { Story } from './story.js';

const SECOND_MS = 1_000;
const GONE_MS = 3_000;
const COUNT = 1_500;
/** So long that no two share a row. */
const LONG = '.'.repeat(900);
const MEMBERS = Array.from({ length: COUNT }, (_, at) => `m${at}`);

/** Disks on which scans of many rows can be held up: those of the warm-up, and of whoever counts a collection. */
class Disks {
  isHeldUp = false;
  /** Of elements. */
  scans = 0;
  readonly #waiting: (() => void)[] = [];

  readonly store = (_machine: Machine, store: MemoryStore): MemoryStore => {
    const scan = store.scan.bind(store);
    store.scan = (from, to, isBack) => {
      const rows = scan(from, to, isBack);
      const isOfData = from[0] === STORAGE_KIND.data;
      if (isOfData && from.includes('key')) this.scans++;
      const next = async (count: number) => {
        if (this.isHeldUp && isOfData && count > 100) await new Promise<void>((resolve) => this.#waiting.push(resolve));
        return rows.next(count);
      };
      return { next, close: () => rows.close() };
    };
    return store;
  };

  goOn(): void {
    this.isHeldUp = false;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

async function begin(): Promise<{ story: Story; disks: Disks; key: string; lead: Machine }> {
  const disks = new Disks();
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8, tampering: { store: disks.store } });
  const [key, lead] = story.key('key');
  return { story, disks, key, lead };
}

async function stopAll(story: Story): Promise<void> {
  // Until then a collection that has become long has its rows.
  await story.pass(SECOND_MS);
  let running = story.machines.length;
  for (const machine of story.machines) machine.stop(() => running--);
  await story.until('all have stopped', () => running === 0);
}

async function startAll(story: Story): Promise<void> {
  for (const machine of story.machines) machine.start();
  await story.pass(GONE_MS);
}

async function killAll(story: Story): Promise<void> {
  await story.pass(10 * SECOND_MS);
  for (const machine of story.machines) machine.crash('process');
}

test.serial('after an orderly stop nobody counts a long collection before its first commands', async (t) => {
  t.timeout(BUSY_MS);
  const { story, disks, key, lead } = await begin();
  const list = story.keyLedBy(lead, 'key');
  await story.run(lead, 'sadd', key, ...MEMBERS.map((member) => `gone ${member}`));
  await story.run(lead, 'del', key);
  await story.run(lead, 'sadd', key, ...MEMBERS);
  await story.run(lead, 'rpush', list, ...MEMBERS.map((member) => member + LONG), 'in', 'one', 'row');
  await story.run(lead, 'rpush', list, 'last', 'ones');
  await stopAll(story);
  disks.isHeldUp = true;
  await startAll(story);
  t.is(await story.run(lead, 'sadd', key, 'new', 'm1'), ':1');
  t.is(await story.run(lead, 'scard', key), `:${COUNT + 1}`);
  t.is(await story.run(lead, 'llen', list), `:${COUNT + 5}`);
  t.is(await story.run(lead, 'rpop', list, '3'), 'ones last row');
  t.is(await story.run(lead, 'del', key), ':1');
  t.is(await story.run(lead, 'sadd', key, ...MEMBERS.slice(0, 20)), ':20');
  disks.goOn();
  await story.pass(GONE_MS);
  t.is((await story.run(lead, 'smembers', key)).split(' ').length, 20);
  t.is(await story.run(lead, 'llen', list), `:${COUNT + 2}`);
});

for (const isOlder of [false, true]) {
  const who = isOlder ? 'a version that does not know them' : 'a node that was killed';
  test.serial(`counts of an orderly stop are not used once ${who} has had the folder`, async (t) => {
    t.timeout(BUSY_MS);
    const { story, disks, key, lead } = await begin();
    await story.run(lead, 'sadd', key, ...MEMBERS);
    await stopAll(story);
    const name = storageKey(STORAGE_KIND.meta, 0, 0, 'left').toString('latin1');
    const left = story.machines.map(({ disk }) => disk?.rows.get(name));
    t.false(left.includes(undefined));
    await startAll(story);
    t.is(await story.run(lead, 'sadd', key, 'new'), ':1');
    await killAll(story);
    for (const [at, { disk }] of isOlder ? story.machines.entries() : []) disk?.rows.set(name, left[at] as Buffer);
    disks.isHeldUp = true;
    await startAll(story);
    const asked = story.command(lead, 'scard', key);
    await story.pass(100);
    disks.goOn();
    await story.until('the answer', () => asked.answer !== undefined);
    t.is(asked.answer, `:${COUNT + 1}`);
  });
}

test.serial('after a crash a look at a member does not wait for the count, and each node counts once', async (t) => {
  t.timeout(BUSY_MS);
  const { story, disks, key, lead } = await begin();
  await story.run(lead, 'sadd', key, ...MEMBERS);
  await killAll(story);
  disks.isHeldUp = true;
  disks.scans = 0;
  await startAll(story);
  t.is(await story.run(lead, 'smismember', key, 'm7', 'none'), ':1 :0');
  t.is(disks.scans, 1, 'the lead has begun to count at its start');
  const asked = story.command(lead, 'scard', key);
  await story.pass(100);
  t.is(disks.scans, 2, 'the lead and another replica count at the same time');
  const owner = lead.node?.openSession().addressOf(DB, Buffer.from(key));
  const counting = owner && lead.node?.replica.elements.count(owner);
  await story.pass(100);
  t.is(disks.scans, 2);
  disks.goOn();
  await story.until('the answer', () => asked.answer !== undefined);
  t.is(asked.answer, `:${COUNT}`);
  t.is(await counting, COUNT);
});

test.serial('a row that comes while a collection is opened does not have it read again', async (t) => {
  t.timeout(BUSY_MS);
  const { story, disks, key, lead } = await begin();
  await story.run(lead, 'sadd', key, ...MEMBERS);
  await stopAll(story);
  await startAll(story);
  const { node } = lead;
  if (node === undefined) return t.fail('the lead is not open');
  const reads = readsOf(node.replica.elements);
  disks.isHeldUp = true;
  const asked = story.command(lead, 'smembers', key);
  await story.pass(100);
  const dot = { actor: '0a'.repeat(8) as ActorId, counter: node.hybridClock.next() };
  const siblings = [{ dot, tombstone: false, expiryMs: 0, value: Buffer.alloc(0) }];
  const row = node.openSession().addressOf(DB, Buffer.from(key)).element('late');
  node.replica.merge(row, encodeObject({ clock: new Map([[dot.actor, dot.counter]]), siblings }), BUFFER, {
    stored: () => undefined,
  });
  await story.pass(100);
  disks.goOn();
  await story.until('the answer', () => asked.answer !== undefined);
  t.deepEqual(asked.answer?.split(' ').sort(), [...MEMBERS, 'late'].sort());
  t.deepEqual(reads, [COUNT]);
});

/** Scans to the end. `between` is called after each step. */
async function scanned(
  story: Story,
  through: Machine,
  key: string,
  between?: (step: number) => Promise<unknown>,
): Promise<string[]> {
  const found: string[] = [];
  for (let [cursor, step] = ['0', 0]; step === 0 || cursor !== '0'; step++) {
    const [next = '0', ...names] = (await story.run(through, 'sscan', key, cursor, 'count', '100')).split(' ');
    cursor = next;
    found.push(...names);
    await between?.(step);
  }
  return found;
}

test.serial(
  'a scan of a collection that is not open reads only what it gives, and gives each member once',
  async (t) => {
    t.timeout(BUSY_MS);
    const { story, key, lead } = await begin();
    await story.run(lead, 'sadd', key, ...MEMBERS);
    await stopAll(story);
    await startAll(story);
    const reads = lead.node === undefined ? [] : readsOf(lead.node.replica.elements);
    const together = [
      ['sadd', key, 'afirstone'],
      ['srem', key, 'm0'],
      ['sscan', key, '0', 'count', '3'],
    ].map((words) => story.command(story.another(lead), ...words));
    await story.until('all answers', () => together.every(({ answer }) => answer !== undefined));
    t.deepEqual(together[2].answer?.split(' ').slice(1).sort(), ['afirstone', 'm1', 'm10']);
    const found = await scanned(story, story.another(lead), key, (step) =>
      story.run(lead, 'srem', key, 'afirstone', `a${step}`),
    );
    t.deepEqual(found.sort(), ['afirstone', ...MEMBERS.slice(1)].sort());
    t.true(Math.max(...reads) <= 101, `${reads}`);
  },
);

for (const what of ['its lead dies', 'the collection is opened'] as const) {
  test.serial(`a scan gives all members though ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: 8 });
    const [key, lead, second] = story.key();
    await story.run(lead, 'sadd', key, ...MEMBERS);
    await stopAll(story);
    await startAll(story);
    const [cursor] = (await story.run(second, 'sscan', key, '0')).split(' ');
    t.true(Number(cursor) >= NAME_CURSOR_MIN);
    const found = await scanned(story, second, key, async (step) => {
      if (step !== 3) return;
      if (what === 'its lead dies') lead.crash('process');
      else await story.run(lead, 'srandmember', key);
      await story.pass(GONE_MS);
    });
    t.deepEqual([...new Set(found)].sort(), MEMBERS.toSorted());
    t.is(found.length, COUNT + 400, 'it restarts once at most');
  });
}
