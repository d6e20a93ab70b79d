/** Staged: a node dies when a large collection has been copied in part. Its rows come first, and its head, without which nobody sees them, last. */
import test from 'ava';
import { runToCompletion } from '../../cluster/collections/key-command.js';
import { GROWTH_ROWS_PER_STEP, STAGED_MS_MAX } from '../../cluster/collections/limits.js';
import { isElement } from '../../cluster/ring/address.js';
import { BULK_COLLECTION_MIN } from '../../cluster/storage/replica/limits.js';
import { STORED } from '../../cluster/storage/replica/replica.js';
import { WarmUp } from '../../cluster/storage/replica/warm-up.js';
import { newestLiveSibling } from '../../cluster/versioning/encoded.js';
import { copyCollection } from '../../server/commands/keys/copy-collection.js';
import { longTest } from '../long-test.js';
import { byMode, sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { viewOf } from './disk-view.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { type Asked, put, Story } from './story.js';

/** Longer than it takes to find a node gone. */
const GONE_MS = 3_000;
/** Longer than it takes to sweep what nobody sees. */
const LONG_MS = 30_000;
const MEMBERS = Array.from({ length: 3_000 }, (_, at) => `member${at}`);

/** Fields of a hash that is too long for one frame, though they are few. */
const FIELDS = Array.from({ length: 20 }, (_, at) => [`field${at}`, 'x'.repeat(900_000)]);

/** As `COPY` does it. */
function copy(story: Story, machine: Machine, from: string, to: string, replaces = false): Asked<string> {
  return story.transact(machine, [from, to], async (within) => {
    const [source, target] = [from, to].map((key) => within.addressOf(DB, Buffer.from(key)));
    const open = source && within.openKey(source);
    // It runs again, with the elements.
    if (within.missing?.length) return;
    if (open?.live.type.name === undefined || target === undefined) throw new Error('the source is not there');
    const collection = { type: open.live.type.name, expiryMs: open.expiryMs, each: () => open.live.each() };
    runToCompletion(copyCollection(within, target, collection, replaces, () => within.requireOwnBatch()));
  });
}

/** How many rows of these elements a node has. */
function rowsAt({ node }: Machine, key: string, names: readonly string[]): number {
  const address = node?.openSession().addressOf(DB, Buffer.from(key));
  const rows = names.map((name) => address && node?.replica.peek(address.element(name)));
  return rows.filter((row) => row && newestLiveSibling(row, 0) >= 0).length;
}

for (const who of ['the node that copies it', 'the lead of the new key', 'another replica'] as const) {
  for (const rows of byMode([MEMBERS.length / 2], [1, MEMBERS.length / 2, MEMBERS.length])) {
    test.serial(`a copy is whole or not there when ${who} dies with ${rows} rows and without a head`, async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin(undefined, 3);
      const [from, copying] = story.key();
      const [to, lead, other] = story.key();
      const dying = { 'the node that copies it': copying, 'the lead of the new key': lead, 'another replica': other }[
        who
      ];
      await story.run(copying, 'sadd', from, ...MEMBERS);
      await story.pass(GONE_MS);
      const copied = copy(story, copying, from, to);
      await story.until('the rows', () => rowsAt(dying, to, MEMBERS) >= rows);
      t.false(story.holds(dying, to));
      t.is(copied.answer, undefined);
      dying.crash('process');
      await story.pass(GONE_MS);
      const left = story.machines.filter((machine) => machine !== dying);
      const [first] = left;
      if (first === undefined) return t.fail('nobody is left');
      const count = await story.run(first, 'scard', to);
      t.true(count === ':0' || count === `:${MEMBERS.length}`, count);
      if (copied.answer === 'done') t.is(count, `:${MEMBERS.length}`);
      dying.start();
      await story.pass(LONG_MS);
      for (const machine of story.machines) {
        t.is(await story.run(machine, 'scard', from), `:${MEMBERS.length}`);
        t.is(await story.run(machine, 'scard', to), count, machine.host);
      }
      // What a copy has left that did not end never comes to light.
      t.is(await story.run(first, 'sadd', to, 'new'), ':1');
      for (const machine of story.machines) {
        const more = `:${Number(count.slice(1)) + 1}`;
        t.is(await story.run(machine, 'scard', to), more, machine.host);
      }
    });
  }
}

test.serial('a few long elements reach all replicas, or nothing is written', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [[from, copying], [to], [taken]] = [story.key(), story.key(), story.key()];
  for (const [field = '', value = ''] of FIELDS) t.is(await story.run(copying, 'hset', from, field, value), ':1');
  t.is(await story.run(copying, 'sadd', taken, 'member'), ':1');
  const copied = copy(story, copying, from, to);
  await story.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  const names = FIELDS.map(([field = '']) => field);
  for (const machine of story.machines) t.is(rowsAt(machine, to, names), FIELDS.length, machine.host);
  const replaced = copy(story, copying, from, taken, true);
  await story.until('the other copy', () => replaced.answer !== undefined);
  t.is(replaced.answer, 'done');
  for (const machine of story.machines) t.is(await story.run(machine, 'hlen', taken), `:${FIELDS.length}`);
});

