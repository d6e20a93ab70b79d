/** Helpers for stores with value files, using temporary directories and fake timers. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Store, StoreWrite } from '../../../../../cluster/ports/store.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { ValueStore } from '../../../../../cluster/storage/disk/node-value-store.js';
import { openRocksStore, RocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { ManualTimers, RecordingLog } from './manual-world.js';
import { read } from './store-contract.js';

const LARGE_BYTES = 3_000;
const WATERMARK_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'value files');
/** Delay before newly written rows are checkpointed to RocksDB. */
export const CHECKPOINT_MS = 1_000;
/** Interval at which the garbage collector checks a file when there are no writes. */
export const ROUND_MS = 10_000;

/** Real-time limit for `collectUntil`. */
const COLLECT_TIMEOUT_MS = 4_000;

export function tempStoreDir(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-values-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'store');
}

export interface ValueFixture {
  readonly dir: string;
  readonly store: Store;
  /** The inner store that the value store wraps. */
  readonly rocks: Store;
  readonly timers: ManualTimers;
  readonly log: RecordingLog;
}

export async function openValues(dir: string, fileBytes?: number): Promise<ValueFixture> {
  const rocks = await openRocksStore(dir);
  return openOver(rocks, new ManualTimers(), dir, fileBytes);
}

/** Opens a value store over any inner store, which may run on the fake `timers`. */
export async function openOver(
  rocks: Store,
  timers: ManualTimers,
  dir: string,
  fileBytes?: number,
): Promise<ValueFixture> {
  const log = new RecordingLog();
  mkdirSync(dir, { recursive: true });
  const world = { timers, log, flushInner: async () => (rocks instanceof RocksStore ? rocks.flush() : undefined) };
  const values = await settled(timers, ValueStore.open(rocks, dir, world, fileBytes));
  const store = await settled(timers, withChecksums(values));
  return { dir, store, rocks, timers, log };
}

export const dataKey = (key: string): Buffer => storageKey(STORAGE_KIND.data, 0, 0, key);
export const short = (key: string, text: string): StoreWrite => ({ key: dataKey(key), value: Buffer.from(text) });
/** A row large enough for its value to go to a value file. */
export const long = (key: string, text: string, bytes = LARGE_BYTES): StoreWrite => short(key, text.padEnd(bytes, '.'));
export const deletion = (key: string): StoreWrite => ({ key: dataKey(key), value: undefined });

/** Reads a key's value and strips the padding. */
export async function textOf(store: Store, key: string): Promise<string | undefined> {
  return (await read(store, dataKey(key)))?.toString().replace(/\.+$/, '');
}

/** Triggers a checkpoint and waits until RocksDB has it. Hangs if there are no new rows. */
export async function checkpoint({ rocks, timers }: ValueFixture): Promise<void> {
  const before = await read(rocks, WATERMARK_KEY);
  await timers.advance(CHECKPOINT_MS);
  while ((await read(rocks, WATERMARK_KEY))?.toString('hex') === before?.toString('hex')) await nextTick();
  // The value store gets the completion callback one tick later.
  await nextTick();
}

/** Advances fake time until the promise settles, while letting real file I/O complete. */
export async function settled<T>(timers: ManualTimers, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const onSettled = (): void => {
    isSettled = true;
  };
  promise.then(onSettled, onSettled);
  while (!isSettled) await timers.advance(1);
  return promise;
}

const nextTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Runs garbage collection rounds until `isDone` returns true. */
export async function collectUntil({ dir, timers, log }: ValueFixture, isDone: () => boolean): Promise<void> {
  const endMs = Date.now() + COLLECT_TIMEOUT_MS;
  while (!isDone()) {
    if (Date.now() > endMs)
      throw new Error(`value files ${valueFilesOf(dir)} were not collected: ${JSON.stringify(log.lines)}`);
    await timers.advance(ROUND_MS);
  }
}

/** Returns the value file names, oldest first. */
export function valueFilesOf(dir: string): string[] {
  return readdirSync(join(dir, 'values')).sort();
}
