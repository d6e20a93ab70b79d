import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { BUFFER, FSYNC, LOG, PENDING, STORED } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { write } from '../disk/store-contract.js';
import { rowsOfKind } from '../journal/journal-rows.js';
import { foreignObject, OpenedReplica, partitionOfKey, visibleValue } from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';

test('a failed store write notifies its waiters, stays in memory and is retried until it succeeds', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.store.failWrites = 'no space';
  const logged = opened.putKnown('a', '1', LOG);
  const synced = opened.putKnown('b', '1', FSYNC);
  await world.timers.advance(5);
  t.deepEqual([logged.acknowledgement.answer, synced.acknowledgement.answer], ['StoreFailed', 'StoreFailed']);
  t.not(opened.peek('a'), null);
  const buffered = opened.putKnown('c', '1', BUFFER);
  t.is(buffered.answer, PENDING, 'buffered writes also see the store failure');
  await world.timers.advance(2000);
  t.is(buffered.acknowledgement.answer, 'StoreFailed');
  t.is(opened.replica.stats().dirtyEntries, 3);
  t.deepEqual(world.log.errors(), ['the store could not write'], 'logged once, not per attempt');
  const { storeFailures } = opened.replica.stats();
  t.true(storeFailures > 3 && storeFailures < 10, 'with back-off');

  opened.store.failWrites = undefined;
  await world.timers.advance(6000);
  t.is(opened.replica.stats().dirtyEntries, 0);
  t.is(opened.replica.stats().dirtyBytes, 0);
  t.is(opened.putKnown('d', '1', BUFFER).answer, STORED);
  const next = await OpenedReplica.open(world, { disk: opened.store.crash('process') });
  t.not(await next.get('a'), null);
});

test('an acknowledged write stays in the store if a later batch fails to sync it', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const object = foreignObject(REMOTE_ACTOR, 1, 'v');
  const logged = opened.merge('k', object, LOG);
  await world.timers.advance(31_000);
  t.is(logged.acknowledgement.answer, 'stored');
  opened.store.failWrites = 'no space';
  const synced = opened.merge('k', object, FSYNC);
  await world.timers.advance(5);
  t.is(synced.acknowledgement.answer, 'StoreFailed');
  opened.store.failWrites = undefined;
  const { disk } = opened.store;
  for (let second = 1; second < 100; second++) {
    await world.timers.advance(1_000);
    const rows = rowsOfKind(disk, STORAGE_KIND.data) + rowsOfKind(disk, STORAGE_KIND.journal);
    t.true(rows > 0, `after ${second} s`);
  }
  t.is(rowsOfKind(disk, STORAGE_KIND.journal), 0);
});

test('a failed read fails all waiters for the key, and the next load retries', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world);
  opened.store.failReads = 'bad sector';
  const merged = opened.merge('k', foreignObject(REMOTE_ACTOR, 1, 'v'));
  await t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
  t.is(merged.acknowledgement.answer, 'StoreFailed');
  t.is(opened.replica.stats().heldBytes, 0);
  opened.store.failReads = undefined;
  t.is(await opened.get('k'), null, 'nothing of the failed merge is left');
  await world.timers.until(opened.replica.whenWarm());
  t.is(opened.count(), 0);
});

test('a damaged record is a failed read, and no part of it is served', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  await first.put('whole', 'v');
  const damaged = {
    key: storageKey(STORAGE_KIND.data, partitionOfKey('k'), 0, 'k'),
    value: Buffer.from('not a record'),
  };
  await world.timers.until(write(first.store, [damaged]));
  const opened = await OpenedReplica.openWarm(world, { disk: await first.stop() });
  t.true(world.log.errors().includes('a stored partition is damaged'));
  t.is(opened.count(), 1);
  t.is(opened.peek('k'), undefined);
  await t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
});

test('reads of a corrupt record fail until a merge from another node replaces it', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  const damaged = ['k', 'l'].map((key) => ({
    key: storageKey(STORAGE_KIND.data, partitionOfKey(key), 0, key),
    value: Buffer.from('not a record'),
  }));
  await world.timers.until(write(first.store, damaged));
  const opened = await OpenedReplica.openWarm(world, { disk: await first.stop() });
  const { actor } = opened.identity;
  const before = t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
  const { acknowledgement } = opened.merge('k', foreignObject(REMOTE_ACTOR, 1, 'v'));
  const after = opened.get('k');
  await before;
  t.is(visibleValue(await after), 'v');
  await world.timers.advance(10);
  t.is(acknowledgement.answer, 'stored');
  t.not(opened.identity.actor, actor, 'the old actor may have written the lost record');
  t.is(opened.count(), 1);
  // A merge that is flushed while in flight does not repair the row.
  const late = opened.merge('l', foreignObject(REMOTE_ACTOR, 2, 'v'));
  opened.replica.flushUpTo(0, 2);
  await world.timers.advance(10);
  t.is(late.acknowledgement.answer, 'stored');
  await t.throwsAsync(opened.get('l'), { message: 'StoreFailed' });
  await world.timers.until(opened.replica.flush());
});

