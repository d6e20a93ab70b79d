import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { RETRY_MAX_MS } from '../../../../../cluster/storage/journal/limits.js';
import type { Elements } from '../../../../../cluster/storage/replica/elements.js';
import { BULK_COLLECTION_MIN, BULK_ROWS_MIN, PAGE_ROWS_MAX } from '../../../../../cluster/storage/replica/limits.js';
import { BUFFER, FSYNC, LOG, STORED } from '../../../../../cluster/storage/replica/replica.js';
import { mergeTogether } from '../../../../../cluster/storage/replica/when-known.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { copyOfDisk, foreignObject, OpenedReplica, partitionOfKey, visibleValue } from './opened-replica.js';

const OWNER = addressAt(partitionOfKey('long'), 0, 'long');
const ACTOR = 'ff00000000000001';
const MEMORY = { memoryBytesMax: 100_000_000 };
const ROWS = 256;

/** Element names in numeric order, which differs from row order. */
const names = (prefix: string, count = ROWS): string[] => Array.from({ length: count }, (_, at) => prefix + at);

/** Writes the elements, or deletes them if `value` is omitted. Resolves on acknowledgement. */
function write(opened: OpenedReplica, members: readonly string[], counter: number, value?: string, isAtomic = false) {
  const { replica, world } = opened;
  const addresses = members.map((name) => OWNER.element(name));
  const objects = members.map(() => foreignObject(ACTOR, counter, value ?? '', value === undefined));
  return world.timers.until(
    new Promise((stored) => {
      if (mergeTogether(replica, { addresses, objects, isAtomic }, BUFFER, { stored }) === STORED) stored(undefined);
    }),
  );
}

async function withLargeCollection(): Promise<OpenedReplica> {
  const opened = await OpenedReplica.openWarm(new ManualWorld(), MEMORY);
  await write(opened, names('first', BULK_COLLECTION_MIN + ROWS), 1, 'first');
  await opened.world.timers.until(opened.replica.writeDirty());
  return opened;
}

const inMemory = ({ replica }: OpenedReplica, members: readonly string[]): number =>
  members.filter((name) => replica.peek(OWNER.element(name))).length;

async function valuesOf({ replica, world }: OpenedReplica, prefix: string): Promise<(string | undefined)[]> {
  const range = { from: prefix, to: `${prefix}~`, limit: 2 * ROWS };
  return (await world.timers.until(replica.elements.read(OWNER, range))).map(({ object }) => visibleValue(object));
}

async function afterCrash({ store, world }: OpenedReplica): Promise<OpenedReplica> {
  return OpenedReplica.openWarm(world, { ...MEMORY, disk: copyOfDisk(store.crash('process')) });
}

test('bulk inserts and deletes bypass the cache and the journal, and survive a crash', async (t) => {
  const opened = await withLargeCollection();
  const { journalBytes } = opened.replica.stats();
  await write(opened, names('stays'), 2, 'v');
  await write(opened, names('goes'), 3, 'v');
  await write(opened, names('goes').sort(), 4);
  t.is(inMemory(opened, [...names('stays'), ...names('goes')]), 0);
  t.is(opened.replica.stats().journalBytes, journalBytes);
  const summary = opened.replica.elements.knownSummary(OWNER);
  t.is(summary?.count, BULK_COLLECTION_MIN + 2 * ROWS);
  const next = await afterCrash(opened);
  t.deepEqual(await next.world.timers.until(next.replica.elements.summary(OWNER)), summary);
  t.deepEqual(await valuesOf(next, 'stays'), Array(ROWS).fill('v'));
});

