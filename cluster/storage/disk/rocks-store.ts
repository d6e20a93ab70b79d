import { readFileSync } from 'node:fs';
import { resolve as absolute, join } from 'node:path';
import { RocksDatabase, Transaction } from '@harperfast/rocksdb-js';
import type { Log } from '../../ports/log.js';
import { atEndOfTick } from '../../ports/node-timers.js';
import { type Store, StoreError, type StoreScan, type StoreWrite } from '../../ports/store.js';
import { reasonOf } from './node-appended-files.js';
import { DiskReserve } from './node-disk-reserve.js';
import { rocksError } from './rocks-error.js';
import { openHandle } from './rocks-handle.js';
import { recover } from './rocks-recovery.js';
import { SnapshotScans } from './rocks-snapshots.js';

const MIB = 1024 * 1024;
/** The message that RocksDB logs at startup when it drops the corrupt tail of a write-ahead log. */
const LOSS = /\.log: dropping \d+ bytes; .*/;
/** RocksDB options shared by all stores in the process. */
const PROCESS_OPTIONS = {
  // Kept small, because the object cache serves most reads.
  blockCacheSize: 8 * MIB,
  // There is one transaction at a time.
  commitThreads: 1,
  occValidation: 'serial',
} as const;
const TABLES_MAX = 512;
/** Maximum keys per multi-get. One thread reads them sequentially. */
const READS_MAX = 16;
/** The binding's multi-get does not accept longer keys. */
const SHORT_KEY_BYTES_MAX = 2_000;

/** Directories open in this process. The binding does not prevent opening one twice. */
const OPEN_DIRS = new Set<string>();

/**
 * Opens or creates the RocksDB in `dir`, whose parent must exist. At most `tablesMax` table files stay open. Rejects
 * with `StoreError`, for example if another process has it open.
 */
export async function openRocksStore(
  dir: string,
  tablesMax = TABLES_MAX,
  onSpaceChange: SpaceListener = () => undefined,
): Promise<RocksStore> {
  const path = absolute(dir);
  if (OPEN_DIRS.has(path)) throw new StoreError(`the data folder ${dir} is in use by another process: this one`);
  try {
    RocksDatabase.config(PROCESS_OPTIONS);
    const db = openHandle(path, tablesMax);
    OPEN_DIRS.add(path);
    const loss = LOSS.exec(readFileSync(join(path, 'LOG'), 'latin1'))?.[0];
    return new RocksStore(path, db, new SnapshotScans(db, path, tablesMax), loss, onSpaceChange);
  } catch (error) {
    const isLocked = (error as NodeJS.ErrnoException).code === 'ERR_DATABASE_LOCKED';
    const what = isLocked ? 'is in use by another process' : "can't be opened";
    throw new StoreError(`the data folder ${dir} ${what}: ${reasonOf(error)}`);
  }
}

/** Called when disk space becomes low and when it recovers. */
type SpaceListener = (isShort: boolean) => void;

/** A key that waits to be read with others. */
interface QueuedRead {
  readonly key: Buffer;
  readonly done: (error: StoreError | undefined, value: Buffer | undefined) => void;
}

/** A batch that waits for the one before it. */
interface QueuedBatch {
  readonly writes: readonly StoreWrite[];
  readonly sync: boolean;
  readonly done: (error: StoreError | undefined) => void;
}

export class RocksStore implements Store {
  /** An absolute path. */
  readonly dir: string;
  /** RocksDB's message if it dropped the corrupt tail of a write-ahead log at startup. */
  readonly loss: string | undefined;
  readonly #db: RocksDatabase;
  readonly #scans: SnapshotScans;
  readonly diskSpace: DiskReserve;
  /** Batches are committed one at a time, because concurrent transactions on the same key would conflict. */
  #writing = false;
  readonly #queue: QueuedBatch[] = [];
  #reads: QueuedRead[] = [];
  #running = 0;
  #closed = false;
  #whenIdle: (() => void) | undefined;
  /** Once set, all writes fail with this error. */
  #fatalError: StoreError | undefined;

  constructor(
    dir: string,
    db: RocksDatabase,
    scans: SnapshotScans,
    loss: string | undefined,
    onSpaceChange: SpaceListener,
  ) {
    this.dir = dir;
    this.loss = loss;
    const tableBytes = () => (db.isOpen() ? (db.getDBIntProperty('rocksdb.total-sst-files-size') ?? 0) : 0);
    this.diskSpace = new DiskReserve(dir, tableBytes, onSpaceChange);
    this.#db = db;
    this.#scans = scans;
  }

