/** Stores with value files, in folders that go with their test, whose time passes when the test says so. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Store, StoreWrite } from '../../../../../cluster/ports/store.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { ValueStore } from '../../../../../cluster/storage/disk/node-value-store.js';
import { openRocksStore, RocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { KeptLog, ManualTimers } from './manual-world.js';
import { read } from './store-contract.js';

const LONG_BYTES = 3_000;
const MARK_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'value files');
/** So long after they were written fresh rows are settled. */
export const SETTLE_MS = 1_000;
/** Each time a file is looked at where nothing is written. */
export const ROUND_MS = 10_000;

/** So long until a test says what it waits for. */
const PASS_MS_MAX = 4_000;

export function folderOf(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-values-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'store');
}

export interface ValueFolder {
  readonly dir: string;
  readonly store: Store;
  /** What is behind the value files. */
  readonly rocks: Store;
  readonly timers: ManualTimers;
  readonly log: KeptLog;
}

export async function openValues(dir: string, fileBytes?: number): Promise<ValueFolder> {
  const rocks = await openRocksStore(dir);
  return openOver(rocks, new ManualTimers(), dir, fileBytes);
}

/** With another store in the place of RocksDB, which lives in the time of `timers`. */
export async function openOver(
  rocks: Store,
  timers: ManualTimers,
  dir: string,
  fileBytes?: number,
): Promise<ValueFolder> {
  const log = new KeptLog();
  mkdirSync(dir, { recursive: true });
  const world = { timers, log, flushInner: async () => (rocks instanceof RocksStore ? rocks.flush() : undefined) };
  const values = await settled(timers, ValueStore.open(rocks, dir, world, fileBytes));
  const store = await settled(timers, withChecksums(values));
  return { dir, store, rocks, timers, log };
}

export const dataKey = (key: string): Buffer => storageKey(STORAGE_KIND.data, 0, 0, key);
export const short = (key: string, text: string): StoreWrite => ({ key: dataKey(key), value: Buffer.from(text) });
/** A row whose value goes to a file. */
export const long = (key: string, text: string, bytes = LONG_BYTES): StoreWrite => short(key, text.padEnd(bytes, '.'));
export const deletion = (key: string): StoreWrite => ({ key: dataKey(key), value: undefined });

/** The text of what a key has, short or long. */
export async function textOf(store: Store, key: string): Promise<string | undefined> {
  return (await read(store, dataKey(key)))?.toString().replace(/\.+$/, '');
}

/** Lets the time come in which fresh rows are settled, of which there have to be some, and waits until RocksDB has them. */
export async function settle({ rocks, timers }: ValueFolder): Promise<void> {
  const before = await read(rocks, MARK_KEY);
  await timers.advance(SETTLE_MS);
  while ((await read(rocks, MARK_KEY))?.toString('hex') === before?.toString('hex')) await turn();
  // The store hears of it a turn later.
  await turn();
}

/** Lets time pass until the promise is settled, which may need the file system too. */
export async function settled<T>(timers: ManualTimers, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const note = (): void => {
    isSettled = true;
  };
  promise.then(note, note);
  while (!isSettled) await timers.advance(1);
  return promise;
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Lets time pass, in which files are looked through, until this is so. */
export async function passUntil({ dir, timers, log }: ValueFolder, isDone: () => boolean): Promise<void> {
  const endMs = Date.now() + PASS_MS_MAX;
  while (!isDone()) {
    if (Date.now() > endMs) throw new Error(`${valueFilesOf(dir)} stay: ${JSON.stringify(log.lines)}`);
    await timers.advance(ROUND_MS);
  }
}

/** The names of the value files, in their order. */
export function valueFilesOf(dir: string): string[] {
  return readdirSync(join(dir, 'values')).sort();
}
