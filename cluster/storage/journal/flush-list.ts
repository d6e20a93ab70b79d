/**
 * HOT PATH. The entries that wait for a flush. Each waits for about the flush period after it was changed. So a key
 * that is written again meanwhile goes to the store once, and a flush is spread over time as its writes were.
 *
 * ```
 *   add --> newest lot --> lots that grow older, one a tick --(the period is over)--> due --> take
 * ```
 */
import type { Entry } from '../cache/entry.js';
import type { EntryTable } from '../cache/entry-table.js';
import { BATCH_ROWS_MAX, FLUSH_LOTS_MAX, FLUSH_TICK_MIN_MS, GATHER_TURNS, GATHERED_ROWS_MIN } from './limits.js';

export class FlushList {
  /** `grow` is to be called this often. */
  readonly tickMs: number;
  readonly #lotsMax: number;
  readonly #entries: EntryTable;
  readonly #walker: Entry;
  /** The ids of the newest lot. */
  #newest: number[] = [];
  /** The older lots, oldest first. */
  #older: number[][] = [];
  #due: number[] = [];
  #taken = 0;
  /** How many due entries one turn should take. */
  sliceRows = 0;

  /** `passed` is called for entries that another batch has taken already, when they leave the list. */
  constructor(
    entries: EntryTable,
    periodMs: number,
    private readonly passed: (entry: Entry) => void,
  ) {
    this.#entries = entries;
    this.#walker = entries.walker();
    const ticks = Math.max(1, Math.min(FLUSH_LOTS_MAX, Math.floor(periodMs / FLUSH_TICK_MIN_MS)));
    this.tickMs = periodMs / ticks;
    this.#lotsMax = ticks - 1;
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

  /** Must be called once in each tick. */
  grow(): void {
    this.#older.push(this.#newest);
    this.#newest = [];
    if (this.hasDue) return;
    const lots = this.#older.splice(0, this.#older.length - this.#lotsMax);
    // Copying thousands of entries to another list takes a while.
    this.#becomeDue(lots.length === 1 ? (lots[0] ?? []) : lots.flat());
  }

  /** The next due entry that no batch has taken yet. Valid until the next call. Undefined: there is none. */
  take(): Entry | undefined {
    while (this.hasDue) {
      this.#entries.walkNear(this.#due, this.#taken);
      const entry = this.#entries.moveTo(this.#due[this.#taken++], this.#walker);
      entry.inFlushList = false;
      if (!entry.flushLater) {
        this.passed(entry);
        continue;
      }
      entry.flushLater = false;
      return entry;
    }
    return undefined;
  }

  /** Makes all entries due now. */
  hurry(): void {
    this.#becomeDue([...this.#due.slice(this.#taken), ...this.#older.flat(), ...this.#newest]);
    this.#older = [];
    this.#newest = [];
  }

  #becomeDue(ids: number[]): void {
    this.#due = ids;
    this.#taken = 0;
    this.sliceRows = Math.min(BATCH_ROWS_MAX, Math.max(GATHERED_ROWS_MIN, Math.ceil(ids.length / GATHER_TURNS)));
  }

  /** Visits each entry that waits for a flush once. The entry is valid until the next one. */
  forEach(visit: (entry: Entry) => void): void {
    const walker = this.#entries.walker();
    const visitWaiting = (id: number): void => {
      const entry = this.#entries.moveTo(id, walker);
      if (entry.flushLater) visit(entry);
    };
    for (let i = this.#taken; i < this.#due.length; i++) visitWaiting(this.#due[i]);
    for (const lot of this.#older) lot.forEach(visitWaiting);
    this.#newest.forEach(visitWaiting);
  }
}
