/** Tests which large values survive a process kill, power loss or a full disk. */
import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { failingSyncs, failingWrites } from './failing-writes.js';
import { SyncedFiles } from './power-loss.js';
import { write } from './store-contract.js';
import {
  checkpoint,
  collectUntil,
  deletion,
  long,
  openValues,
  short,
  tempStoreDir,
  textOf,
  valueFilesOf,
} from './value-fixture.js';

const FILE_BYTES = 10_000;

const synced = await SyncedFiles.watch();

test.serial('losing an unsynced large value preserves the previous synced one', async (t) => {
  const dir = tempStoreDir(t);
  const fixture = await openValues(dir);
  await write(fixture.store, [long('k', 'old')], true);
  await checkpoint(fixture);
  await write(fixture.store, [long('k', 'new')]);
  await write(fixture.store, [short('other', 'x')]);
  synced.markLogsSynced(dir);
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await fixture.store.close();
  const next = await openValues(`${dir} copy`);
  t.is(await textOf(next.store, 'k'), 'old');
  t.is(await textOf(next.store, 'other'), 'x');
  await next.store.close();
});

test.serial('a value file is not removed while power loss could restore references to it', async (t) => {
  const dir = tempStoreDir(t);
  const fixture = await openValues(dir, FILE_BYTES);
  const keys = ['k1', 'k2', 'k3', 'k4', 'k5'];
  for (const key of keys) await write(fixture.store, [long(key, 'old')]);
  await checkpoint(fixture);
  synced.markLogsSynced(dir);
  const [oldest = ''] = valueFilesOf(dir);
  await write(
    fixture.store,
    keys.map((key) => short(key, 'new')),
  );
  await collectUntil(fixture, () => !valueFilesOf(dir).includes(oldest));
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await fixture.store.close();
  const next = await openValues(`${dir} copy`);
  for (const key of keys) t.is(await textOf(next.store, key), 'new');
  await next.store.close();
});

test.serial('a value file created after all others were removed is found on restart', async (t) => {
  const dir = tempStoreDir(t);
  const first = await openValues(dir);
  await write(first.store, [long('k', 'old', 20_000)]);
  await write(first.store, [deletion('k')]);
  await first.store.close();
  const second = await openValues(dir);
  await write(second.store, [short('other', 'x')]);
  await collectUntil(second, () => valueFilesOf(dir).length === 0);
  await second.store.close();
  const third = await openValues(dir);
  await write(third.store, [long('k', 'new')]);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await third.store.close();
  const fourth = await openValues(`${dir} copy`);
  t.is(await textOf(fourth.store, 'k'), 'new');
  await fourth.store.close();
});

test.serial('a large value whose sync failed does not replace a later write', async (t) => {
  const dir = tempStoreDir(t);
  const fixture = await openValues(dir);
  const { store } = fixture;
  await write(store, [long('k', 'first')]);
  await checkpoint(fixture);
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

test.serial('after a failed sync, values are rewritten before they count as durable', async (t) => {
  const dir = tempStoreDir(t);
  const fixture = await openValues(dir);
  const restore = failingSyncs();
  try {
    await t.throwsAsync(write(fixture.store, [long('k', 'new')], true), { message: /EIO/ });
  } finally {
    restore();
  }
  const path = join(dir, 'values', valueFilesOf(dir)[0] ?? '');
  utimesSync(path, 0, 0);
  await checkpoint(fixture);
  t.true(statSync(path).mtimeMs > 0);
  t.is(await textOf(fixture.store, 'k'), 'new');
  await fixture.store.close();
});

test.serial('a full disk rejects large values and preserves earlier ones', async (t) => {
  const dir = tempStoreDir(t);
  const fixture = await openValues(dir);
  const { store } = fixture;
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
