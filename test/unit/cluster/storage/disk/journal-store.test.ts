/** Tests the contents of journal files, and what the store returns from them after a restart. */
import { appendFileSync, mkdirSync, readFileSync, rmdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { journalRowNumber, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { type InnerSync, withJournalFiles } from '../../../../../cluster/storage/disk/node-journal-store.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { byMode } from '../../../../run-mode.js';
import { deletion, filesOf, journalOf, numbersOf, open, row, tempStoreDir } from './journal-fixture.js';
import { RecordingLog } from './manual-world.js';
import { snapshotDir } from './snapshot-dir.js';
import { assertStoreContract, read, write } from './store-contract.js';

test('the journal store satisfies the store contract', async (t) => {
  const store = await open(tempStoreDir(t));
  await assertStoreContract(t, store, (promise) => promise);
  await store.close();
  await t.throwsAsync(write(store, [row(1)]), { message: 'the store is closed' });
});

test('after a restart, journal rows are returned in order, without the deleted ones', async (t) => {
  const dir = tempStoreDir(t);
  const first = await open(dir);
  const other = { key: Buffer.from([STORAGE_KIND.data, 0, 0, 0, 1]), value: Buffer.from('own row') };
  await Promise.all([write(first, [row(1), other]), write(first, [row(2)], true), write(first, [row(3)])]);
  await write(first, [row(4), deletion(1), deletion(2)]);
  await first.close();
  const second = await open(dir);
  const rows = await journalOf(second);
  t.deepEqual(
    rows.map(({ key, value }) => [journalRowNumber(key), value.toString()]),
    [
      [3, 'value 3'],
      [4, 'value 4'],
    ],
  );
  t.is((await read(second, other.key))?.toString(), 'own row');
  await write(second, [row(5), deletion(3)]);
  await write(second, [deletion(4), deletion(5)]);
  await second.close();
  t.deepEqual(filesOf(dir), [], 'obsolete files are removed');
  // Row numbers restart once the journal is empty, so the earlier deletion of row 1 must not affect the new row 1.
  const third = await open(dir);
  t.deepEqual(await numbersOf(third), []);
  await write(third, [row(1)]);
  await third.close();
  const fourth = await open(dir);
  t.deepEqual(await numbersOf(fourth), [1]);
  await fourth.close();
});

test('the journal holds exactly the undeleted rows after random writes, deletions and restarts', async (t) => {
  const step = fc.oneof(
    { weight: 5, arbitrary: fc.record({ kind: fc.constant('write' as const), sync: fc.boolean() }) },
    {
      weight: 3,
      arbitrary: fc.record({ kind: fc.constant('delete' as const), count: fc.integer({ min: 1, max: 4 }) }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const) }) },
  );
  const property = fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
    const dir = tempStoreDir(t);
    let store = await open(dir);
    const left: number[] = [];
    let next = 1;
    for (const one of steps) {
      if (one.kind === 'write') {
        left.push(next);
        await write(store, [row(next++)], one.sync);
      } else if (one.kind === 'delete') {
        const gone = left.splice(0, one.count);
        await write(store, gone.map(deletion));
      } else {
        await store.close();
        store = await open(dir);
        t.deepEqual(await numbersOf(store), left);
        next = (left.at(-1) ?? 0) + 1;
      }
    }
    await store.close();
    const last = await open(dir);
    t.deepEqual(await numbersOf(last), left);
    await last.close();
  });
  await fc.assert(property, { numRuns: byMode(6, 25) });
});

test('a truncated or corrupt journal file yields the preceding rows and marks the damage', async (t) => {
  const dir = tempStoreDir(t);
  const first = await open(dir);
  await write(first, [row(1)]);
  await write(first, [row(2, 'x'.repeat(1_000))]);
  await first.close();
  const [name = ''] = filesOf(dir);
  const path = join(dir, 'journal', name);
  const bytes = readFileSync(path);
  truncateSync(path, bytes.length - 1);
  const second = await open(dir);
  const rows = await journalOf(second);
  t.deepEqual(
    rows.map(({ value }) => value.toString()),
    ['value 1', ''],
  );
  // Later rows go to a new file, so they are still found after the damaged one.
  await write(second, [row(3)]);
  await second.close();
  bytes[2] = 0xff;
  writeFileSync(path, bytes);
  appendFileSync(path, 'more');
  const third = await open(dir);
  t.deepEqual(
    (await journalOf(third)).map(({ value }) => value.toString()),
    ['', 'value 3'],
  );
  await third.close();
});

