/** What is left of long values when the process dies, the power goes or the disk is full. */
import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { failingSyncs, failingWrites } from './failing-writes.js';
import { SyncedFiles } from './power-loss.js';
import { write } from './store-contract.js';
import {
  deletion,
  folderOf,
  long,
  openValues,
  passUntil,
  settle,
  short,
  textOf,
  valueFilesOf,
} from './value-folder.js';

const FILE_BYTES = 10_000;

const synced = await SyncedFiles.watch();

test.serial('an unsynced long value does not take the synced one before it along', async (t) => {
  const dir = folderOf(t);
  const folder = await openValues(dir);
  await write(folder.store, [long('k', 'old')], true);
  await settle(folder);
  await write(folder.store, [long('k', 'new')]);
  await write(folder.store, [short('other', 'x')]);
  synced.logsAreSynced(dir);
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await folder.store.close();
  const next = await openValues(`${dir} copy`);
  t.is(await textOf(next.store, 'k'), 'old');
  t.is(await textOf(next.store, 'other'), 'x');
  await next.store.close();
});

test.serial('a file is not removed while a loss of power can bring references to it back', async (t) => {
  const dir = folderOf(t);
  const folder = await openValues(dir, FILE_BYTES);
  const keys = ['k1', 'k2', 'k3', 'k4', 'k5'];
  for (const key of keys) await write(folder.store, [long(key, 'old')]);
  await settle(folder);
  synced.logsAreSynced(dir);
  const [oldest = ''] = valueFilesOf(dir);
  await write(
    folder.store,
    keys.map((key) => short(key, 'new')),
  );
  await passUntil(folder, () => !valueFilesOf(dir).includes(oldest));
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await folder.store.close();
  const next = await openValues(`${dir} copy`);
  for (const key of keys) t.is(await textOf(next.store, key), 'new');
  await next.store.close();
});

test.serial('a file that is new after all others were removed is found by the next start', async (t) => {
  const dir = folderOf(t);
  const first = await openValues(dir);
  await write(first.store, [long('k', 'old', 20_000)]);
  await write(first.store, [deletion('k')]);
  await first.store.close();
  const second = await openValues(dir);
  await write(second.store, [short('other', 'x')]);
  await passUntil(second, () => valueFilesOf(dir).length === 0);
  await second.store.close();
  const third = await openValues(dir);
  await write(third.store, [long('k', 'new')]);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await third.store.close();
  const fourth = await openValues(`${dir} copy`);
  t.is(await textOf(fourth.store, 'k'), 'new');
  await fourth.store.close();
});

test.serial('a long value that could not be synced does not take the place of a later one', async (t) => {
  const dir = folderOf(t);
  const folder = await openValues(dir);
  const { store } = folder;
  await write(store, [long('k', 'first')]);
  await settle(folder);
  const restore = failingSyncs();
  try {
    await t.throwsAsync(write(store, [long('k', 'refused')], true), { name: 'StoreError', message: /EIO/ });
  } finally {
    restore();
  }
  await write(store, [short('k', 'last')]);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await store.close();
  const next = await openValues(`${dir} copy`);
  t.is(await textOf(next.store, 'k'), 'last');
  await next.store.close();
});

test.serial('what could not be synced is written again before it is taken for safe', async (t) => {
  const dir = folderOf(t);
  const folder = await openValues(dir);
  const restore = failingSyncs();
  try {
    await t.throwsAsync(write(folder.store, [long('k', 'new')], true), { message: /EIO/ });
  } finally {
    restore();
  }
  const path = join(dir, 'values', valueFilesOf(dir)[0] ?? '');
  utimesSync(path, 0, 0);
  await settle(folder);
  t.true(statSync(path).mtimeMs > 0);
  t.is(await textOf(folder.store, 'k'), 'new');
  await folder.store.close();
});

test.serial('with a full disk long values are refused, and those before them stay', async (t) => {
  const dir = folderOf(t);
  const folder = await openValues(dir);
  const { store } = folder;
  await write(store, [long('k', 'old')]);
  const restore = failingWrites();
  try {
    for (let i = 0; i < 10; i++) {
      await t.throwsAsync(write(store, [long('k', 'new'), short('other', 'x')]), {
        name: 'StoreError',
        message: /ENOSPC/,
      });
      t.deepEqual([await textOf(store, 'k'), await textOf(store, 'other')], ['old', undefined]);
    }
  } finally {
    restore();
  }
  t.is(valueFilesOf(dir).length, 2);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await write(store, [long('k', 'newer')]);
  t.is(await textOf(store, 'k'), 'newer');
  await store.close();
  const next = await openValues(`${dir} copy`);
  t.deepEqual([await textOf(next.store, 'k'), await textOf(next.store, 'other')], ['old', undefined]);
  await next.store.close();
});
