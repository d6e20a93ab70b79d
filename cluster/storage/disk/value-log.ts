/**
 * HOT PATH (`append`). What is written with long values is in value files at once, and in RocksDB about a second later:
 *
 * ```
 *   batch --> value file, done --(about a second)--> the file is synced --> RocksDB gets references to the values, and the mark
 *                └ until then its rows are fresh: they count instead of what RocksDB has
 * ```
 *
 * The mark is a row of kind meta, `value files`: up to where the rows of the files are settled. A start takes those behind it for fresh ones.
 * So RocksDB never names a value that a loss of power can take, and names the one before until then. As the last row of a key has to
 * win, nothing about a key that has a fresh row may be written past the files.
 */
import type { Log } from '../../ports/log.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { BatchEnd, type InnerPart } from './batch-parts.js';
import { hasChecksum } from './checksummed-store.js';
import { type FileMark, markBytes, readMark } from './file-mark.js';
import { type FreshRow, FreshRows, type Stored, writeOf } from './fresh-rows.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import type { FoundRow, ValueFile, ValueFiles } from './node-value-files.js';
import { readRow, writeRows } from './store-calls.js';
import { referenceTo } from './value-place.js';

const MARK_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'value files');
/** Longer values of kind data go to files: what is not journaled either (`replica/limits.ts`). */
const SHORT_BYTES_MAX = 2048;
/** Fresh rows are settled after this long, or with so many bytes of them; with more than the third figure writers wait for the disk. */
const SETTLE_AFTER_MS = 1_000;
const SETTLE_BYTES = 32 * 1024 * 1024;
const FRESH_BYTES_MAX = 128 * 1024 * 1024;
/** References that RocksDB gets at once: more would take too long of a turn. */
const SETTLE_ROWS = 256;

type Done = (error: StoreError | undefined) => void;

/** HOT PATH. Whether a value of this length belongs into a value file. */
export function isLong(key: Buffer, length: number): boolean {
  return length > SHORT_BYTES_MAX && key[0] === STORAGE_KIND.data;
}

/** Up to where the rows of value files are settled, as `store` has it. Rejects with `StoreError`. */
export async function settledTo(store: Store): Promise<FileMark> {
  return readMark(await readRow(store, MARK_KEY));
}

/** A row on its way to a file. */
class LeavingRow {
  readonly row: FreshRow;
  readonly #offset: number;
  readonly #length: number;
  /** Of a value that is not long. */
  readonly #value: Buffer | undefined;

  /** `offset`: of the value, in its lot. */
  constructor(row: FreshRow, { key, value }: StoreWrite, offset: number) {
    this.row = row;
    this.#offset = offset;
    const length = value?.length ?? 0;
    this.#length = isLong(key, length) ? length : 0;
    this.#value = this.#length === 0 && value !== undefined ? Buffer.from(value) : undefined;
  }