/** Half of them are in the other collection too. */
const OLD = Array.from({ length: 2_000 }, (_, at) => `member${at * 3}`);

/** The members that a node shows. */
async function membersAt(story: Story, machine: Machine, key: string): Promise<readonly string[]> {
  const reply = await story.run(machine, 'smembers', key);
  return reply.match(/member\d+/g)?.toSorted() ?? [];
}

for (const who of sampledVariants(
  ['nobody', 'the node that copies it', 'the lead of the key', 'another replica'] as const,
  2,
)) {
  test.serial(
    `a large collection has what it had or all of another while that is copied over it and ${who} dies`,
    async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin(undefined, 3);
      const [from, copying] = story.key();
      const [to, lead, other] = story.key();
      await story.run(copying, 'sadd', from, ...MEMBERS);
      await story.run(copying, 'sadd', to, ...OLD);
      await story.pass(GONE_MS);
      const [sets, sizes] = [[OLD, MEMBERS].map((set) => set.toSorted()), [OLD.length, MEMBERS.length]];
      for (let times = 0; times < byMode(2, 3); times++) {
        const copied = copy(story, copying, from, to, true);
        const isWritten = (): boolean => rowsAt(copying, to, MEMBERS.slice(-1)) > 0;
        if (times === 0) await story.until('the last row', () => isWritten() || copied.answer !== undefined);
        const dying = {
          nobody: undefined,
          'the node that copies it': copying,
          'the lead of the key': lead,
          'another replica': other,
        }[who];
        if (times === 0 && dying !== undefined) {
          dying.crash('process');
          await story.pass(GONE_MS);
          dying.start();
        } else {
          await story.until('the copy', () => copied.answer !== undefined);
          t.is(copied.answer, 'done');
        }
        await story.pass(LONG_MS);
        const members = await membersAt(story, copying, to);
        t.true(times === 0 && who !== 'nobody' ? sizes.includes(members.length) : members.length === MEMBERS.length);
        t.deepEqual(members, sets[sizes.indexOf(members.length)]);
        for (const machine of story.machines) {
          t.is(await story.run(machine, 'scard', to), `:${members.length}`, machine.host);
          t.deepEqual(await membersAt(story, machine, to), members, machine.host);
        }
      }
      // Nothing of it comes back.
      t.is(await story.run(lead, 'del', to), ':1');
      t.is(await story.run(lead, 'sadd', to, ...OLD.slice(0, 1_000)), ':1000');
      await story.pass(LONG_MS);
      const all = [...new Set([...OLD, ...MEMBERS])];
      for (const machine of story.machines) t.is(rowsAt(machine, to, all), 1_000, machine.host);
    },
  );
}

longTest('what a copy that never ended has left beside a large collection is deleted', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [from] = story.key();
  const [to, lead, copying] = story.key();
  await story.run(copying, 'sadd', from, ...MEMBERS);
  await story.run(copying, 'sadd', to, ...OLD);
  await story.pass(GONE_MS);
  const copied = copy(story, copying, from, to, true);
  await story.until('some rows', () => rowsAt(copying, to, MEMBERS.slice(0, 100)) === 100);
  t.is(copied.answer, undefined);
  copying.crash('process');
  await story.pass(GONE_MS);
  copying.start();
  await story.pass(STAGED_MS_MAX + LONG_MS);
  // Anti-entropy, which does not run here, brings the lead what only others have of it.
  t.is(rowsAt(lead, to, [...new Set([...OLD, ...MEMBERS])]), OLD.length);
  for (const machine of story.machines) t.deepEqual(await membersAt(story, machine, to), OLD.toSorted(), machine.host);
});

test.serial('a node that is no replica of the new key copies all of a collection', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 5);
  const [from, copying] = story.key();
  let [to, ...replicas] = story.key();
  while (replicas.slice(0, 3).includes(copying)) [to, ...replicas] = story.key();
  await story.run(copying, 'sadd', from, ...MEMBERS);
  await story.pass(GONE_MS);
  const copied = copy(story, copying, from, to);
  await story.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  for (const machine of story.machines) t.is(await story.run(machine, 'scard', to), `:${MEMBERS.length}`);
});

const LONG = Array.from({ length: BULK_COLLECTION_MIN + 2_000 }, (_, at) => `member${at}`);