test('buffered writes wait once half of memory is dirty, and are rejected once all of it is', async (t) => {
  const world = new ManualWorld();
  let latencyMs = 1;
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 20_000, latencyMs: () => latencyMs });
  latencyMs = 1000;
  const value = 'x'.repeat(500);
  const answers: string[] = [];
  const puts = Array.from({ length: 40 }, (_, i) => {
    const refusedBefore = opened.replica.stats().refusedWrites;
    const put = opened.putKnown(`k${i}`, value, BUFFER);
    const refused = opened.replica.stats().refusedWrites > refusedBefore;
    answers.push(refused ? 'refused' : put.answer === STORED ? 'stored' : 'waits');
    return put;
  });
  t.deepEqual([...new Set(answers)], ['stored', 'waits', 'refused']);
  t.true(opened.replica.health.isBacklogged);
  t.true(opened.replica.stats().dirtyBytes < 21_000);
  await world.timers.advance(10);
  t.is(puts.at(-1)?.acknowledgement.answer, 'Overloaded');
  t.is(puts[answers.indexOf('waits')]?.acknowledgement.answer, 'waiting');
  await world.timers.advance(5000);
  t.is(puts[answers.indexOf('waits')]?.acknowledgement.answer, 'stored');
  t.false(opened.replica.health.isBacklogged);
  t.is(opened.putKnown('k0', value, BUFFER).answer, STORED, 'the drained buffer accepts writes again');
});

test('a buffer filled by store failures reports StoreFailed, so another node can take the write', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 20_000 });
  opened.store.failWrites = 'disk full';
  const value = 'x'.repeat(500);
  for (let i = 0; i < 40; i++) {
    opened.putKnown(`k${i}`, value, LOG);
    await world.timers.advance(5);
  }
  t.false(opened.replica.health.isBacklogged, 'backpressure would not help');
  const refused = opened.putKnown('one more', value, LOG);
  await world.timers.advance(1);
  t.is(refused.acknowledgement.answer, 'StoreFailed');
});

test('a nearly full disk accepts only writes that do not grow the data', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  for (const key of ['deleted', 'shorter', 'longer']) opened.putKnown(key, 'x'.repeat(100), LOG);
  await world.timers.advance(100);
  opened.store.diskSpace.isLow = true;
  t.false(opened.replica.health.canBuffer);
  const answers = [
    opened.putKnown('deleted', '', LOG, true),
    opened.putKnown('shorter', 'x'.repeat(50), LOG),
    opened.putKnown('longer', 'x'.repeat(200), LOG),
    opened.putKnown('new', 'x', BUFFER),
    opened.merge('elsewhere', foreignObject(REMOTE_ACTOR, 1, 'x')),
  ];
  await world.timers.advance(100);
  const refused = 'StoreFailed';
  t.deepEqual(
    answers.map(({ acknowledgement }) => acknowledgement.answer),
    ['stored', 'stored', refused, refused, refused],
  );
  opened.store.diskSpace.isLow = false;
  t.is(opened.putKnown('new', 'x', BUFFER).answer, STORED);
});

test('the memory of writes waiting for key loads is bounded', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world, { memoryBytesMax: 20_000, latencyMs: () => 10 });
  const merges = Array.from({ length: 20 }, (_, i) =>
    opened.merge(`k${i}`, foreignObject(REMOTE_ACTOR, i + 1, 'x'.repeat(1000))),
  );
  t.true(opened.replica.stats().heldBytes <= 5_000);
  await world.timers.advance(1);
  t.is(merges.at(-1)?.acknowledgement.answer, 'Overloaded');
  await world.timers.advance(100);
  t.is(merges[0]?.acknowledgement.answer, 'stored');
  t.is(opened.replica.stats().heldBytes, 0);
});

test('a single value larger than the memory limit is still accepted', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world, { memoryBytesMax: 1000 });
  const merged = opened.merge('k', foreignObject(REMOTE_ACTOR, 1, 'x'.repeat(100_000)));
  await world.timers.advance(100);
  t.is(merged.acknowledgement.answer, 'stored');
});

test('a close that can not flush fails', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'v', BUFFER);
  opened.store.failWrites = 'no space';
  await t.throwsAsync(world.timers.until(opened.replica.lifecycle.close()), {
    instanceOf: StoreError,
    message: 'no space',
  });
});

test('the warm-up logs read errors and resumes when the store recovers', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (let i = 0; i < 20; i++) await first.put(`k${i}`, 'v');
  const opened = await OpenedReplica.open(world, { disk: await first.stop() });
  opened.store.failReads = 'bad sector';
  await world.timers.advance(1000);
  t.false(opened.replica.warm);
  t.true(world.log.errors().includes('the warm-up could not read the store'));
  opened.store.failReads = undefined;
  await world.timers.until(opened.replica.whenWarm());
  t.true(opened.replica.warm);
  t.is(opened.count(), 20);
});

test('closing during the warm-up frees the snapshot and resolves whenWarm', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (let i = 0; i < 2000; i++) first.putKnown(`k${i}`, 'v');
  await world.timers.advance(50);
  const opened = await OpenedReplica.open(world, { disk: await first.stop() });
  const warm = opened.replica.whenWarm();
  await world.timers.advance(3);
  await opened.stop();
  await world.timers.until(warm);
  t.false(opened.replica.warm);
});
