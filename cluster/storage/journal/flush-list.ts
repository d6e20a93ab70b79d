/**
 * HOT PATH. Dirty entries waiting for a write-behind flush. Each waits about one flush period, so repeated writes to a
 * key are coalesced and flushing is spread over time like the writes themselves.
 *
 * ```
 *   add --> newest bucket --> older buckets, one per tickMs --(flush period elapsed)--> due --> take
 * ```
 */
import type { Entry } from '../cache/entry.js';
import type { EntryTable } from '../cache/entry-table.js';
import { BATCH_ROWS_MAX, FLUSH_BUCKETS_MAX, FLUSH_TICK_MIN_MS, GATHER_STEPS, GATHERED_ROWS_MIN } from './limits.js';

export class FlushList {
  /** Interval at which `advance` must be called. */
  readonly tickMs: number;
  readonly #bucketsMax: number;
  readonly #entries: EntryTable;
  readonly #walker: Entry;
  /** Entry ids in the newest bucket. */
  #newest: number[] = [];
  /** The older buckets, oldest first. */
  #older: number[][] = [];
  #due: number[] = [];
  #taken = 0;
  /** Number of due entries to take per event loop tick. */
  sliceRows = 0;

  /** `onSkipped` is called when an entry leaves the list without a flush, because another batch already took it. */
  constructor(
    entries: EntryTable,
    periodMs: number,
    private readonly onSkipped: (entry: Entry) => void,
  ) {
    this.#entries = entries;
    this.#walker = entries.walker();
    const ticks = Math.max(1, Math.min(FLUSH_BUCKETS_MAX, Math.floor(periodMs / FLUSH_TICK_MIN_MS)));
    this.tickMs = periodMs / ticks;
    this.#bucketsMax = ticks - 1;
  }

  get hasDue(): boolean {
    return this.#taken < this.#due.length;
  }

  add(entry: Entry): void {
    entry.flushLater = true;
    if (entry.inFlushList) return;
    entry.inFlushList = true;
    this.#newest.push(entry.id);
  }

  /** Ages the buckets. Call once every `tickMs`. */
  advance(): void {
    this.#older.push(this.#newest);
    this.#newest = [];
    if (this.hasDue) return;
    const buckets = this.#older.splice(0, this.#older.length - this.#bucketsMax);
    // Avoid copying thousands of ids when only one bucket is due.
    this.#becomeDue(buckets.length === 1 ? (buckets[0] ?? []) : buckets.flat());
  }

  /** Returns the next due entry that no batch has taken, if any. It is valid until the next call. */
  take(): Entry | undefined {
    while (this.hasDue) {
      this.#entries.prefetchInLoop(this.#due, this.#taken);
      const entry = this.#entries.moveTo(this.#due[this.#taken++], this.#walker);
      entry.inFlushList = false;
      if (!entry.flushLater) {
        this.onSkipped(entry);
        continue;
      }
      entry.flushLater = false;
      return entry;
    }
    return undefined;
  }

  makeAllDue(): void {
    this.#becomeDue([...this.#due.slice(this.#taken), ...this.#older.flat(), ...this.#newest]);
    this.#older = [];
    this.#newest = [];
  }

  #becomeDue(ids: number[]): void {
    this.#due = ids;
    this.#taken = 0;
    this.sliceRows = Math.min(BATCH_ROWS_MAX, Math.max(GATHERED_ROWS_MIN, Math.ceil(ids.length / GATHER_STEPS)));
  }

  /** Visits each waiting entry once. The entry is valid only during the callback. */
  forEach(visit: (entry: Entry) => void): void {
    const walker = this.#entries.walker();
    const visitWaiting = (id: number): void => {
      const entry = this.#entries.moveTo(id, walker);
      if (entry.flushLater) visit(entry);
    };
    for (let i = this.#taken; i < this.#due.length; i++) visitWaiting(this.#due[i]);
    for (const bucket of this.#older) bucket.forEach(visitWaiting);
    this.#newest.forEach(visitWaiting);
  }
}