test('a write fails if the journal file cannot be created, and the next write retries', async (t) => {
  const dir = tempStoreDir(t);
  const store = await open(dir);
  const blocked = join(dir, 'journal', '000000000001.journal');
  mkdirSync(blocked);
  await t.throwsAsync(write(store, [row(1)]), { name: 'StoreError', message: /EEXIST/ });
  rmdirSync(blocked);
  await write(store, [row(2)], true);
  t.deepEqual(await numbersOf(store), [2]);
  await store.close();
});

test('a failure to remove journal files is logged, and they are removed after the next start', async (t) => {
  const dir = tempStoreDir(t);
  const log = new RecordingLog();
  const syncInner: InnerSync = { files: (done) => done(undefined), flush: () => Promise.reject(new Error('no disk')) };
  const store = await withJournalFiles(await openRocksStore(dir), dir, syncInner, log);
  await write(store, [row(1)]);
  await write(store, [deletion(1)]);
  await store.close();
  t.deepEqual(
    log.lines.map(({ message, fields }) => [message, fields.reason]),
    [['old journal files could not be removed', 'no disk']],
  );
  t.is(filesOf(dir).length, 1);
  const reopened = await open(dir);
  t.deepEqual(await numbersOf(reopened), []);
  await reopened.close();
  t.deepEqual(filesOf(dir), []);
});

test('a kill during journal trimming is not reported as data loss on restart', async (t) => {
  const dir = tempStoreDir(t);
  let filesAreSynced = (): void => undefined;
  const syncInner: InnerSync = {
    files: (done) => {
      filesAreSynced = () => done(undefined);
    },
    flush: () => Promise.resolve(),
  };
  const store = await withJournalFiles(await openRocksStore(dir), dir, syncInner, new RecordingLog());
  await write(store, [row(1)]);
  const trimmed = write(store, [deletion(1)]);
  for (let number = 2; number < 10; number++) await write(store, [row(number)], true);
  snapshotDir(dir, `${dir} killed`);
  const log = new RecordingLog();
  const next = await openDirectoryStore(`${dir} killed`, new NodeTimers(), log);
  t.deepEqual(log.errors(), []);
  await next.close();
  filesAreSynced();
  await trimmed;
  await store.close();
});

test('legacy journal rows in RocksDB come first and can be deleted', async (t) => {
  const dir = tempStoreDir(t);
  const old = await withChecksums(await openRocksStore(dir));
  await write(old, [row(1), row(2)]);
  await old.close();
  const store = await open(dir);
  t.deepEqual(await numbersOf(store), [1, 2]);
  await write(store, [row(3), deletion(1)]);
  t.deepEqual(await numbersOf(store), [2, 3]);
  await write(store, [deletion(2), deletion(3)]);
  t.deepEqual(await numbersOf(store), []);
  await store.close();
  const reopened = await open(dir);
  t.deepEqual(await numbersOf(reopened), []);
  await reopened.close();
});

test('a full journal file is rotated, and removed once its rows are deleted', async (t) => {
  const dir = tempStoreDir(t);
  const store = await open(dir);
  const long = 'x'.repeat(12 * 1024 * 1024);
  for (let number = 1; number <= 7; number++) await write(store, [row(number, long)]);
  t.is(filesOf(dir).length, 3);
  await write(store, [deletion(1), deletion(2), deletion(3)]);
  while (filesOf(dir).length === 3) await new Promise((resolve) => setImmediate(resolve));
  t.deepEqual(await numbersOf(store), [4, 5, 6, 7]);
  t.true(statSync(join(dir, 'journal', filesOf(dir)[0] ?? '')).size > 3 * long.length);
  await store.close();
});
