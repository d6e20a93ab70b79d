import test from 'ava';
import * as fc from 'fast-check';
import type { StoreWrite } from '../../../../../cluster/ports/store.js';
import { NO_ADDRESS } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { dataKey, journalRowKey, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { Journal } from '../../../../../cluster/storage/journal/journal.js';
import { readJournalRow } from '../../../../../cluster/storage/journal/journal-row.js';
import { RELEASED_PER_STEP, SORT_BATCH_SIZE } from '../../../../../cluster/storage/journal/limits.js';
import { RecoveredRows } from '../../../../../cluster/storage/journal/recovered-rows.js';
import { BUFFER, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, partitionOfKey, visibleValue } from '../replica/opened-replica.js';
import { journalRowOf, rowsOfKind } from './journal-rows.js';

const binary = fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes));
const records = fc.array(
  fc.record({ partition: fc.nat({ max: 65_535 }), db: fc.nat({ max: 15 }), key: binary, record: binary }),
  { maxLength: 8 },
);

test('a journal row round-trips its records in order', async (t) => {
  await fc.assert(
    fc.property(records, (contents) => {
      const read: unknown[] = [];
      const error = readJournalRow(journalRowOf(contents), ({ partition, db, key }, record) =>
        read.push({ partition, db, key: Buffer.from(key, 'latin1'), record: Buffer.from(record) }),
      );
      t.is(error, undefined);
      t.deepEqual(read, contents);
    }),
  );
});

test('a truncated journal row yields its complete records, and an error unless it ends on a record boundary', (t) => {
  const contents = ['a', 'bb', 'ccc'].map((key) => ({
    partition: 3,
    db: 1,
    key: Buffer.from(key),
    record: Buffer.from(`record of ${key}`),
  }));
  const row = journalRowOf(contents);
  const ends = [0, 1, 2, 3].map((count) => journalRowOf(contents.slice(0, count)).length);
  for (let length = 0; length <= row.length; length++) {
    const keys: string[] = [];
    const error = readJournalRow(row.subarray(0, length), ({ key }) => keys.push(key));
    t.is(keys.length, ends.filter((end) => end <= length).length - 1);
    t.is(error === undefined, ends.includes(length));
  }
});

test('journal row keys sort by row number', (t) => {
  const numbers = [1, 2, 255, 256, 65_535, 65_536, 2 ** 32, 2 ** 40];
  const keys = numbers.map(journalRowKey);
  t.deepEqual(keys, [...keys].sort(Buffer.compare));
});

test('a repeatedly written key is checkpointed to its data row once', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const before = opened.replica.stats().batchedRows;
  for (let i = 0; i < 50; i++) {
    await opened.put('k', `${i}`, LOG);
    await opened.world.timers.advance(5);
  }
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.data), 0, 'the key is only in the journal so far');
  t.is(opened.replica.stats().batchedRows - before, 50);
  await opened.world.timers.advance(90_000);
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.data), 1, 'checkpointed without further writes');
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.journal), 0);
  t.is(opened.replica.stats().journalBytes, 0);
});

test('a large record bypasses the journal unless the journal holds an older record of its key', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  await opened.put('long', 'x'.repeat(5_000), LOG);
  await opened.put('short first', 'x', LOG);
  await opened.world.timers.advance(5);
  await opened.put('short first', 'x'.repeat(5_000), LOG);
  await opened.world.timers.advance(5);
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.data), 1);
  const next = await OpenedReplica.open(opened.world, { disk: opened.store.crash('process') });
  for (const key of ['long', 'short first']) t.is(visibleValue(await next.get(key))?.length, 5_000, key);
});

test('a checkpoint is spread over time, but completes immediately on flush', async (t) => {
  for (const waits of [false, true]) {
    const opened = await OpenedReplica.openWarm(new ManualWorld());
    const { timers } = opened.world;
    const dataRows = (): number => rowsOfKind(opened.store.disk, STORAGE_KIND.data);
    const KEYS = 400;
    await Promise.all(Array.from({ length: KEYS }, (_, i) => opened.put(`key ${i}`, 'v', LOG)));
    // A generation is open for its maximum age, then waits as long again before its checkpoint starts.
    await timers.advance(59_000);
    t.is(dataRows(), 0);
    await timers.advance(2_000);
    t.true(dataRows() > 0 && dataRows() <= KEYS / 2, `${dataRows()} of ${KEYS} rows after a second`);
    if (waits) {
      await timers.until(opened.replica.flush());
    } else {
      await timers.advance(13_000);
      t.true(dataRows() >= KEYS / 4 && dataRows() < KEYS, `${dataRows()} of ${KEYS} rows after half of the time`);
      await timers.advance(20_000);
    }
    t.is(dataRows(), KEYS);
    t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.journal), 0);
  }
});