test('listeners learn which rows come from another site, whether or not the rows bypass the cache', async (t) => {
  const { replica, world } = await withLargeCollection();
  let reported: boolean[] = [];
  replica.onKeyWritten('sizes', () => undefined);
  replica.onKeyWritten('sites', (_row, _isSameVersion, _record, isFromLink) => reported.push(isFromLink));
  let counter = 1;
  for (const isFromLink of [true, false]) {
    for (const count of [1, ROWS]) {
      const addresses = ['first0', ...names(`${++counter}:`, count)].map((name) => OWNER.element(name));
      const objects = addresses.map(() => foreignObject(ACTOR, counter, 'v'));
      const rows = { addresses, objects, isAtomic: false, isFromLink };
      t.is(replica.bulk.isBulk(rows), count === ROWS);
      reported = [];
      await world.timers.until(new Promise((stored) => mergeTogether(replica, rows, LOG, { stored })));
      t.deepEqual(reported, Array(count + 1).fill(isFromLink));
    }
  }
});

test('a late bulk write is merged with uncached rows', async (t) => {
  const opened = await withLargeCollection();
  await write(opened, names('m'), 3);
  await write(opened, names('m'), 2, 'late');
  t.deepEqual(await valuesOf(opened, 'm'), []);
});

test('journal recovery does not undo a bulk delete of journaled elements', async (t) => {
  const opened = await withLargeCollection();
  await write(opened, names('first'), 2);
  await opened.world.timers.until(opened.replica.writeDirty());
  const next = await afterCrash(opened);
  t.is(await next.world.timers.until(next.replica.elements.count(OWNER)), BULK_COLLECTION_MIN);
});

test('a sorted bulk write is merged with the store without loading single rows', async (t) => {
  const opened = await withLargeCollection();
  const sorted = names('m').sort();
  await write(opened, sorted, 2, 'v');
  const { loads } = opened.replica.stats();
  await write(opened, sorted.slice(0, ROWS / 2), 3);
  t.is(opened.replica.stats().loads, loads);
  t.is(opened.replica.elements.knownSummary(OWNER)?.count, BULK_COLLECTION_MIN + ROWS + ROWS / 2);
  t.deepEqual(await valuesOf(await afterCrash(opened), 'm'), Array(ROWS / 2).fill('v'));
});

test('a failed bulk write stays visible, and is retried when the store recovers', async (t) => {
  const opened = await withLargeCollection();
  opened.store.failWrites = 'broken';
  t.like(await write(opened, names('m'), 2, 'v'), { code: 'StoreFailed' });
  t.deepEqual(await valuesOf(opened, 'm'), Array(ROWS).fill('v'));
  t.like(await opened.world.timers.until(opened.replica.writeDirty()), { code: 'StoreFailed' });
  t.is(
    opened.replica.lifecycle.shutdownState(() => Buffer.alloc(0)),
    undefined,
  );
  opened.store.failWrites = undefined;
  await opened.world.timers.advance(RETRY_MAX_MS + 10);
  t.deepEqual(await valuesOf(await afterCrash(opened), 'm'), Array(ROWS).fill('v'));
});

test('a retried bulk write does not undo a later one', async (t) => {
  const opened = await withLargeCollection();
  const { store, world } = opened;
  const { write: writeRows } = store;
  store.write = (_writes, _sync, done) => {
    store.write = writeRows;
    world.timers.after(50, () => done(new StoreError('broken')));
  };
  const first = write(opened, names('m').sort(), 2, 'first');
  const later = await write(opened, names('m').sort(), 3, 'later');
  await first;
  await world.timers.advance(RETRY_MAX_MS + 10);
  t.deepEqual(await valuesOf(opened, 'm'), Array(ROWS).fill(later === undefined ? 'later' : 'first'));
});

test('a synced bulk write makes earlier ones durable, even if it changes nothing', async (t) => {
  const opened = await withLargeCollection();
  const { replica, store, world } = opened;
  const sorted = names('n').sort();
  await write(opened, names('m').sort(), 2, 'v');
  await write(opened, sorted, 2, 'v');
  const addresses = sorted.map((name) => OWNER.element(name));
  const rows = { addresses, objects: sorted.map(() => foreignObject(ACTOR, 2, 'v')), isAtomic: false };
  await world.timers.until(new Promise((stored) => mergeTogether(replica, rows, FSYNC, { stored })));
  const next = await OpenedReplica.openWarm(world, { ...MEMORY, disk: store.crash('power') });
  t.deepEqual([...(await valuesOf(next, 'm')), ...(await valuesOf(next, 'n'))], Array(2 * ROWS).fill('v'));
});

