/**
 * Gives each scan a snapshot as of its call, although the scan thread opens the iterator later. Writes in between do
 * not wait: the scan undoes them in its results. See "Scans" in the README.
 */

import { type RocksDatabase, Transaction } from '@harperfast/rocksdb-js';
import { bytesOfText, textOf } from '../../bytes/short-bytes.js';
import type { StoreRow, StoreScan, StoreWrite } from '../../ports/store.js';
import { withOverlay } from './merged-scans.js';
import { reasonOf } from './node-appended-files.js';
import { rocksError } from './rocks-error.js';
import { type ScanRange, unpackPage } from './rocks-scan-messages.js';
import { ScanThread } from './rocks-scan-thread.js';

export class SnapshotScans {
  readonly #db: RocksDatabase;
  readonly #startThread: () => ScanThread;
  #thread: ScanThread;
  #isCommitting = false;
  /** Starts the scans that were opened during the running commit. They all see its outcome. */
  readonly #deferred: (() => void)[] = [];
  /** The scans whose iterators may not exist yet. */
  readonly #opening = new Map<RemoteIterator, UndoLog>();

  constructor(db: RocksDatabase, path: string, tablesMax: number) {
    this.#db = db;
    this.#startThread = () => new ScanThread(path, tablesMax);
    // The thread starts while the rest of the server loads.
    this.#thread = this.#startThread();
  }

  open(from: Buffer, to: Buffer, isReverse: boolean): StoreScan {
    const range = { from: textOf(from), to: textOf(to), isReverse };
    return serialized(
      new Promise((resolve) => {
        if (this.#isCommitting) this.#deferred.push(() => resolve(this.#start(range)));
        else resolve(this.#start(range));
      }),
    );
  }

  /** Commits must not overlap. */
  beforeCommit(writes: readonly StoreWrite[]): void {
    this.#isCommitting = true;
    let keys: string[] | undefined;
    for (const [iterator, undo] of this.#opening) {
      if (iterator.isOpening) {
        keys ??= writes.map(({ key }) => textOf(key));
        undo.record(keys);
      } else this.#opening.delete(iterator);
    }
  }

  afterCommit(): void {
    this.#isCommitting = false;
    for (const start of this.#deferred.splice(0)) start();
  }

  /** Ends the scan thread. All scans must be closed. */
  async stop(): Promise<void> {
    await this.#thread.stop();
  }

  #start(range: ScanRange): StoreScan {
    if (this.#thread.hasExited) this.#thread = this.#startThread();
    const iterator = new RemoteIterator(this.#thread, range);
    const undo = new UndoLog(this.#db, range);
    this.#opening.set(iterator, undo);
    let rows: StoreScan | undefined;
    return {
      next: async (count) => {
        if (rows === undefined) {
          // The first page proves that the iterator exists, so the undo log is complete.
          await iterator.fill(Math.max(count, 1));
          rows = withOverlay(iterator, await undo.oldRows(), range.isReverse);
        }
        return rows.next(count);
      },
      close: async () => {
        this.#opening.delete(iterator);
        await iterator.close();
        await undo.close();
      },
    };
  }
}

/** Runs a scan's calls one at a time, once it has started. */
function serialized(started: Promise<StoreScan>): StoreScan {
  let idle = started;
  const whenStarted = (): Promise<StoreScan> => started;
  const run = <T>(call: (scan: StoreScan) => Promise<T>): Promise<T> => {
    const result = idle.then(call);
    idle = result.then(whenStarted, whenStarted);
    return result;
  };
  return { next: (count) => run((scan) => scan.next(count)), close: () => run((scan) => scan.close()) };
}

/** An iterator on the scan thread. */
class RemoteIterator implements StoreScan {
  readonly #thread: ScanThread;
  readonly #id: number;
  readonly #rows: StoreRow[] = [];
  #hasEnded = false;

  constructor(thread: ScanThread, range: ScanRange) {
    this.#thread = thread;
    this.#id = thread.open(range);
  }

  get isOpening(): boolean {
    return this.#thread.isOpening(this.#id);
  }

  /** Buffers `count` rows, or all that remain. */
  async fill(count: number): Promise<void> {
    while (!this.#hasEnded && this.#rows.length < count) {
      const page = await this.#thread.read(this.#id, count - this.#rows.length);
      unpackPage(page, this.#rows);
      this.#hasEnded = page.isLast;
    }
  }

  async next(count: number): Promise<StoreRow[]> {
    await this.fill(count);
    return this.#rows.splice(0, count);
  }

  async close(): Promise<void> {
    if (!this.#hasEnded) this.#thread.close(this.#id);
  }
}

/** The keys that were written in a scan's range before its iterator existed, and a snapshot with their old values. */
class UndoLog {
  readonly #db: RocksDatabase;
  readonly #range: ScanRange;
  readonly #keys = new Set<string>();
  #snapshot: Transaction | undefined;
  #firstRead: Promise<unknown> | undefined;

  constructor(db: RocksDatabase, range: ScanRange) {
    this.#db = db;
    this.#range = range;
  }

  /** Call before the keys are committed. */
  record(keys: readonly string[]): void {
    const { from, to } = this.#range;
    for (const key of keys) {
      if (key < from || key >= to) continue;
      this.#keys.add(key);
      // A transaction takes its snapshot when its first read begins. `oldRows` repeats the read and reports a failure.
      this.#firstRead ??= this.#read(bytesOfText(key)).catch(() => undefined);
    }
  }

  /** Returns the writes that restore the old values, in the scan's order. Rejects with `StoreError`. */
  async oldRows(): Promise<StoreWrite[]> {
    // A transaction is not thread-safe, so its reads must not overlap.
    await this.#firstRead;
    const rows: StoreWrite[] = [];
    for (const key of [...this.#keys].sort().map(bytesOfText)) rows.push({ key, value: await this.#read(key) });
    return this.#range.isReverse ? rows.reverse() : rows;
  }

  async close(): Promise<void> {
    await this.#firstRead;
    this.#snapshot?.abort();
  }

  /** Treats corruption as an iterator does: a forward scan gets a damaged row, and a reverse scan an error. */
  async #read(key: Buffer): Promise<Buffer | undefined> {
    try {
      this.#snapshot ??= new Transaction(this.#db.store);
      return (await this.#snapshot.getBinary(key)) as Buffer | undefined;
    } catch (cause) {
      const error = rocksError(reasonOf(cause));
      if (error.isCorruption && !this.#range.isReverse) return Buffer.alloc(0);
      throw error;
    }
  }
}
