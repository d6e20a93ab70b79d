/** Tests what a store with journal files retains after power loss, a full disk or file damage. */
import fs, { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import type { Store } from '../../../../../cluster/ports/store.js';
import { journalRowNumber, STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { byMode } from '../../../../run-mode.js';
import { draws } from '../../../draws.js';
import { failingWrites } from './failing-writes.js';
import { deletion, filesOf, intactRowsOf, numbersOf, open, row, tempStoreDir } from './journal-fixture.js';
import { SyncedFiles } from './power-loss.js';
import { read, write } from './store-contract.js';

const synced = await SyncedFiles.watch();

const lastFileOf = (dir: string): string => join(dir, 'journal', filesOf(dir).at(-1) ?? '');

test.serial('a synced journal row is not trimmed until the row that replaces it is synced', async (t) => {
  const dir = tempStoreDir(t);
  const store = await open(dir);
  await write(store, [row(1)], true);
  await write(store, [row(2)]);
  await write(store, [deletion(1)]);
  // RocksDB may have synced its log at any time.
  synced.markLogsSynced(dir);
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await store.close();
  const next = await open(`${dir} copy`);
  t.true((await numbersOf(next)).length > 0);
  await next.close();
});

test.serial('a synced journal row is not trimmed until the large value that replaces it is synced', async (t) => {
  const dir = tempStoreDir(t);
  const store = await open(dir);
  await write(store, [row(1)], true);
  await write(store, [{ key: dataRowKey(1), value: Buffer.alloc(LARGE_BYTES) }]);
  await write(store, [deletion(1)]);
  synced.markLogsSynced(dir);
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await store.close();
  const next = await open(`${dir} copy`);
  t.deepEqual(await numbersOf(next), []);
  t.is((await read(next, dataRowKey(1)))?.length, LARGE_BYTES);
  await next.close();
});

test.serial('syncing a journal row also syncs a large value written before the process was killed', async (t) => {
  const dir = tempStoreDir(t);
  const killed = await open(dir);
  await write(killed, [{ key: dataRowKey(1), value: Buffer.alloc(LARGE_BYTES) }]);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await killed.close();
  const store = await open(`${dir} copy`);
  await write(store, [row(1)], true);
  synced.copy(`${dir} copy`, `${dir} second copy`, 'power', () => 0);
  await store.close();
  const next = await open(`${dir} second copy`);
  t.is((await read(next, dataRowKey(1)))?.length, LARGE_BYTES);
  await next.close();
});

test.serial('journal rows are not trimmed if their replacement cannot be written', async (t) => {
  const dir = tempStoreDir(t);
  const first = await open(dir);
  await write(first, [row(1)]);
  await first.close();
  const store = await open(dir);
  t.deepEqual(await numbersOf(store), [1]);
  mkdirSync(join(dir, 'journal', '000000000002.journal'));
  await t.throwsAsync(write(store, [row(2), deletion(1)]), { message: /EEXIST/ });
  t.deepEqual(await numbersOf(store), [1]);
  await store.close();
});

test.serial('failed writes on a full disk do not each create a journal file', async (t) => {
  const dir = tempStoreDir(t);
  const store = await open(dir);
  await write(store, [row(1)]);
  const restore = failingWrites();
  try {
    for (let number = 2; number < 20; number++) await t.throwsAsync(write(store, [row(number)]), { message: /ENOSPC/ });
  } finally {
    restore();
  }
  await write(store, [row(20)]);
  t.is(filesOf(dir).length, 2);
  t.deepEqual(await numbersOf(store), [1, 20]);
  await store.close();
});

test.serial('journal rows are trimmed even if the last of them was never written', async (t) => {
  const dir = tempStoreDir(t);
  const first = await open(dir);
  await write(first, [row(1)]);
  const restore = failingWrites();
  try {
    await t.throwsAsync(write(first, [row(2)]), { message: /ENOSPC/ });
  } finally {
    restore();
  }
  await write(first, [deletion(1), deletion(2)]);
  await first.close();
  const second = await open(dir);
  t.deepEqual(await numbersOf(second), []);
  await second.close();
});

test.serial('journal rows are trimmed even if corruption has hidden the highest row number', async (t) => {
  const dir = tempStoreDir(t);
  const first = await open(dir);
  for (const number of [1, 2, 3]) await write(first, [row(number)]);
  await first.close();
  const path = lastFileOf(dir);
  const bytes = fs.readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
  fs.writeFileSync(path, bytes);
  const second = await open(dir);
  t.deepEqual(await numbersOf(second), [1, 2]);
  await write(second, [deletion(1), deletion(2)]);
  // The replica sees an empty journal, so row numbers restart at 1.
  await write(second, [row(1)]);
  await write(second, [row(2)]);
  await write(second, [row(3)]);
  await write(second, [deletion(1)]);
  await write(second, [deletion(2), deletion(3)]);
  await second.close();
  const third = await open(dir);
  t.deepEqual(await numbersOf(third), []);
  await third.close();
});

/**
 * Models the replica: a write becomes a journal row, but a large value whose key is not in the journal goes directly to
 * its data row. After power loss each key must have its last synced version or a later one.
 */
test.serial('power loss never rolls a journaled key back past its last synced version', async (t) => {
  const KEYS = 4;
  const step = fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({ kind: fc.constant('write' as const), key: fc.nat(KEYS - 1), sync: fc.boolean() }),
    },
    {
      weight: 3,
      arbitrary: fc.record({ kind: fc.constant('settle' as const), count: fc.integer({ min: 1, max: 6 }) }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('crash' as const), isPowerLost: fc.boolean() }) },
  );
  const randomStreams = draws(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }));
  const property = fc.property(
    fc.array(step, { minLength: 5, maxLength: 40 }),
    randomStreams,
    async (steps, random) => {
      let dir = tempStoreDir(t);
      let model = await KeyedStore.open(dir, KEYS);
      model.synced.push(...model.latest);
      for (const one of [...steps, { kind: 'crash' as const, isPowerLost: true }]) {
        if (one.kind === 'write') await model.write(one.key, one.sync);
        else if (one.kind === 'settle') await model.checkpoint(one.count);
        else {
          const before = model;
          const copy = `${dir}'`;
          // The RocksDB log may or may not have reached the disk.
          if (random() < 0.5) synced.markLogsSynced(dir);
          synced.copy(dir, copy, one.isPowerLost ? 'power' : 'process', random);
          await model.store.close();
          dir = copy;
          model = await KeyedStore.open(dir, KEYS);
          model.synced.push(...(one.isPowerLost ? model.latest : before.synced));
          for (let key = 0; key < KEYS; key++) {
            const min = (one.isPowerLost ? before.synced : before.latest)[key] ?? 0;
            const found = model.latest[key] ?? 0;
            t.true(found >= min && found <= (before.latest[key] ?? 0), `key ${key}: ${found}, at least ${min}`);
          }
        }
      }
      await model.store.close();
    },
  );
  await fc.assert(property, { numRuns: byMode(5, 20) });
});

