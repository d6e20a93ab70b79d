/**
 * HOT PATH (`get`, `write`). A store wrapper that keeps large values in separate files (`node-value-files.ts`), and
 * references to them in `inner`. This avoids RocksDB's write amplification: the log, a first table and each compaction,
 * checksummed every time.
 *
 * A batch goes entirely to the files if it has a large value, or a key with a row there that is not checkpointed yet
 * (`value-log.ts`). `value-collector.ts` reclaims the space of obsolete values.
 */
import { join } from 'node:path';
import type { Log } from '../../ports/log.js';
import {
  type DiskSpace,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { BatchCompletion, InnerPart } from './batch-parts.js';
import { STORAGE_KIND } from './layout.js';
import { withOverlay } from './merged-scans.js';
import { ValueFiles } from './node-value-files.js';
import { ReaderTracker } from './reader-tracker.js';
import { ValueCollector } from './value-collector.js';
import { readReference, type ValueLocation } from './value-location.js';
import { isLargeValue, readCheckpoint, ValueLog } from './value-log.js';

const SUBDIR = 'values';
/** How many values a scan reads at the same time. */
const SCAN_READS = 4;
const UNREADABLE = Buffer.alloc(0);

type Done = (error: StoreError | undefined) => void;
type GetDone = (error: StoreError | undefined, value: Buffer | undefined) => void;

/** Dependencies of a `ValueStore`. */
export interface ValueStoreWorld {
  readonly timers: Timers;
  readonly log: Log;
  /** Makes all writes to `inner` safe from power failure and log corruption, without blocking new writes. */
  readonly flushInner: () => Promise<void>;
  /** How many files may stay open. */
  readonly openMax?: number;
}

export class ValueStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #inner: Store;
  readonly #innerPart: InnerPart;
  readonly #files: ValueFiles;
  readonly #values: ValueLog;
  readonly #readerTracker = new ReaderTracker();
  readonly #collector: ValueCollector;
  #isClosed = false;

  private constructor(inner: Store, files: ValueFiles, { timers, log, flushInner }: ValueStoreWorld) {
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
    this.#innerPart = new InnerPart(inner);
    this.#files = files;
    this.#values = new ValueLog(files, this.#innerPart, timers, log);
    this.#collector = new ValueCollector(
      { inner, files, values: this.#values, readerTracker: this.#readerTracker, flushInner },
      timers,
      log,
    );
  }

  /**
   * Opens the value files in a subdirectory of `dir`, where `inner` is stored. Rows must carry checksums
   * (`checksummed-store.ts`). Files are rotated at `fileBytes`. Rejects with `StoreError`.
   */
  static async open(inner: Store, dir: string, world: ValueStoreWorld, fileBytes?: number): Promise<ValueStore> {
    const watermark = await readCheckpoint(inner);
    const files = new ValueFiles(join(dir, SUBDIR), watermark.file, fileBytes, world.openMax);
    const store = new ValueStore(inner, files, world);
    await store.#values.recover(watermark);
    return store;
  }

  get(key: Buffer, done: GetDone): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(closedError(), undefined));
      return;
    }
    const fresh = this.#values.fresh.get(key)?.latest;
    if (fresh === undefined && key[0] !== STORAGE_KIND.data) {
      this.#inner.get(key, done);
      return;
    }
    const readers = this.#readerTracker.begin();
    const end: GetDone = (error, value) => {
      this.#readerTracker.end(readers);
      done(error, value);
    };
    const read: GetDone = (error, stored) => {
      const location = stored === undefined ? undefined : referenceIn(key, stored);
      if (location === undefined) end(error, stored);
      else this.#files.read(location, end);
    };
    if (fresh === undefined) this.#inner.get(key, read);
    else queueMicrotask(() => read(undefined, fresh.value && Buffer.from(fresh.value)));
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: Done): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(closedError()));
      return;
    }
    const { fresh } = this.#values;
    let hasLarge = false;
    for (const { key, value } of writes) {
      if (key[0] === STORAGE_KIND.data) this.#collector.hasChanged = true;
      if (value !== undefined && isLargeValue(key, value.length)) hasLarge = true;
    }
    if (hasLarge || writes.some(({ key }) => fresh.get(key) !== undefined)) {
      this.#values.append(writes, sync, done);
      for (const { value } of writes) this.#collector.written(value?.length ?? 0);
    } else if (!sync || fresh.isEmpty) this.#innerPart.write(writes, sync, done);
    else {
      // A synced batch also syncs everything before it.
      const outcome = new BatchCompletion(done);
      this.#values.sync(outcome.part());
      this.#innerPart.write(writes, sync, outcome.part());
    }
  }

  scan(from: Buffer, to: Buffer, isReverse = false): StoreScan {
    const readers = this.#readerTracker.beginAsOf(this.#files.newestNumber);
    const scan = this.#inner.scan(from, to, isReverse);
    const fresh = this.#values.fresh.between(from, to);
    const rows = withOverlay(scan, isReverse ? fresh.reverse() : fresh, isReverse);
    let unread: StoreRow[] = [];
    return {
      next: async (count, bytesMax) => {
        if (unread.length < (bytesMax === undefined ? count : 1))
          unread = unread.concat(await rows.next(count - unread.length));
        return this.#load(unread.splice(0, Math.min(count, countWithin(unread, bytesMax))));
      },
      close: () => scan.close().finally(() => this.#readerTracker.end(readers)),
    };
  }

  /** Syncs the value files to disk without blocking writes. */
  syncFiles(done: Done): void {
    this.#values.syncInBackground(done);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#collector.close();
    await this.#values.close();
    await this.#inner.close();
    await this.#readerTracker.waitForReaders(0);
    await this.#collector.removed;
    await this.#files.end();
    this.#files.close();
  }

  /** Replaces references in rows by the values. */
  async #load(rows: StoreRow[]): Promise<StoreRow[]> {
    if (rows.every(({ key, value }) => referenceIn(key, value) === undefined)) return rows;
    const locations = rows.flatMap(({ key, value }, index) => {
      const location = referenceIn(key, value);
      return location === undefined ? [] : { index, key, location };
    });
    for (let at = 0; at < locations.length; at += SCAN_READS) {
      const batch = locations.slice(at, at + SCAN_READS);
      const values = await Promise.all(
        batch.map(({ location }) => this.#files.readAsync(location).catch(damagedValue)),
      );
      for (const [i, { index, key }] of batch.entries()) rows[index] = { key, value: values[i] ?? UNREADABLE };
    }
    return rows;
  }
}

/** Returns how many leading rows it takes to reach `bytesMax` of referenced values. */
function countWithin(rows: readonly StoreRow[], bytesMax: number | undefined): number {
  if (bytesMax === undefined) return rows.length;
  let [count, bytes] = [0, 0];
  for (; count < rows.length && (count === 0 || bytes < bytesMax); count++)
    bytes += referenceIn(rows[count].key, rows[count].value)?.length ?? 0;
  return count;
}

function closedError(): StoreError {
  return new StoreError('the store is closed');
}

/**
 * Returns the placeholder that a scan yields for a corrupt value. A transient error fails the scan instead, so that the
 * key does not appear deleted.
 */
function damagedValue(error: StoreError): Buffer {
  if (!error.isCorruption) throw error;
  return UNREADABLE;
}

function referenceIn(key: Buffer, stored: Buffer): ValueLocation | undefined {
  return key[0] === STORAGE_KIND.data ? readReference(stored) : undefined;
}