  /** Enables automatic recovery from background errors. `lost` is called when recovery needs a process restart. */
  recover(log: Log, lost: () => void): void {
    recover(this.#db, this.dir, log, lost);
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    if (this.#closed) {
      queueMicrotask(() => done(closedError(), undefined));
      return;
    }
    this.#begin();
    this.#reads.push({ key, done });
    if (this.#reads.length >= READS_MAX) this.#read();
    else if (this.#reads.length === 1) atEndOfTick(this.#read);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    if (this.#closed) {
      queueMicrotask(() => done(closedError()));
      return;
    }
    this.#begin();
    if (this.#writing) this.#queue.push({ writes: writes.map(copiedWrite), sync, done });
    else void this.#write({ writes, sync, done });
  }

  scan(from: Buffer, to: Buffer, isReverse = false): StoreScan {
    if (this.#closed) return { next: () => Promise.reject(closedError()), close: () => Promise.resolve() };
    this.#begin();
    const scan = this.#scans.open(from, to, isReverse);
    return { next: (count) => scan.next(count), close: () => scan.close().finally(() => this.#end()) };
  }

  /**
   * Syncs the write-ahead log without blocking writes. A failure disables all further writes, because Linux reports a
   * failed sync only once and a retry would appear to succeed. Rejects with `StoreError`.
   */
  async syncLog(): Promise<void> {
    if (this.#fatalError !== undefined) throw this.#fatalError;
    try {
      await this.#db.syncWal();
    } catch (error) {
      this.#fatalError ??= new StoreError(
        `the store could not be synced, and rejects writes until a restart: ${reasonOf(error)}`,
      );
      throw this.#fatalError;
    }
  }

  /**
   * Flushes all acknowledged writes to table files, where log corruption cannot affect them. Does not block writes.
   * Rejects with `StoreError`.
   */
  async flush(): Promise<void> {
    try {
      await this.#db.flush();
    } catch (error) {
      throw rocksError(reasonOf(error));
    }
  }

  /** Waits for running reads and scans too, because native code must not use a closed database. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    await this.#scans.stop();
    OPEN_DIRS.delete(this.dir);
    try {
      this.#db.close();
    } catch (error) {
      throw rocksError(reasonOf(error));
    }
  }

  /** Sends the reads of one tick to a thread together, because the round trip costs more than a read. */
  readonly #read = (): void => {
    const reads = this.#reads;
    if (reads.length === 0) return;
    this.#reads = [];
    const isShort = reads.every(({ key }) => key.length <= SHORT_KEY_BYTES_MAX);
    if (isShort && reads.length > 1) void this.#readTogether(reads);
    else for (const read of reads) void this.#readOne(read);
  };

  async #readTogether(reads: readonly QueuedRead[]): Promise<void> {
    let values: readonly (Buffer | undefined)[];
    try {
      values = await this.#db.getManyBinary(reads.map(({ key }) => key));
    } catch {
      // Retry individually, so that one unreadable key does not fail the others.
      for (const read of reads) void this.#readOne(read);
      return;
    }
    for (const [index, { done }] of reads.entries()) {
      this.#end();
      done(undefined, values[index]);
    }
  }

  async #readOne({ key, done }: QueuedRead): Promise<void> {
    let value: Buffer | undefined;
    let failure: StoreError | undefined;
    try {
      value = (await this.#db.getBinary(key)) as Buffer | undefined;
    } catch (error) {
      failure = rocksError(reasonOf(error));
    }
    this.#end();
    done(failure, value);
  }

  async #write({ writes, sync, done }: QueuedBatch): Promise<void> {
    this.#writing = true;
    let failure = this.#fatalError;
    try {
      if (failure === undefined) await this.#commit(writes);
      if (failure === undefined && sync) await this.syncLog();
    } catch (error) {
      failure = rocksError(reasonOf(error));
    }
    this.#writing = false;
    const next = this.#queue.shift();
    if (next !== undefined) void this.#write(next);
    this.#end();
    done(failure);
  }

  /** Copies the rows synchronously, so the caller may reuse its buffers. */
  async #commit(writes: readonly StoreWrite[]): Promise<void> {
    if (writes.length === 0) return;
    const transaction = new Transaction(this.#db.store, { disableSnapshot: true });
    for (const { key, value } of writes) {
      if (value === undefined) transaction.removeSync(key);
      else transaction.putSync(key, value);
    }
    try {
      this.#scans.beforeCommit(writes);
      await transaction.commit();
    } finally {
      this.#scans.afterCommit();
    }
  }

  #begin(): void {
    this.#running++;
  }

  #end(): void {
    this.#running--;
    if (this.#running === 0) this.#whenIdle?.();
  }
}

function closedError(): StoreError {
  return new StoreError('the store is closed');
}

function copiedWrite({ key, value }: StoreWrite): StoreWrite {
  return { key: Buffer.from(key), value: value && Buffer.from(value) };
}
