/** What a store with value files has where, and what it gives. */
import { readdirSync, readFileSync, readlinkSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { Store, StoreWrite } from '../../../../../cluster/ports/store.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { kindRange, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../../../cluster/storage/disk/memory-store.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { ManualTimers } from './manual-world.js';
import { snapshotFolder } from './snapshot-folder.js';
import { keepsTheContract, read, write } from './store-contract.js';
import {
  dataKey,
  deletion,
  folderOf,
  long,
  openOver,
  openValues,
  settle,
  settled,
  short,
  textOf,
  type ValueFolder,
  valueFilesOf,
} from './value-folder.js';

const PADDING = Buffer.alloc(3_000, '.');

test('a store with value files keeps the contract of stores, with short values and with long ones', async (t) => {
  const folder = await openValues(folderOf(t));
  await keepsTheContract(t, folder.store, (promise) => promise);
  await keepsTheContract(t, longOf(folder.store), (promise) => promise);
  await folder.store.close();
  await t.throwsAsync(write(folder.store, [long('k', 'v')]), { message: 'the store is closed' });
});

test('RocksDB has a reference to a long value some time after it was written, and only then', async (t) => {
  const folder = await openValues(folderOf(t));
  const { rocks, store } = folder;
  await write(store, [long('k', 'first')]);
  t.is(await read(rocks, dataKey('k')), undefined);
  t.is(await textOf(store, 'k'), 'first');
  await settle(folder);
  t.is((await read(rocks, dataKey('k')))?.length, 17);
  t.is(await textOf(store, 'k'), 'first');
  await store.close();
});

test('of long values, short ones and deletions of a key the last one wins, also after a start', async (t) => {
  const dir = folderOf(t);
  const steps: readonly (readonly [StoreWrite, string | undefined])[] = [
    [short('k', '1'), '1'],
    [long('k', '2'), '2'],
    [short('k', '3'), '3'],
    [long('k', '4'), '4'],
    [deletion('k'), undefined],
    [long('k', '5'), '5'],
  ];
  for (const isSettled of [false, true]) {
    for (const [row, text] of steps) {
      const folder = await openValues(dir);
      await write(folder.store, [row, long('other', 'x')]);
      if (isSettled) await settle(folder);
      t.is(await textOf(folder.store, 'k'), text);
      await folder.store.close();
      const again = await openValues(dir);
      t.is(await textOf(again.store, 'k'), text);
      await again.store.close();
    }
  }
});

test('a scan shows long values that RocksDB has not yet in their places', async (t) => {
  const folder = await openValues(folderOf(t));
  const { store } = folder;
  await write(store, [long('a', 'a1'), short('b', 'b1'), long('c', 'c1'), long('e', 'e1'), short('f', 'f1')]);
  await settle(folder);
  await write(store, [long('b', 'b2'), deletion('c'), long('d', 'd2'), short('e', 'e2')]);
  await write(store, [short('f', 'f2')]);
  const { from, to } = kindRange(STORAGE_KIND.data);
  for (const count of [1, 2, 10]) {
    const scan = store.scan(from, to);
    const found: string[] = [];
    for (;;) {
      const rows = await scan.next(count);
      found.push(...rows.map(({ value }) => value.toString().replace(/\.+$/, '')));
      if (rows.length < count) break;
    }
    await scan.close();
    t.deepEqual(found, ['a1', 'b2', 'd2', 'e2', 'f2']);
  }
  await store.close();
});

test('a value that is damaged or missing fails its key alone, and is empty in a scan', async (t) => {
  const dir = folderOf(t);
  const first = await openValues(dir);
  await write(first.store, [long('a', 'a')]);
  await write(first.store, [long('b', 'b')]);
  await first.store.close();
  const path = join(dir, 'values', valueFilesOf(dir)[0] ?? '');
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(100) ^ 1, 100);
  writeFileSync(path, bytes);
  const second = await openValues(dir);
  await t.throwsAsync(textOf(second.store, 'a'), { name: 'StoreError', message: /Corruption/ });
  t.is(await textOf(second.store, 'b'), 'b');
  t.deepEqual(await lengthsOf(second), [0, 3_000]);
  await second.store.close();
  truncateSync(path, bytes.length - 1);
  const third = await openValues(dir);
  await t.throwsAsync(textOf(third.store, 'b'), { name: 'StoreError', message: new RegExp(path) });
  await third.store.close();
  renameSync(path, `${path}.away`);
  const fourth = await openValues(dir);
  await t.throwsAsync(textOf(fourth.store, 'b'), { name: 'StoreError', message: /value file .* missing/ });
  t.deepEqual(await lengthsOf(fourth), [0, 0]);
  await fourth.store.close();
});

test('long values of an earlier version stay where they are until they are written again', async (t) => {
  const dir = folderOf(t);
  const old = await withChecksums(await openRocksStore(dir));
  await write(old, [long('a', 'a1'), long('b', 'b1')]);
  await old.close();
  const folder = await openValues(dir);
  t.is(await textOf(folder.store, 'a'), 'a1');
  await write(folder.store, [long('a', 'a2')]);
  await folder.store.close();
  const rocks = await openRocksStore(dir);
  t.is((await read(rocks, dataKey('a')))?.length, 17);
  t.is((await read(rocks, dataKey('b')))?.length, 3_004);
  await rocks.close();
});