test('an element overwritten during a pending bulk write stays in memory', async (t) => {
  const opened = await withLargeCollection();
  const bulkWrite = write(opened, names('m'), 2, 'v');
  opened.replica.merge(OWNER.element('m0'), foreignObject(ACTOR, 3, 'again'), LOG, { stored: () => undefined });
  await bulkWrite;
  await opened.world.timers.advance(10);
  t.is(inMemory(opened, names('m')), 1);
  t.is((await valuesOf(await afterCrash(opened), 'm'))[0], 'again');
});

test('the scan for a bulk write is discarded if one of its rows has since left the cache', async (t) => {
  const opened = await withLargeCollection();
  const { replica, store, world } = opened;
  const sorted = names('m').sort();
  await write(opened, sorted, 2, 'v');
  const scan = store.scan.bind(store);
  let resume = (): void => undefined;
  const held = new Promise<void>((resolve) => (resume = resolve));
  store.scan = (...args) => {
    const rows = scan(...args);
    return { next: (count) => held.then(() => rows.next(count)), close: () => rows.close() };
  };
  const addresses = sorted.map((name) => OWNER.element(name));
  const objects = sorted.map(() => foreignObject(ACTOR, 3, 'older'));
  const late = new Promise((stored) =>
    mergeTogether(replica, { addresses, objects, isAtomic: false }, LOG, { stored }),
  );
  replica.merge(addresses[5], foreignObject(ACTOR, 4, 'newer'), LOG, { stored: () => undefined });
  await world.timers.advance(10);
  await world.timers.until(replica.flush());
  replica.setMemoryLimit(1);
  await world.timers.advance(1_000);
  t.is(inMemory(opened, sorted), 0);
  replica.setMemoryLimit(MEMORY.memoryBytesMax);
  resume();
  await world.timers.until(late);
  t.is((await valuesOf(opened, 'm'))[5], 'newer');
});

test('small batches, overwrites, transactions and cache mode do not use bulk writes', async (t) => {
  const opened = await withLargeCollection();
  await write(opened, names('few', BULK_ROWS_MIN - 1), 2, 'v');
  await write(opened, names('changed'), 3, 'v');
  await write(opened, names('changed'), 4, 'w');
  await write(opened, names('whole'), 5, 'v', true);
  opened.replica.space.bytesMax = MEMORY.memoryBytesMax;
  await write(opened, names('cached'), 6, 'v');
  await opened.world.timers.until(opened.replica.writeDirty());
  t.deepEqual(
    ['few', 'changed', 'whole', 'cached'].map((prefix) => inMemory(opened, names(prefix))),
    [BULK_ROWS_MIN - 1, ROWS, ROWS, ROWS],
  );
});

test('a page of elements stops in a long run of tombstones, and the next page resumes there', async (t) => {
  const opened = await withLargeCollection();
  const { replica, world } = opened;
  await write(opened, names('gone', 3 * PAGE_ROWS_MAX), 2);
  await write(opened, names('last', 10), 3, 'v');
  await world.timers.until(replica.flush());
  const counts: number[] = [];
  for (let from: string | undefined = 'first~'; from !== undefined;) {
    const page: Awaited<ReturnType<Elements['page']>> = await world.timers.until(
      replica.elements.page(OWNER, from, ROWS),
    );
    counts.push(page.elements.length);
    from = page.next;
  }
  t.deepEqual(counts, [0, 0, 0, 10]);
  const { elements, next } = await world.timers.until(replica.elements.page(OWNER, 'last', 4));
  t.deepEqual([elements.length, next], [4, 'last3\0']);
});
