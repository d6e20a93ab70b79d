/**
 * Garbage collection for value files. Files are scanned round robin, and RocksDB is asked whether each value is still
 * referenced, so no collector state has to survive a crash. If at most half of a file is live, its live values are
 * appended again and the file is deleted.
 *
 * Each byte written to value files pays for scanning one byte of a file that is kept, or two of a file that is deleted.
 * The collector therefore gains on the writers, and the files stay at two to three times the live size. After
 * other writes, a timer scans one file at a time until each has been checked once.
 */
import type { Log } from '../../ports/log.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type FoundRow, type ValueFile, type ValueFiles, WINDOW_BYTES } from './node-value-files.js';
import type { ReaderTracker } from './reader-tracker.js';
import { readRow, writeRows } from './store-calls.js';
import { isSameLocation, readReference, type ValueLocation } from './value-location.js';
import { isLargeValue, type ValueLog } from './value-log.js';

/** Minimum budget charged per file, even if its scan stops early. */
const SCAN_BYTES_MIN = 1024 * 1024;
/** Share of its size that a deleted file costs. At the full size, a backlog would never shrink while writes go on. */
const DELETED_COST_SHARE = 0.5;
/**
 * Number of newest files skipped while large values are being written, since much of their data may soon be
 * overwritten.
 */
const YOUNG_FILES = 3;
/** Pause between read windows (`PAUSE_MS`). Without large writes, one file is scanned every `ROUND_PERIOD_MS`. */
const PAUSE_MS = 5;
/** With a larger scan backlog, the collector reads bigger windows and only yields instead of pausing. */
const URGENT_BYTES = 128 * 1024 * 1024;
const URGENT_WINDOW_BYTES = 4 * 1024 * 1024;
const ROUND_PERIOD_MS = 10_000;
/** Limits for one batch of relocated values. */
const MOVE_ROWS = 64;
const MOVE_BYTES = 1024 * 1024;

export interface CollectorDependencies {
  readonly inner: Store;
  readonly files: ValueFiles;
  readonly values: ValueLog;
  readonly readerTracker: ReaderTracker;
  /** Makes all writes to `inner` safe from power failure and log corruption. */
  readonly flushInner: () => Promise<void>;
}

interface LocatedRow {
  readonly key: Buffer;
  readonly location: ValueLocation;
}

export class ValueCollector {
  /**
   * Whether data rows were written since the last round began. Initially true, because an earlier run may have left
   * garbage.
   */
  hasChanged = true;
  /** Resolves when all pending file deletions have finished. */
  removed: Promise<unknown> = Promise.resolve();
  readonly #deps: CollectorDependencies;
  readonly #timers: Timers;
  readonly #log: Log;
  readonly #round: Timer;
  /** Number of the last file scanned; 0 between rounds. */
  #last = 0;
  /**
   * `#hasGrown`: value files were written in the current timer period. `#isQuiet`: they were written in neither this
   * period nor the previous one.
   */
  #hasGrown = false;
  #isQuiet = true;
  /** Bytes that the collector may still scan. */
  #budgetBytes = 0;
  #working: Promise<void> | undefined;
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined;
  #isClosed = false;