test('a batch that a crash has cut off leaves no trace, and those before it are whole', async (t) => {
  const dir = folderOf(t);
  const first = await openValues(dir);
  await write(first.store, [long('a', 'a1'), short('b', 'b1')]);
  await first.store.close();
  const second = await openValues(dir);
  await write(second.store, [long('a', 'a2'), short('b', 'b2')]);
  const path = join(dir, 'values', valueFilesOf(dir).at(-1) ?? '');
  const sound = readFileSync(path);
  await write(second.store, [long('a', 'a3'), short('b', 'b3')]);
  const bytes = readFileSync(path);
  for (const length of [sound.length + 10, sound.length + 100, sound.length + 3_050, bytes.length - 1]) {
    const copy = `${dir} ${length}`;
    snapshotFolder(dir, copy);
    truncateSync(join(copy, 'values', valueFilesOf(copy).at(-1) ?? ''), length);
    const after = await openValues(copy);
    t.deepEqual([await textOf(after.store, 'a'), await textOf(after.store, 'b')], ['a2', 'b2'], `${length}`);
    t.deepEqual(after.log.errors(), []);
    await after.store.close();
  }
  const damaged = `${dir} damaged`;
  snapshotFolder(dir, damaged);
  writeFileSync(
    join(damaged, 'values', valueFilesOf(damaged).at(-1) ?? ''),
    bytes.fill(0, sound.length + 100, sound.length + 200),
  );
  const after = await openValues(damaged);
  t.deepEqual([await textOf(after.store, 'a'), await textOf(after.store, 'b')], ['a2', 'b2']);
  await after.store.close();
  await second.store.close();
});

test('where a row can not be found any more, those before it count, and the log tells', async (t) => {
  const dir = folderOf(t);
  const first = await openValues(dir);
  await write(first.store, [long('a', 'a1')]);
  const path = join(dir, 'values', valueFilesOf(dir)[0] ?? '');
  const { length } = readFileSync(path);
  await write(first.store, [long('b', 'b1')]);
  const copy = `${dir} copy`;
  snapshotFolder(dir, copy);
  await first.store.close();
  const copied = join(copy, 'values', valueFilesOf(copy)[0] ?? '');
  const bytes = readFileSync(copied);
  bytes.writeUInt8(bytes.readUInt8(length) ^ 1, length);
  writeFileSync(copied, bytes);
  const second = await openValues(copy);
  t.is(await textOf(second.store, 'a'), 'a1');
  t.is(await textOf(second.store, 'b'), undefined);
  t.is(second.log.errors().length, 1);
  await second.store.close();
});

test('of many value files only some are open at a time, whoever reads them', async (t) => {
  const dir = folderOf(t);
  const openFiles = (): number =>
    readdirSync('/proc/self/fd').filter((fd) => {
      try {
        return readlinkSync(`/proc/self/fd/${fd}`).startsWith(join(dir, 'values'));
      } catch {
        return false;
      }
    }).length;
  const keys = Array.from({ length: 600 }, (_, i) => `k${i}`);
  const first = await openValues(dir, 1);
  for (const key of keys) await write(first.store, [long(key, key)]);
  t.is(valueFilesOf(dir).length, keys.length);
  t.true(openFiles() <= 260, `${openFiles()}`);
  await first.store.close();
  t.is(openFiles(), 0);
  const second = await openValues(dir, 1);
  for (let round = 0; round < 3; round++) {
    t.deepEqual(await Promise.all(keys.map((key) => textOf(second.store, key))), keys);
    for (const key of keys) t.is(await textOf(second.store, key), key);
    t.true(openFiles() <= 260, `${openFiles()}`);
  }
  await second.store.close();
  t.is(openFiles(), 0);
});

test('a synced batch of long values carries with it all that came before', async (t) => {
  const timers = new ManualTimers();
  const inner = new MemoryStore(timers);
  const { store } = await openOver(inner, timers, folderOf(t));
  await settled(timers, write(store, [short('a', 'a1')]));
  t.is(inner.disk.unsynced.length, 1);
  await settled(timers, write(store, [long('b', 'b1')], true));
  t.is(inner.disk.unsynced.length, 0);
  await settled(timers, store.close());
});

/** The store as it looks to someone whose values are all long, and of kind data. */
function longOf(store: Store): Store {
  const keyOf = (key: Buffer): Buffer => Buffer.concat([dataKey(''), key]);
  const withoutPadding = (value: Buffer): Buffer => value.subarray(0, -PADDING.length);
  return {
    diskSpace: { isLow: false },
    get: (key, done) => store.get(keyOf(key), (error, value) => done(error, value && withoutPadding(value))),
    write: (writes, sync, done) =>
      store.write(
        writes.map(({ key, value }) => ({ key: keyOf(key), value: value && Buffer.concat([value, PADDING]) })),
        sync,
        done,
      ),
    scan: (from, to, isBack) => {
      const scan = store.scan(keyOf(from), keyOf(to), isBack);
      return {
        next: async (count) =>
          (await scan.next(count)).map(({ key, value }) => ({
            key: key.subarray(dataKey('').length),
            value: withoutPadding(value),
          })),
        close: () => scan.close(),
      };
    },
    close: () => store.close(),
  };
}

async function lengthsOf({ store }: ValueFolder): Promise<number[]> {
  const { from, to } = kindRange(STORAGE_KIND.data);
  const scan = store.scan(from, to);
  const rows = await scan.next(10);
  await scan.close();
  return rows.map(({ value }) => value.length);
}
