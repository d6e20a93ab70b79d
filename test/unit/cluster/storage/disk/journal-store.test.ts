/** What a store with journal files has in them, and what it gives after a start. */
import { appendFileSync, mkdirSync, readFileSync, rmdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import fc from 'fast-check';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { journalRowNumber, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { type InnerSync, withJournalFiles } from '../../../../../cluster/storage/disk/node-journal-store.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { byMode } from '../../../../run-mode.js';
import { deletion, filesOf, folderOf, journalOf, numbersOf, open, row } from './journaled-folder.js';
import { KeptLog } from './manual-world.js';
import { snapshotFolder } from './snapshot-folder.js';
import { keepsTheContract, read, write } from './store-contract.js';

test('a store with journal files keeps the contract of stores', async (t) => {
  const store = await open(folderOf(t));
  await keepsTheContract(t, store, (promise) => promise);
  await store.close();
  await t.throwsAsync(write(store, [row(1)]), { message: 'the store is closed' });
});

test('journal rows come back in their order after a start, without those that were deleted', async (t) => {
  const dir = folderOf(t);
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
  t.deepEqual(filesOf(dir), [], 'files that nobody needs are gone');
  // Numbers begin anew with an empty journal: what was deleted before is another row.
  const third = await open(dir);
  t.deepEqual(await numbersOf(third), []);
  await write(third, [row(1)]);
  await third.close();
  const fourth = await open(dir);
  t.deepEqual(await numbersOf(fourth), [1]);
  await fourth.close();
});

test('whatever is written, deleted and started anew, the journal has the rows that are left', async (t) => {
  const step = fc.oneof(
    { weight: 5, arbitrary: fc.record({ kind: fc.constant('write' as const), sync: fc.boolean() }) },
    {
      weight: 3,
      arbitrary: fc.record({ kind: fc.constant('delete' as const), count: fc.integer({ min: 1, max: 4 }) }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const) }) },
  );
  const property = fc.asyncProperty(fc.array(step, { maxLength: 40 }), async (steps) => {
    const dir = folderOf(t);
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

test('a file that ends within a row, or is damaged, gives the rows before that and tells of it', async (t) => {
  const dir = folderOf(t);
  const first = await open(dir);
  await write(first, [row(1)]);
  await write(first, [row(2, 'x'.repeat(1_000))]);
  await first.close();
  const [name = ''] = filesOf(dir);
  const path = join(dir, 'journal', name);
  const whole = readFileSync(path);
  truncateSync(path, whole.length - 1);
  const second = await open(dir);
  const rows = await journalOf(second);
  t.deepEqual(
    rows.map(({ value }) => value.toString()),
    ['value 1', ''],
  );
  // What comes later is in a file of its own, and is found behind it.
  await write(second, [row(3)]);
  await second.close();
  whole[2] = 0xff;
  writeFileSync(path, whole);
  appendFileSync(path, 'more');
  const third = await open(dir);
  t.deepEqual(
    (await journalOf(third)).map(({ value }) => value.toString()),
    ['', 'value 3'],
  );
  await third.close();
});

test('a journal file that can not be made is an error, and the next write tries again', async (t) => {
  const dir = folderOf(t);
  const store = await open(dir);
  const blocked = join(dir, 'journal', '000000000001.journal');
  mkdirSync(blocked);
  await t.throwsAsync(write(store, [row(1)]), { name: 'StoreError', message: /EEXIST/ });
  rmdirSync(blocked);
  await write(store, [row(2)], true);
  t.deepEqual(await numbersOf(store), [2]);
  await store.close();
});

test('journal files that can not be removed are told of, and go the next time', async (t) => {
  const dir = folderOf(t);
  const log = new KeptLog();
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
  const again = await open(dir);
  t.deepEqual(await numbersOf(again), []);
  await again.close();
  t.deepEqual(filesOf(dir), []);
});

test('a start after a kill in the middle of forgetting rows does not take that for a loss', async (t) => {
  const dir = folderOf(t);
  let filesAreSynced = (): void => undefined;
  const syncInner: InnerSync = {
    files: (done) => {
      filesAreSynced = () => done(undefined);
    },
    flush: () => Promise.resolve(),
  };
  const store = await withJournalFiles(await openRocksStore(dir), dir, syncInner, new KeptLog());
  await write(store, [row(1)]);
  const forgotten = write(store, [deletion(1)]);
  for (let number = 2; number < 10; number++) await write(store, [row(number)], true);
  snapshotFolder(dir, `${dir} killed`);
  const log = new KeptLog();
  const next = await openDirectoryStore(`${dir} killed`, new NodeTimers(), log);
  t.deepEqual(log.errors(), []);
  await next.close();
  filesAreSynced();
  await forgotten;
  await store.close();
});

test('rows that an earlier version has left in RocksDB come first, and can be deleted', async (t) => {
  const dir = folderOf(t);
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
  const again = await open(dir);
  t.deepEqual(await numbersOf(again), []);
  await again.close();
});

test('a full file is followed by another, and goes once its rows are deleted', async (t) => {
  const dir = folderOf(t);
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
