/**
 * HOT PATH (`append`). Batches with large values are written to value files immediately, and checkpointed to RocksDB
 * about a second later:
 *
 * ```
 *   batch --> value file, done --(about a second)--> file synced --> references and watermark written to RocksDB
 *                └ until then its rows are "fresh" and override RocksDB
 * ```
 *
 * The watermark, the meta row `value files`, is the position up to which the files are checkpointed. Startup reloads
 * the rows after it as fresh. RocksDB thus never references an unsynced value, and keeps the previous one until the
 * sync. To preserve write order, all writes to a key with a fresh row must also go to the files.
 */
import type { Log } from '../../ports/log.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { BatchCompletion, type InnerPart } from './batch-parts.js';
import { hasChecksum } from './checksummed-store.js';
import { decodeFileWatermark, encodeFileWatermark, type FileWatermark } from './file-watermark.js';
import { type FreshRow, FreshRows, type Stored, writeOf } from './fresh-rows.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import type { FoundRow, ValueFile, ValueFiles } from './node-value-files.js';
import { readRow, writeRows } from './store-calls.js';
import { referenceTo } from './value-location.js';

const WATERMARK_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'value files');
/** Larger data values go to value files. Matches `JOURNALED_RECORD_MAX`, above which records bypass the journal. */
const INLINE_BYTES_MAX = 2048;
/**
 * A checkpoint is triggered by this delay or by `CHECKPOINT_BYTES` of fresh rows. Above `FRESH_BYTES_MAX`, writers wait
 * for a sync.
 */
const CHECKPOINT_AFTER_MS = 1_000;
const CHECKPOINT_BYTES = 32 * 1024 * 1024;
const FRESH_BYTES_MAX = 128 * 1024 * 1024;
/** Rows per RocksDB write during a checkpoint. More would block the event loop too long. */
const CHECKPOINT_ROWS = 256;

type Done = (error: StoreError | undefined) => void;

/** HOT PATH. Whether a value of this length belongs in a value file. */
export function isLargeValue(key: Buffer, length: number): boolean {
  return length > INLINE_BYTES_MAX && key[0] === STORAGE_KIND.data;
}

/** Reads the position up to which value files are checkpointed. Rejects with `StoreError`. */
export async function readCheckpoint(store: Store): Promise<FileWatermark> {
  return decodeFileWatermark(await readRow(store, WATERMARK_KEY));
}

/** A row that is being appended to a value file. */
class PendingRow {
  readonly row: FreshRow;
  readonly #offset: number;
  readonly #length: number;
  /** Set only for small values, which RocksDB stores inline. */
  readonly #value: Buffer | undefined;

  /** `offset` is the value's position in the append buffer. */
  constructor(row: FreshRow, { key, value }: StoreWrite, offset: number) {
    this.row = row;
    this.#offset = offset;
    const length = value?.length ?? 0;
    this.#length = isLargeValue(key, length) ? length : 0;
    this.#value = this.#length === 0 && value !== undefined ? Buffer.from(value) : undefined;
  }

  /** `from` is the file offset at which the append buffer was written. */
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
  /** The end of the appended rows, and the position up to which they are checkpointed. */
  #end: FileWatermark;
  #checkpointedTo: FileWatermark;
  #freshBytes = 0;
  #checkpointing: Promise<void> | undefined;
  #timer: Timer | undefined;
  /** The error of the last checkpoint, if it failed. */
  #lastError: StoreError | undefined;

  constructor(files: ValueFiles, inner: InnerPart, timers: Timers, log: Log) {
    this.#files = files;
    this.#inner = inner;
    this.#timers = timers;
    this.#log = log;
    this.#end = { file: files.newestNumber + 1, upTo: 0 };
    this.#checkpointedTo = this.#end;
  }

  /** Reloads the rows after `watermark`, which the previous run did not checkpoint. Rejects with `StoreError`. */
  async recover(watermark: FileWatermark): Promise<void> {
    for (const file of this.#files.all) {
      if (file.number < watermark.file) file.syncedBytes = file.bytes;
      else await this.#recoverFile(file, file.number === watermark.file ? watermark.upTo : 0);
    }
    if (!this.fresh.isEmpty) this.#checkpointedTo = watermark;
    this.#schedule();
  }