  /** The lot begins at `from`. */
  storedIn(file: ValueFile, from: number): Stored {
    if (this.#length === 0) return { value: this.#value };
    return { value: referenceTo({ file: file.number, at: from + this.#offset, length: this.#length }) };
  }
}

export class ValueLog {
  readonly fresh = new FreshRows();
  readonly #files: ValueFiles;
  readonly #inner: InnerPart;
  readonly #timers: Timers;
  readonly #log: Log;
  /** Up to where `fresh` and RocksDB have the rows of the files, and up to where RocksDB alone has. */
  #end: FileMark;
  #settledTo: FileMark;
  #freshBytes = 0;
  #settling: Promise<void> | undefined;
  #timer: Timer | undefined;
  /** Why RocksDB did not take fresh rows the last time. */
  #fault: StoreError | undefined;

  constructor(files: ValueFiles, inner: InnerPart, timers: Timers, log: Log) {
    this.#files = files;
    this.#inner = inner;
    this.#timers = timers;
    this.#log = log;
    this.#end = { file: files.newestNumber + 1, upTo: 0 };
    this.#settledTo = this.#end;
  }

  /** Takes what is behind `mark`, which an earlier start has not settled, for fresh. Rejects with `StoreError`. */
  async recover(mark: FileMark): Promise<void> {
    for (const file of this.#files.all) {
      if (file.number < mark.file) file.syncedBytes = file.bytes;
      else await this.#recoverFile(file, file.number === mark.file ? mark.upTo : 0);
    }
    if (!this.fresh.isEmpty) this.#settledTo = mark;
    this.#schedule();
  }

  /** Writes a batch behind all others; it is copied. It counts, whole, when `done` is called. */
  append(writes: readonly StoreWrite[], sync: boolean, done: Done): void {
    const isTooMuch = this.#freshBytes > FRESH_BYTES_MAX;
    if (isTooMuch && this.#fault !== undefined) {
      const fault = this.#fault;
      queueMicrotask(() => done(fault));
      return;
    }
    const outcome = new BatchEnd(done);
    const written = outcome.part();
    const { offsets, begin, end } = this.#files.append(writes, sync || isTooMuch, (error, file, from) => {
      // Also where it could not be synced: the next start would find it, and take it for later than what was written past the files.
      if (file !== undefined) {
        for (const leaving of rows) leaving.row.latest = leaving.storedIn(file, from);
        this.#end = { file: file.number, upTo: from + end };
        this.#freshBytes += end - begin;
        this.#schedule();
      }
      for (const { row } of rows) this.fresh.release(row);
      written(error);
    });
    const rows = writes.map((write, i) => new LeavingRow(this.fresh.hold(write.key), write, offsets[i] ?? 0));
    if (sync) this.#inner.sync(outcome);
  }

  /** Makes the files safe from a loss of power. Only what is fresh may not be. */
  sync(done: Done): void {
    this.#files.sync(done);
  }

  /** As `sync`, but what is written meanwhile does not wait for it. */
  syncBehind(done: Done): void {
    if (this.fresh.isEmpty) queueMicrotask(() => done(undefined));
    else this.#files.syncBehind(done);
  }

  /** Whether RocksDB has all that counts of the rows of this file. */
  isSettled(file: ValueFile): boolean {
    return file.number < this.#settledTo.file || (this.fresh.isEmpty && !this.#files.isOpen(file));
  }

  /** Has RocksDB take all that is fresh now. Does not reject: what fails is tried again. */
  async settle(): Promise<void> {
    await this.#settling;
    await this.#settle();
  }

  /** Settles all that was appended. What fails is found in the files by the next start. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.#files.syncBehind(() => resolve()));
    await this.settle();
    this.#timer?.stop();
  }

  async #recoverFile(file: ValueFile, from: number): Promise<void> {
    let batch: FoundRow[] = [];
    for await (const rows of this.#files.rows(file, from)) {
      for (const row of rows) {
        batch.push(row);
        if (row.behind > 0) continue;
        if (batch.every(isSound)) this.#freshen(batch);
        batch = [];
      }
    }
    if (file.isDamaged)
      this.#log.error({ file: file.path }, 'a value file is damaged; what was written last may be lost');
  }

  #freshen(batch: readonly FoundRow[]): void {
    for (const { key, place, value } of batch) {
      const row = this.fresh.hold(key);
      row.latest = { value: place && (isLong(key, value.length) ? referenceTo(place) : Buffer.from(value)) };
      this.fresh.release(row);
    }
  }

  #schedule(): void {
    if (this.fresh.isEmpty || this.#settling !== undefined) return;
    if (this.#freshBytes > SETTLE_BYTES && this.#fault === undefined) this.#settle();
    else this.#timer ??= this.#timers.after(SETTLE_AFTER_MS, () => this.#settle());
  }

  #settle(): Promise<void> {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#settling ??= this.#settleRows().finally(() => {
      this.#settling = undefined;
      this.#schedule();
    });
    return this.#settling;
  }

  async #settleRows(): Promise<void> {
    const rows = this.fresh.written();
    if (rows.length === 0) return;
    const end = this.#end;
    const bytes = this.#freshBytes;
    try {
      await new Promise<void>((resolve, reject) => {
        this.#files.syncBehind((error) => (error === undefined ? resolve() : reject(error)));
      });
      for (let at = 0; at < rows.length; at += SETTLE_ROWS) {
        await writeRows(this.#inner, rows.slice(at, at + SETTLE_ROWS).map(writeOf), false);
      }
      // Only now may these keys be written past the files: a start that does not find the mark has their rows win.
      await writeRows(this.#inner, [{ key: MARK_KEY, value: markBytes(end) }], false);
      this.fresh.settled(rows);
      this.#settledTo = end;
      this.#freshBytes -= bytes;
      this.#fault = undefined;
    } catch (error) {
      const fault = error as StoreError;
      if (this.#fault === undefined)
        this.#log.warn({ reason: fault.message }, 'long values could not be settled; it is tried again');
      this.#fault = fault;
    }
  }
}

function isSound({ key, place, value }: FoundRow): boolean {
  return place === undefined || hasChecksum(key, value);
}