test.serial('the lots of a long copy leave memory, and are on the disks before its head', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [[from, copying], [to]] = [story.key(), story.key()];
  await story.run(copying, 'sadd', from, ...LONG);
  await story.pass(GONE_MS);
  const copied = copy(story, copying, from, to);
  await story.until('the head', () => story.machines.some((machine) => story.holds(machine, to)));
  const synced = story.machines.map(({ disk }) => [...viewOf(disk, 'synced').keys()].filter((row) => row.includes(to)));
  t.true(synced.filter(({ length }) => length >= LONG.length).length >= 2);
  await story.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  await story.pass(GONE_MS);
  for (const machine of story.machines) {
    t.true(rowsAt(machine, to, LONG) <= BULK_COLLECTION_MIN + GROWTH_ROWS_PER_STEP, machine.host);
    t.is(await story.run(machine, 'scard', to), `:${LONG.length}`, machine.host);
  }
});

longTest('a replica that has missed the bulk writes of a copy, or of its deletion, converges', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [to, away, copying] = story.key();
  const from = story.keyLedBy(copying);
  await story.run(copying, 'sadd', from, ...LONG);
  await story.pass(GONE_MS);
  const without = async (work: () => Promise<unknown>): Promise<void> => {
    story.cutOff(away);
    await story.pass(GONE_MS);
    await work();
    await story.pass(LONG_MS);
    story.heal();
    await story.pass(LONG_MS);
  };
  await without(async () => {
    const copied = copy(story, copying, from, to);
    await story.until('the copy', () => copied.answer !== undefined);
  });
  t.deepEqual(await membersAt(story, away, to), LONG.toSorted());
  await without(() => story.run(copying, 'del', to));
  t.is(await story.run(away, 'sadd', to, ...OLD), `:${OLD.length}`);
  for (const machine of story.machines) t.deepEqual(await membersAt(story, machine, to), OLD.toSorted(), machine.host);
});

const SLOW_MS = 600;
const MINUTE_MS = 60_000;

longTest('a long copy over slow links ends within a minute', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [from, copying, ...others] = story.key();
  const to = story.keyLedBy(copying);
  const count = 30_000;
  for (let at = 0; at < count; at += MEMBERS.length) {
    await story.run(copying, 'sadd', from, ...MEMBERS.map((name) => `${at}${name}`));
  }
  await story.pass(GONE_MS);
  const copied = copy(story, copying, from, to);
  for (let passedMs = 0; passedMs < MINUTE_MS && copied.answer === undefined; passedMs += SLOW_MS) {
    for (const other of others) story.delay(copying, other, SLOW_MS);
    await story.pass(SLOW_MS);
  }
  t.is(copied.answer, 'done');
  t.is(await story.run(copying, 'scard', to), `:${count}`);
});

test.serial('a transaction that says that it works keeps its keys for minutes', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [key, , other] = story.key();
  const asked = story.transact(other, [key], async (within) => {
    for (let passedMs = 0; passedMs < 2 * MINUTE_MS && within.requireOwnBatch(); passedMs += SLOW_MS)
      await story.later(SLOW_MS);
    put(within, key, 'value');
  });
  await story.pass(2 * MINUTE_MS + GONE_MS);
  t.is(asked.answer, 'done');
});

test.serial('a copy that nobody has looked at is there for a lead that has just started', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [[from, copying], [to, lead]] = [story.key(), story.key()];
  await story.run(copying, 'sadd', from, ...MEMBERS);
  const copied = copy(story, copying, from, to);
  await story.until('the copy', () => copied.answer !== undefined);
  // It has not read its store yet when the first command comes.
  const { start } = WarmUp.prototype;
  t.teardown(() => void Object.assign(WarmUp.prototype, { start }));
  WarmUp.prototype.start = () => undefined;
  lead.crash('process');
  lead.start();
  await story.until('all nodes see each other', () => story.small.cluster.isWhole());
  await story.pass(GONE_MS);
  t.is(await story.run(lead, 'scard', to), `:${MEMBERS.length}`);
});

test.serial('a lead that has missed all rows of a copy fetches them for the first command', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, 3);
  const [[from], [to, lead, copying]] = [story.key(), story.key()];
  await story.run(copying, 'sadd', from, ...MEMBERS);
  const { node } = lead;
  if (node === undefined) return t.fail('the lead does not run');
  const { replica } = node;
  const { writeTogether } = replica;
  replica.writeTogether = (rows, ...rest) =>
    rows.addresses.every(isElement) ? STORED : writeTogether.call(replica, rows, ...rest);
  const copied = copy(story, copying, from, to);
  await story.until('the copy', () => copied.answer !== undefined);
  replica.writeTogether = writeTogether;
  t.is(rowsAt(lead, to, MEMBERS), 0);
  t.is(await story.run(lead, 'scard', to), `:${MEMBERS.length}`);
});
