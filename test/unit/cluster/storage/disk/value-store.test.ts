/** Tests where the value store puts values (value files or RocksDB), and what it returns. */
import { readdirSync, readFileSync, readlinkSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { Store, StoreWrite } from '../../../../../cluster/ports/store.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { kindRange, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { longTest } from '../../../../long-test.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { ManualTimers } from './manual-world.js';
import { snapshotDir } from './snapshot-dir.js';
import { assertStoreContract, read, write } from './store-contract.js';
import {
  checkpoint,
  dataKey,
  deletion,
  long,
  openOver,
  openValues,
  settled,
  short,
  tempStoreDir,
  textOf,
  type ValueFixture,
  valueFilesOf,
} from './value-fixture.js';

const PADDING = Buffer.alloc(3_000, '.');

test('the value store satisfies the store contract for small and large values', async (t) => {
  const fixture = await openValues(tempStoreDir(t));
  await assertStoreContract(t, fixture.store, (promise) => promise);
  await assertStoreContract(t, withLargeValues(fixture.store), (promise) => promise);
  await fixture.store.close();
  await t.throwsAsync(write(fixture.store, [long('k', 'v')]), { message: 'the store is closed' });
});

test('RocksDB gets the reference to a large value only at the checkpoint', async (t) => {
  const fixture = await openValues(tempStoreDir(t));
  const { rocks, store } = fixture;
  await write(store, [long('k', 'first')]);
  t.is(await read(rocks, dataKey('k')), undefined);
  t.is(await textOf(store, 'k'), 'first');
  await checkpoint(fixture);
  t.is((await read(rocks, dataKey('k')))?.length, 17);
  t.is(await textOf(store, 'k'), 'first');
  await store.close();
});

test('the last large value, small value or deletion of a key wins, also after a restart', async (t) => {
  const dir = tempStoreDir(t);
  const steps: readonly (readonly [StoreWrite, string | undefined])[] = [
    [short('k', '1'), '1'],
    [long('k', '2'), '2'],
    [short('k', '3'), '3'],
    [long('k', '4'), '4'],
    [deletion('k'), undefined],
    [long('k', '5'), '5'],
  ];
  for (const isCheckpointed of [false, true]) {
    for (const [row, text] of steps) {
      const fixture = await openValues(dir);
      await write(fixture.store, [row, long('other', 'x')]);
      if (isCheckpointed) await checkpoint(fixture);
      t.is(await textOf(fixture.store, 'k'), text);
      await fixture.store.close();
      const reopened = await openValues(dir);
      t.is(await textOf(reopened.store, 'k'), text);
      await reopened.store.close();
    }
  }
});

test('a scan includes large values that are not checkpointed yet, in key order', async (t) => {
  const fixture = await openValues(tempStoreDir(t));
  const { store } = fixture;
  await write(store, [long('a', 'a1'), short('b', 'b1'), long('c', 'c1'), long('e', 'e1'), short('f', 'f1')]);
  await checkpoint(fixture);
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

test('a corrupt or missing value fails only its own key, and is empty in a scan', async (t) => {
  const dir = tempStoreDir(t);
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

test('legacy large values stay in RocksDB until they are overwritten', async (t) => {
  const dir = tempStoreDir(t);
  const old = await withChecksums(await openRocksStore(dir));
  await write(old, [long('a', 'a1'), long('b', 'b1')]);
  await old.close();
  const fixture = await openValues(dir);
  t.is(await textOf(fixture.store, 'a'), 'a1');
  await write(fixture.store, [long('a', 'a2')]);
  await fixture.store.close();
  const rocks = await openRocksStore(dir);
  t.is((await read(rocks, dataKey('a')))?.length, 17);
  t.is((await read(rocks, dataKey('b')))?.length, 3_004);
  await rocks.close();
});

test('a batch torn by a crash is discarded, and earlier batches are intact', async (t) => {
  const dir = tempStoreDir(t);
  const first = await openValues(dir);
  await write(first.store, [long('a', 'a1'), short('b', 'b1')]);
  await first.store.close();
  const second = await openValues(dir);
  await write(second.store, [long('a', 'a2'), short('b', 'b2')]);
  const path = join(dir, 'values', valueFilesOf(dir).at(-1) ?? '');
  const intact = readFileSync(path);
  await write(second.store, [long('a', 'a3'), short('b', 'b3')]);
  const bytes = readFileSync(path);
  for (const length of [intact.length + 10, intact.length + 100, intact.length + 3_050, bytes.length - 1]) {
    const copy = `${dir} ${length}`;
    snapshotDir(dir, copy);
    truncateSync(join(copy, 'values', valueFilesOf(copy).at(-1) ?? ''), length);
    const after = await openValues(copy);
    t.deepEqual([await textOf(after.store, 'a'), await textOf(after.store, 'b')], ['a2', 'b2'], `${length}`);
    t.deepEqual(after.log.errors(), []);
    await after.store.close();
  }
  const damaged = `${dir} damaged`;
  snapshotDir(dir, damaged);
  writeFileSync(
    join(damaged, 'values', valueFilesOf(damaged).at(-1) ?? ''),
    bytes.fill(0, intact.length + 100, intact.length + 200),
  );
  const after = await openValues(damaged);
  t.deepEqual([await textOf(after.store, 'a'), await textOf(after.store, 'b')], ['a2', 'b2']);
  await after.store.close();
  await second.store.close();
});

test('value file recovery keeps the rows before a corrupt row header and logs an error', async (t) => {
  const dir = tempStoreDir(t);
  const first = await openValues(dir);
  await write(first.store, [long('a', 'a1')]);
  const path = join(dir, 'values', valueFilesOf(dir)[0] ?? '');
  const { length } = readFileSync(path);
  await write(first.store, [long('b', 'b1')]);
  const copy = `${dir} copy`;
  snapshotDir(dir, copy);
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

longTest('the number of open value files is bounded', async (t) => {
  const dir = tempStoreDir(t);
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

test('a synced batch of large values also syncs all earlier writes', async (t) => {
  const timers = new ManualTimers();
  const inner = new MemoryStore(timers);
  const { store } = await openOver(inner, timers, tempStoreDir(t));
  await settled(timers, write(store, [short('a', 'a1')]));
  t.is(inner.disk.unsynced.length, 1);
  await settled(timers, write(store, [long('b', 'b1')], true));
  t.is(inner.disk.unsynced.length, 0);
  await settled(timers, store.close());
});

/** Wraps `store` so that every row is a data row, padded to be a large value. */
function withLargeValues(store: Store): Store {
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
    scan: (from, to, isReverse) => {
      const scan = store.scan(keyOf(from), keyOf(to), isReverse);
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

async function lengthsOf({ store }: ValueFixture): Promise<number[]> {
  const { from, to } = kindRange(STORAGE_KIND.data);
  const scan = store.scan(from, to);
  const rows = await scan.next(10);
  await scan.close();
  return rows.map(({ value }) => value.length);
}