  constructor(deps: CollectorDependencies, timers: Timers, log: Log) {
    this.#deps = deps;
    this.#timers = timers;
    this.#log = log;
    this.#round = timers.every(ROUND_PERIOD_MS, () => {
      this.#isQuiet = !this.#hasGrown;
      this.#hasGrown = false;
      if (!this.hasChanged && this.#last === 0) return;
      this.#budgetBytes = Math.max(1, this.#budgetBytes);
      this.#begin();
    });
  }

  /** HOT PATH. Adds bytes written to value files to the scan budget. */
  written(bytes: number): void {
    this.#hasGrown = true;
    this.#isQuiet = false;
    this.#budgetBytes += bytes;
    if (this.#budgetBytes > 0) this.#begin();
  }

  /** Stops collecting at the next safe point. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#round.stop();
    this.#pause?.timer.stop();
    this.#pause?.end();
    await this.#working;
  }

  #begin(): void {
    if (this.#working !== undefined || this.#isClosed) return;
    this.#working = this.#work().finally(() => {
      this.#working = undefined;
    });
  }

  async #work(): Promise<void> {
    while (this.#budgetBytes > 0 && !this.#isClosed) {
      const file = this.#next() ?? (this.hasChanged ? this.#next() : undefined);
      if (file === undefined) {
        this.#budgetBytes = 0;
        break;
      }
      try {
        const bytes = await this.#collect(file);
        // Keep this separate from the `await`, or `-=` would discard budget added during the scan.
        this.#budgetBytes -= Math.max(SCAN_BYTES_MIN, bytes);
      } catch (error) {
        this.#budgetBytes = 0;
        this.hasChanged = true;
        const { message: reason } = error as StoreError;
        this.#log.warn({ file: file.path, reason }, 'garbage collection could not scan a value file');
      }
    }
  }

  /** Returns the next file to scan, or undefined at the end of a round. */
  #next(): ValueFile | undefined {
    const { files, values } = this.#deps;
    // Rows not yet checkpointed may supersede values that RocksDB still references, so they need another round.
    if (this.#last === 0) this.hasChanged = !values.fresh.isEmpty;
    if (this.#isQuiet && files.isOpenFileLarge) files.rotate();
    const full = files.all.filter((file) => !files.isOpen(file) && !file.isDamaged && !file.isRemoved);
    const due = (this.#isQuiet ? full : full.slice(0, -YOUNG_FILES)).filter((file) => values.isCheckpointed(file));
    const next = due.find((file) => file.number > this.#last);
    this.#last = next?.number ?? 0;
    // Skipped files need another round.
    if (next === undefined && (due.length < full.length || files.isOpenFileLarge)) this.hasChanged = true;
    return next;
  }

  /** Collects the file if at most half of it is live. Returns its cost in bytes. Rejects with `StoreError`. */
  async #collect(file: ValueFile): Promise<number> {
    const { files } = this.#deps;
    const size = await files.sizeOf(file);
    const needed: LocatedRow[] = [];
    let neededBytes = 0;
    let end = 0;
    const windowBytes = this.#isUrgent() ? URGENT_WINDOW_BYTES : WINDOW_BYTES;
    for await (const rows of files.rows(file, 0, windowBytes)) {
      for (const row of await this.#referenced(rows.flatMap(locatedRow))) {
        needed.push({ key: Buffer.from(row.key), location: row.location });
        neededBytes += row.location.length;
      }
      end = rows.at(-1)?.location?.at ?? end;
      if (neededBytes > size / 2) return end;
      await this.#sleep();
      if (this.#isClosed) return end;
    }
    if (file.isDamaged)
      this.#log.error({ file: file.path }, 'a value file is damaged; keeping it because parts may still be readable');
    else if (await this.#moveAll(needed)) await this.#remove(file);
    else this.hasChanged = true;
    return file.isRemoved ? size * DELETED_COST_SHARE : size;
  }

  /** Returns the rows that RocksDB still references. */
  async #referenced(rows: readonly LocatedRow[]): Promise<LocatedRow[]> {
    const stored = await Promise.all(rows.map(({ key }) => readRow(this.#deps.inner, key)));
    return rows.filter(({ location }, index) => {
      const value = stored[index];
      return value !== undefined && isSameLocation(readReference(value), location);
    });
  }

  /** Relocates the rows. Returns whether all their old locations are now unreferenced. */
  async #moveAll(rows: readonly LocatedRow[]): Promise<boolean> {
    if (rows.length === 0) return true;
    let batch: LocatedRow[] = [];
    let bytes = 0;
    for (const row of rows) {
      batch.push(row);
      bytes += row.location.length;
      if (bytes < MOVE_BYTES && batch.length < MOVE_ROWS && row !== rows.at(-1)) continue;
      await this.#move(batch, bytes);
      await this.#sleep();
      if (this.#isClosed) return false;
      batch = [];
      bytes = 0;
    }
    await this.#deps.values.checkpoint();
    return (await this.#referenced(rows)).length === 0;
  }

  /** Appends the values that are still current to the newest file. */
  async #move(rows: readonly LocatedRow[], bytes: number): Promise<void> {
    const { inner, files, values } = this.#deps;
    const held = new Map(rows.map((row) => [row, values.fresh.hold(row.key)]));
    try {
      // Wait for writes to these keys that RocksDB has queued. Later writes go to the files, because the keys are now
      // held.
      await writeRows(inner, [], false);
      const memory = Buffer.allocUnsafeSlow(bytes);
      const writes = new Map<LocatedRow, StoreWrite>();
      let used = 0;
      // Load in parallel, since sequential reads would take a tick each.
      const loading = (await this.#referenced(rows)).map(async (row) => {
        const from = used;
        used += row.location.length;
        writes.set(row, { key: row.key, value: await files.load(row.location, memory.subarray(from)) });
      });
      await Promise.all(loading);
      // Skip keys with a newer write, finished or in flight. Its checkpoint makes the old value obsolete.
      for (const [row, { holders, latest }] of held) if (holders > 1 || latest !== undefined) writes.delete(row);
      if (writes.size > 0)
        await writeRows({ write: (...batch) => values.append(...batch) }, [...writes.values()], false);
    } finally {
      for (const fresh of held.values()) values.fresh.release(fresh);
    }
  }

  /** Deletes the file once its current readers have finished. */
  async #remove(file: ValueFile): Promise<void> {
    const { files, readerTracker, flushInner } = this.#deps;
    // Otherwise a power failure or log corruption could restore references to the file.
    await flushInner();
    file.isRemoved = true;
    const removed = readerTracker
      .waitForReaders(file.number)
      .then(() => files.remove(file))
      .catch((error: Error) => {
        file.isRemoved = false;
        this.#log.warn({ file: file.path, reason: error.message }, 'an old value file could not be removed');
      });
    this.removed = Promise.all([this.removed, removed]).then(() => undefined);
  }

  #isUrgent(): boolean {
    return this.#budgetBytes > URGENT_BYTES;
  }

  #sleep(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#pause = { timer: this.#timers.after(this.#isUrgent() ? 0 : PAUSE_MS, resolve), end: resolve };
    });
  }
}

function locatedRow({ key, location }: FoundRow): LocatedRow[] {
  return location !== undefined && isLargeValue(key, location.length) ? [{ key, location }] : [];
}
