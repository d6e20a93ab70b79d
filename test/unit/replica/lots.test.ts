import test from 'ava';
import { LOT_COLLECTION_MIN, LOT_ROWS_MIN } from '../../../cluster/replica/limits.js';
import { BUFFER, LOG, STORED } from '../../../cluster/replica/replica.js';
import { whenKnown } from '../../../cluster/replica/when-known.js';
import { addressAt } from '../address-at.js';
import { ManualWorld } from '../storage/manual-world.js';
import { copyOfDisk, foreignObject, OpenedReplica, partitionOfKey, shownValue } from './opened-replica.js';

const OWNER = addressAt(partitionOfKey('long'), 0, 'long');
const ACTOR = 'ff00000000000001';
const MEMORY = { memoryBytesMax: 100_000_000 };
const ROWS = 256;

const names = (prefix: string, count = ROWS): string[] => Array.from({ length: count }, (_, at) => prefix + at);

/** Resolves when the replica has acknowledged them. Without a value they are deleted. */
function write(opened: OpenedReplica, some: readonly string[], counter: number, value?: string, isWhole = false) {
  const { replica, world } = opened;
  const addresses = some.map((name) => OWNER.element(name));
  const objects = some.map(() => foreignObject(ACTOR, counter, value ?? '', value === undefined));
  return world.timers.until(
    new Promise((stored) => {
      whenKnown(replica, addresses, () => {
        if (replica.writeTogether({ addresses, objects, isWhole }, true, BUFFER, { stored }) === STORED)
          stored(undefined);
      });
    }),
  );
}

async function withLongCollection(): Promise<OpenedReplica> {
  const opened = await OpenedReplica.openWarm(new ManualWorld(), MEMORY);
  await write(opened, names('first', LOT_COLLECTION_MIN + ROWS), 1, 'first');
  await opened.world.timers.until(opened.replica.writeDirty());
  return opened;
}

const inMemory = ({ replica }: OpenedReplica, some: readonly string[]): number =>
  some.filter((name) => replica.peek(OWNER.element(name))).length;

async function valuesOf({ replica, world }: OpenedReplica, prefix: string): Promise<(string | undefined)[]> {
  const range = { from: prefix, to: `${prefix}~`, most: 2 * ROWS };
  return (await world.timers.until(replica.elements.read(OWNER, range))).map(({ object }) => shownValue(object));
}

async function afterCrash({ store, world }: OpenedReplica): Promise<OpenedReplica> {
  return OpenedReplica.openWarm(world, { ...MEMORY, disk: copyOfDisk(store.crash('process')) });
}

test('elements that come and go in lots take no room in memory or in the journal, and outlast a crash', async (t) => {
  const opened = await withLongCollection();
  const { journalBytes } = opened.replica.stats();
  await write(opened, names('stays'), 2, 'v');
  await write(opened, names('goes'), 3, 'v');
  await write(opened, names('goes'), 4);
  t.is(inMemory(opened, [...names('stays'), ...names('goes')]), 0);
  t.is(opened.replica.stats().journalBytes, journalBytes);
  const summary = opened.replica.elements.knownSummary(OWNER);
  t.is(summary?.count, LOT_COLLECTION_MIN + 2 * ROWS);
  const next = await afterCrash(opened);
  t.deepEqual(await next.world.timers.until(next.replica.elements.summary(OWNER)), summary);
  t.deepEqual(await valuesOf(next, 'stays'), Array(ROWS).fill('v'));
});

test('a lot that comes late is merged with what has left memory', async (t) => {
  const opened = await withLongCollection();
  await write(opened, names('m'), 3);
  await write(opened, names('m'), 2, 'late');
  t.deepEqual(await valuesOf(opened, 'm'), []);
});

test('the journal does not undo the deletion of many elements that it holds', async (t) => {
  const opened = await withLongCollection();
  await write(opened, names('first'), 2);
  await opened.world.timers.until(opened.replica.writeDirty());
  const next = await afterCrash(opened);
  t.is(await next.world.timers.until(next.replica.elements.count(OWNER)), LOT_COLLECTION_MIN);
});

test('a lot that the store has refused stays in memory until it is written', async (t) => {
  const opened = await withLongCollection();
  opened.store.failWrites = 'broken';
  t.like(await write(opened, names('m'), 2, 'v'), { code: 'StoreFailed' });
  t.is(inMemory(opened, names('m')), ROWS);
  opened.store.failWrites = undefined;
  await opened.world.timers.until(opened.replica.writeDirty());
  t.deepEqual(await valuesOf(await afterCrash(opened), 'm'), Array(ROWS).fill('v'));
});

test('an element that is written again while its lot waits stays in memory', async (t) => {
  const opened = await withLongCollection();
  const lot = write(opened, names('m'), 2, 'v');
  opened.replica.merge(OWNER.element('m0'), foreignObject(ACTOR, 3, 'again'), LOG, { stored: () => undefined });
  await lot;
  await opened.world.timers.until(opened.replica.writeDirty());
  t.is(inMemory(opened, names('m')), 1);
  t.is((await valuesOf(await afterCrash(opened), 'm'))[0], 'again');
});

test('few elements, changed ones, those of a transaction and those of a cache are no lot', async (t) => {
  const opened = await withLongCollection();
  await write(opened, names('few', LOT_ROWS_MIN - 1), 2, 'v');
  await write(opened, names('changed'), 3, 'v');
  await write(opened, names('changed'), 4, 'w');
  await write(opened, names('whole'), 5, 'v', true);
  opened.replica.space.bytesMax = MEMORY.memoryBytesMax;
  await write(opened, names('cached'), 6, 'v');
  await opened.world.timers.until(opened.replica.writeDirty());
  t.deepEqual(
    ['few', 'changed', 'whole', 'cached'].map((prefix) => inMemory(opened, names(prefix))),
    [LOT_ROWS_MIN - 1, ROWS, ROWS, ROWS],
  );
});