  /** Copies and appends a batch. It takes effect atomically by the time `done` is called. */
  append(writes: readonly StoreWrite[], sync: boolean, done: Done): void {
    const isBacklogged = this.#freshBytes > FRESH_BYTES_MAX;
    if (isBacklogged && this.#lastError !== undefined) {
      const failure = this.#lastError;
      queueMicrotask(() => done(failure));
      return;
    }
    const outcome = new BatchCompletion(done);
    const written = outcome.part();
    const { offsets, begin, end } = this.#files.append(writes, sync || isBacklogged, (error, file, from) => {
      // Apply the rows even if the sync failed. Otherwise the next start would find them and let them override newer
      // writes made directly to RocksDB.
      if (file !== undefined) {
        for (const pending of rows) pending.row.latest = pending.storedIn(file, from);
        this.#end = { file: file.number, upTo: from + end };
        this.#freshBytes += end - begin;
        this.#schedule();
      }
      for (const { row } of rows) this.fresh.release(row);
      written(error);
    });
    const rows = writes.map((write, i) => new PendingRow(this.fresh.hold(write.key), write, offsets[i] ?? 0));
    if (sync) this.#inner.sync(outcome);
  }

  /** Syncs the value files. Only fresh rows can be unsynced. */
  sync(done: Done): void {
    this.#files.sync(done);
  }

  /** Like `sync`, without blocking later writes. */
  syncInBackground(done: Done): void {
    if (this.fresh.isEmpty) queueMicrotask(() => done(undefined));
    else this.#files.syncInBackground(done);
  }

  /** Whether all rows of this file have been checkpointed to RocksDB. */
  isCheckpointed(file: ValueFile): boolean {
    return file.number < this.#checkpointedTo.file || (this.fresh.isEmpty && !this.#files.isOpen(file));
  }

  /** Checkpoints all fresh rows now. Never rejects: a failure is retried later. */
  async checkpoint(): Promise<void> {
    await this.#checkpointing;
    await this.#checkpoint();
  }

  /** Checkpoints everything appended. On failure, the next start recovers the rows from the files. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.#files.syncInBackground(() => resolve()));
    await this.checkpoint();
    this.#timer?.stop();
  }

  async #recoverFile(file: ValueFile, from: number): Promise<void> {
    let batch: FoundRow[] = [];
    for await (const rows of this.#files.rows(file, from)) {
      for (const row of rows) {
        batch.push(row);
        if (row.remaining > 0) continue;
        if (batch.every(isIntact)) this.#addFresh(batch);
        batch = [];
      }
    }
    if (file.isDamaged)
      this.#log.error({ file: file.path }, 'a value file is damaged; the most recent writes may be lost');
  }

  #addFresh(batch: readonly FoundRow[]): void {
    for (const { key, location, value } of batch) {
      const row = this.fresh.hold(key);
      row.latest = {
        value: location && (isLargeValue(key, value.length) ? referenceTo(location) : Buffer.from(value)),
      };
      this.fresh.release(row);
    }
  }

  #schedule(): void {
    if (this.fresh.isEmpty || this.#checkpointing !== undefined) return;
    if (this.#freshBytes > CHECKPOINT_BYTES && this.#lastError === undefined) this.#checkpoint();
    else this.#timer ??= this.#timers.after(CHECKPOINT_AFTER_MS, () => this.#checkpoint());
  }

  #checkpoint(): Promise<void> {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#checkpointing ??= this.#checkpointRows().finally(() => {
      this.#checkpointing = undefined;
      this.#schedule();
    });
    return this.#checkpointing;
  }

  async #checkpointRows(): Promise<void> {
    const rows = this.fresh.written();
    if (rows.length === 0) return;
    const end = this.#end;
    const bytes = this.#freshBytes;
    try {
      await new Promise<void>((resolve, reject) => {
        this.#files.syncInBackground((error) => (error === undefined ? resolve() : reject(error)));
      });
      for (let at = 0; at < rows.length; at += CHECKPOINT_ROWS) {
        await writeRows(this.#inner, rows.slice(at, at + CHECKPOINT_ROWS).map(writeOf), false);
      }
      // These keys may bypass the files only once the watermark is written. Without it, a restart would replay their
      // old rows over newer ones.
      await writeRows(this.#inner, [{ key: WATERMARK_KEY, value: encodeFileWatermark(end) }], false);
      this.fresh.checkpointed(rows);
      this.#checkpointedTo = end;
      this.#freshBytes -= bytes;
      this.#lastError = undefined;
    } catch (error) {
      const failure = error as StoreError;
      if (this.#lastError === undefined)
        this.#log.warn({ reason: failure.message }, 'large values could not be checkpointed; retrying');
      this.#lastError = failure;
    }
  }
}

function isIntact({ key, location, value }: FoundRow): boolean {
  return location === undefined || hasChecksum(key, value);
}
