/** What is left of a store with journal files when the power goes, the disk is full, or files go while they are used. */
import fs, { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import fc from 'fast-check';
import type { Store } from '../../../../../cluster/ports/store.js';
import { journalRowNumber, STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { byMode } from '../../../../run-mode.js';
import { failingWrites } from './failing-writes.js';
import { deletion, filesOf, folderOf, numbersOf, open, row, soundRowsOf } from './journaled-folder.js';
import { SyncedFiles } from './power-loss.js';
import { read, write } from './store-contract.js';

const synced = await SyncedFiles.watch();

const lastFileOf = (dir: string): string => join(dir, 'journal', filesOf(dir).at(-1) ?? '');

test.serial('a row that was synced is not forgotten before the one that took its place is synced too', async (t) => {
  const dir = folderOf(t);
  const store = await open(dir);
  await write(store, [row(1)], true);
  await write(store, [row(2)]);
  await write(store, [deletion(1)]);
  // RocksDB may have synced its log at any time.
  synced.logsAreSynced(dir);
  synced.copy(dir, `${dir} copy`, 'power', () => 0);
  await store.close();
  const next = await open(`${dir} copy`);
  t.true((await numbersOf(next)).length > 0);
  await next.close();
});

test.serial(
  'a row that was synced is not forgotten before the long value that took its place is synced too',
  async (t) => {
    const dir = folderOf(t);
    const store = await open(dir);
    await write(store, [row(1)], true);
    await write(store, [{ key: ownKey(1), value: Buffer.alloc(LONG_BYTES) }]);
    await write(store, [deletion(1)]);
    synced.logsAreSynced(dir);
    synced.copy(dir, `${dir} copy`, 'power', () => 0);
    await store.close();
    const next = await open(`${dir} copy`);
    t.deepEqual(await numbersOf(next), []);
    t.is((await read(next, ownKey(1)))?.length, LONG_BYTES);
    await next.close();
  },
);

test.serial('a synced row carries with it the long value that was written before the process was killed', async (t) => {
  const dir = folderOf(t);
  const killed = await open(dir);
  await write(killed, [{ key: ownKey(1), value: Buffer.alloc(LONG_BYTES) }]);
  synced.copy(dir, `${dir} copy`, 'process', () => 0);
  await killed.close();
  const store = await open(`${dir} copy`);
  await write(store, [row(1)], true);
  synced.copy(`${dir} copy`, `${dir} second copy`, 'power', () => 0);
  await store.close();
  const next = await open(`${dir} second copy`);
  t.is((await read(next, ownKey(1)))?.length, LONG_BYTES);
  await next.close();
});

test.serial('rows are not forgotten when the row that takes their place can not be written', async (t) => {
  const dir = folderOf(t);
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

test.serial('a full disk does not get a new journal file for each write that fails', async (t) => {
  const dir = folderOf(t);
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

test.serial('rows are forgotten also where the last of them was never written', async (t) => {
  const dir = folderOf(t);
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

test.serial('rows are forgotten also where damage has hidden the last number from who numbers them', async (t) => {
  const dir = folderOf(t);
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
  // The replica knows of no row any more.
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
 * Keys as the replica has them: each write of one is a journal row; a key that no row is about any more gets its own row at once. After a
 * loss of power each key has what was last synced of it, or something later.
 */
test.serial(
  'whatever of the unsynced bytes a loss of power takes, what was synced is there and nothing older',
  async (t) => {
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
    const chances = fc.infiniteStream(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }));
    const property = fc.asyncProperty(
      fc.array(step, { minLength: 5, maxLength: 40 }),
      chances,
      async (steps, chance) => {
        let dir = folderOf(t);
        let model = await KeyedStore.open(dir, KEYS);
        model.synced.push(...model.latest);
        for (const one of [...steps, { kind: 'crash' as const, isPowerLost: true }]) {
          if (one.kind === 'write') await model.write(one.key, one.sync);
          else if (one.kind === 'settle') await model.settle(one.count);
          else {
            const before = model;
            const copy = `${dir}'`;
            // What RocksDB has in its log may be on the disk, or not.
            if (chance.next().value < 0.5) synced.logsAreSynced(dir);
            synced.copy(dir, copy, one.isPowerLost ? 'power' : 'process', () => chance.next().value);
            await model.store.close();
            dir = copy;
            model = await KeyedStore.open(dir, KEYS);
            model.synced.push(...(one.isPowerLost ? model.latest : before.synced));
            for (let key = 0; key < KEYS; key++) {
              const least = (one.isPowerLost ? before.synced : before.latest)[key] ?? 0;
              const found = model.latest[key] ?? 0;
              t.true(found >= least && found <= (before.latest[key] ?? 0), `key ${key}: ${found}, at least ${least}`);
            }
          }
        }
        await model.store.close();
      },
    );
    await fc.assert(property, { numRuns: byMode(5, 20) });
  },
);

/** What the replica does with a store, in short: values are numbers that rise. */
class KeyedStore {
  readonly latest: number[] = [];
  readonly synced: number[] = [];
  /** Rows of the journal that are left: their number and their key. */
  readonly #rows: { readonly number: number; readonly key: number }[] = [];
  #nextRow = 1;

  private constructor(
    readonly store: Store,
    readonly dir: string,
  ) {}

  static async open(dir: string, keys: number): Promise<KeyedStore> {
    const model = new KeyedStore(await open(dir), dir);
    for (let key = 0; key < keys; key++) model.latest.push(Number((await read(model.store, ownKey(key))) ?? 0));
    for (const { key: name, value } of await soundRowsOf(model.store)) {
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
    // Every third version of a key that is settled is a long one.
    if (version % 3 === 0 && this.#rows.every((one) => one.key !== key)) {
      await write(this.store, [{ key: ownKey(key), value: Buffer.from(`${version}`.padEnd(LONG_BYTES)) }], sync);
    } else {
      const number = this.#nextRow++;
      this.#rows.push({ number, key });
      await write(this.store, [row(number, `${key} ${version}`)], sync);
    }
    if (!sync) return;
    for (const [at, latest] of this.latest.entries()) this.synced[at] = latest;
    synced.logsAreSynced(this.dir);
  }

  /** Gives keys whose last rows are among the oldest their own, and deletes these. */
  async settle(count: number): Promise<void> {
    const rows = this.#rows.slice(0, count);
    if (rows.length === 0) return;
    const later = new Set(this.#rows.slice(count).map(({ key }) => key));
    const settled = [...new Set(rows.map(({ key }) => key))].filter((key) => !later.has(key));
    const own = settled.map((key) => ({ key: ownKey(key), value: Buffer.from(`${this.latest[key]}`) }));
    if (own.length > 0) await write(this.store, own);
    await write(
      this.store,
      rows.map(({ number }) => deletion(number)),
    );
    this.#rows.splice(0, count);
  }
}

/** So long that it goes to a value file. */
const LONG_BYTES = 3_000;
const ownKey = (key: number): Buffer => storageKey(STORAGE_KIND.data, 0, 0, `${key}`);