test('a checkpoint is also spread over time if all its keys are in one partition', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const KEYS = 2_000;
  await Promise.all(Array.from({ length: KEYS }, (_, i) => opened.put(`{tag}${i}`, 'v', LOG)));
  await opened.world.timers.advance(60_000);
  for (const share of [1 / 3, 2 / 3, 1]) {
    await opened.world.timers.advance(10_000);
    const rows = rowsOfKind(opened.store.disk, STORAGE_KIND.data);
    t.true(Math.abs(rows / KEYS - share) < 0.15, `${rows} rows after ${share} of the time`);
  }
  await opened.world.timers.advance(5_000);
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.journal), 0);
});

test('a clean shutdown leaves an empty journal', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  for (const durability of [BUFFER, LOG, FSYNC] as const) await opened.put(`k${durability}`, 'v', durability);
  const disk = await opened.stop();
  t.is(rowsOfKind(disk, STORAGE_KIND.journal), 0);
  t.is(rowsOfKind(disk, STORAGE_KIND.data), 3);
});

test('once the journal reaches its memory budget, new keys go directly to data rows', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  for (let i = 0; i < 400; i++) {
    const { acknowledgement } = await opened.put(`k${i}`, 'v', LOG);
    while (acknowledgement.answer === 'waiting') await world.timers.advance(1);
  }
  t.true(rowsOfKind(opened.store.disk, STORAGE_KIND.data) > 50);
  t.true(opened.replica.stats().bytes < 110_000);
  const next = await OpenedReplica.open(world, { disk: opened.store.crash('process') });
  for (let i = 0; i < 400; i++) t.is(visibleValue(await next.get(`k${i}`)), 'v', `k${i}`);
});

test('a key dropped while in the journal is not resurrected by a crash', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  await opened.put('settled', 'v', LOG);
  await opened.put('kept', 'v', LOG);
  await world.timers.until(opened.replica.flush());
  await opened.put('settled', 'w', LOG);
  await opened.put('journaled', 'v', LOG);
  await world.timers.advance(5);
  for (const key of ['settled', 'journaled']) {
    const fingerprint = versionFingerprint(opened.peek(key) ?? Buffer.alloc(8));
    t.true(opened.replica.drop(addressAt(partitionOfKey(key), 0, key), fingerprint, { stored: () => undefined }));
  }
  await world.timers.advance(5);
  const copy = new Map(opened.store.disk.rows);
  const next = await OpenedReplica.open(world, { disk: { rows: copy, unsynced: [], synced: copy } });
  t.deepEqual([await next.get('settled'), await next.get('journaled')], [null, null]);
  t.is(visibleValue(await next.get('kept')), 'v');
  await world.timers.until(opened.replica.flush());
  t.is(rowsOfKind(opened.store.disk, STORAGE_KIND.data), 1);
  t.is(opened.peek('settled'), null);
});

test('a flush builds a journal row over several ticks, and an awaited write sends the partial row', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const { replica, world } = opened;
  const keys = Array.from({ length: 1_000 }, (_, i) => `key ${i}`);
  for (const key of keys) await opened.put(key, 'buffered', BUFFER);
  const { batches, batchedRows } = replica.stats();
  await world.timers.advance(105);
  t.is(replica.stats().batches, batches, 'the row is still being built');
  const { acknowledgement } = await opened.put('awaited', 'logged', LOG);
  await world.timers.advance(2);
  t.is(acknowledgement.answer, 'stored');
  t.is(replica.stats().batches, batches + 1);
  const rows = replica.stats().batchedRows - batchedRows;
  t.true(rows > 1 && rows < keys.length, `${rows} rows`);
  await world.timers.advance(50);
  t.is(replica.stats().dirtyEntries, 0);
  const next = await OpenedReplica.open(world, { disk: opened.store.crash('process') });
  for (const key of keys) t.is(visibleValue(await next.get(key)), 'buffered', key);
  t.is(visibleValue(await next.get('awaited')), 'logged');
});

test('a partly built journal row is written on shutdown, and the later record of a key wins', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const keys = Array.from({ length: 1_000 }, (_, i) => `key ${i}`);
  for (const key of keys) await opened.put(key, 'early', BUFFER);
  await opened.world.timers.advance(105);
  for (const key of keys) if (key.endsWith('7')) await opened.put(key, 'late', BUFFER);
  const next = await OpenedReplica.open(opened.world, { disk: await opened.stop() });
  for (const key of keys) t.is(visibleValue(await next.get(key)), key.endsWith('7') ? 'late' : 'early', key);
});