/** A minimal model of how the replica uses a store. Values are increasing version numbers. */
class KeyedStore {
  readonly latest: number[] = [];
  readonly synced: number[] = [];
  /** Journal rows that have not been trimmed yet. */
  readonly #rows: { readonly number: number; readonly key: number }[] = [];
  #nextRow = 1;

  private constructor(
    readonly store: Store,
    readonly dir: string,
  ) {}

  static async open(dir: string, keys: number): Promise<KeyedStore> {
    const model = new KeyedStore(await open(dir), dir);
    for (let key = 0; key < keys; key++) model.latest.push(Number((await read(model.store, dataRowKey(key))) ?? 0));
    for (const { key: name, value } of await intactRowsOf(model.store)) {
      const [key = 0, version = 0] = value.toString().split(' ').map(Number);
      model.latest[key] = version;
      model.#rows.push({ number: journalRowNumber(name), key });
    }
    model.#nextRow = (model.#rows.at(-1)?.number ?? 0) + 1;
    return model;
  }

  async write(key: number, sync: boolean): Promise<void> {
    const version = (this.latest[key] ?? 0) + 1;
    this.latest[key] = version;
    // Every third version is a large value, provided that the key has no journal rows.
    if (version % 3 === 0 && this.#rows.every((one) => one.key !== key)) {
      await write(this.store, [{ key: dataRowKey(key), value: Buffer.from(`${version}`.padEnd(LARGE_BYTES)) }], sync);
    } else {
      const number = this.#nextRow++;
      this.#rows.push({ number, key });
      await write(this.store, [row(number, `${key} ${version}`)], sync);
    }
    if (!sync) return;
    for (const [at, latest] of this.latest.entries()) this.synced[at] = latest;
    synced.markLogsSynced(this.dir);
  }

  /** Checkpoints the oldest `count` journal rows: writes data rows for keys with no later journal row, then trims. */
  async checkpoint(count: number): Promise<void> {
    const rows = this.#rows.slice(0, count);
    if (rows.length === 0) return;
    const later = new Set(this.#rows.slice(count).map(({ key }) => key));
    const checkpointed = [...new Set(rows.map(({ key }) => key))].filter((key) => !later.has(key));
    const dataRows = checkpointed.map((key) => ({ key: dataRowKey(key), value: Buffer.from(`${this.latest[key]}`) }));
    if (dataRows.length > 0) await write(this.store, dataRows);
    await write(
      this.store,
      rows.map(({ number }) => deletion(number)),
    );
    this.#rows.splice(0, count);
  }
}

/** Large enough to be stored in a value file. */
const LARGE_BYTES = 3_000;
const dataRowKey = (key: number): Buffer => storageKey(STORAGE_KIND.data, 0, 0, `${key}`);