test('a scan counts a key once if an awaited write hits it at any point of a flush', async (t) => {
  for (let ms = 50; ms <= 110; ms++) {
    const opened = await OpenedReplica.openWarm(new ManualWorld(), { latencyMs: () => 20 });
    for (let i = 0; i < 500; i++) opened.putKnown(`k${i}`, 'buffered', BUFFER);
    await opened.world.timers.advance(ms);
    opened.putKnown('k0', 'awaited', LOG);
    await opened.world.timers.advance(2);
    const keys = await opened.liveKeysBeside('k0');
    t.is(keys.filter((key) => key === 'k0').length, 1, `after ${ms} ms`);
  }
});

test('the journal row of a flush has a bounded size even with large records', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { memoryBytesMax: 200_000_000 });
  const { world, store } = opened;
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  // A key that is already in the journal stays journaled, however large its new value.
  for (const value of ['short', 'x'.repeat(100_000)]) {
    for (const key of keys) await opened.put(key, value, BUFFER);
    await world.timers.advance(200);
  }
  const rows = [...store.disk.rows.values()].map((row) => row.length);
  t.true(Math.max(...rows) > 1_000_000);
  t.true(Math.max(...rows) < 5_000_000, `${Math.max(...rows)} bytes`);
});

test('a checkpoint of a large partition sorts and releases a bounded number of keys per tick', (t) => {
  const table = new EntryTable();
  let released = 0;
  const owner = { checkpointed: () => released++, restore: () => undefined };
  const recovered = new RecoveredRows(1, [], new ManualWorld().log);
  const journal = new Journal(table, 1, () => Number.POSITIVE_INFINITY, 0, owner, recovered);
  const KEYS = 2.5 * SORT_BATCH_SIZE;
  // Insert the keys in reverse sort order.
  const addresses = Array.from({ length: KEYS }, (_, at) => addressAt(0, 0, String(2 * KEYS - at)));
  const ids = addresses.map((address) => {
    const entry = table.add(address, 0);
    entry.replaceRecord(8);
    entry.durable = LOG;
    return entry.id;
  });
  journal.append(ids, 0, [], 0);
  journal.endRow([], 0);
  journal.forceCheckpoint(0);
  const writes: StoreWrite[] = [];
  while (journal.isCheckpointing()) {
    const step = journal.addCheckpointStep(writes, KEYS / 10) ?? journal.addTrimStep(writes);
    if (step === undefined) return t.fail('the checkpoint makes no progress');
    step.done(false);
  }
  t.is(writes.length, KEYS + 1, 'one data row per key, plus the deletion of the journal row');
  t.deepEqual(writes[0]?.key, dataKey(addresses[SORT_BATCH_SIZE - 1] ?? NO_ADDRESS));
  const releasedPerTick: number[] = [];
  while (journal.hasEnded) {
    released = 0;
    journal.release(RELEASED_PER_STEP);
    releasedPerTick.push(released);
  }
  t.is(Math.max(...releasedPerTick), RELEASED_PER_STEP);
  t.is(
    releasedPerTick.reduce((sum, count) => sum + count, 0),
    KEYS,
  );
});

test('a key claimed while a row is being built and its generation closes is visited once', (t) => {
  const table = new EntryTable();
  const owner = { checkpointed: () => undefined, restore: () => undefined };
  const recovered = new RecoveredRows(1, [], new ManualWorld().log);
  const journal = new Journal(table, 1, () => Number.POSITIVE_INFINITY, 0, owner, recovered);
  const [before, other, claimed] = ['a', 'b', 'c'].map((key) => {
    const entry = table.add(addressAt(0, 0, key), 0);
    entry.replaceRecord(8);
    entry.durable = LOG;
    return entry;
  });
  if (before === undefined || other === undefined || claimed === undefined) return t.fail();
  journal.append([before.id], 0, [], 0);
  journal.endRow([], 0);
  journal.append([other.id], 0, [], 0);
  journal.forceCheckpoint(0);
  journal.claim(claimed);
  for (let row = 0; row < 2; row++) {
    journal.append([claimed.id], 0, [], 0);
    journal.endRow([], 0);
  }
  const visited: string[] = [];
  journal.forEachPending(0 as Partition, ({ key }) => visited.push(key));
  t.deepEqual(visited.sort(), ['a', 'b', 'c']);
});

test('a write is acknowledged while the store is busy with a checkpoint', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  await opened.put('old', 'x', LOG);
  const write = opened.store.write.bind(opened.store);
  let checkpoints = 0;
  opened.store.write = (writes, sync, done) => {
    if (writes.some(({ key }) => key[0] === STORAGE_KIND.data)) checkpoints++;
    else write(writes, sync, done);
  };
  await opened.world.timers.advance(90_000);
  t.is(checkpoints, 1);
  const { acknowledgement } = await opened.put('new', 'y', LOG);
  await opened.world.timers.advance(5);
  t.is(acknowledgement.answer, 'stored');
});
