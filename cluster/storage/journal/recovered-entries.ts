import type { Log } from '../../ports/log.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { recordError } from '../cache/record.js';
import { LOG } from '../cache/waiters.js';
import type { Journal } from './journal.js';
import { RESTORE_PAUSE_MS, RESTORED_PER_STEP } from './limits.js';
import type { RecoveredRows } from './recovered-rows.js';

/**
 * Rebuilds cache entries from the journal after a crash: on demand for requested keys, in the background for the rest.
 * The restored entries are journaled but not checkpointed, as before the crash.
 *
 * A key must be restored before it is cached or read from the store, because its own row may be older than the journal.
 */
export class RecoveredEntries {
  readonly #log: Log;
  readonly #timers: Timers;
  readonly #rows: RecoveredRows;
  readonly #cache: ObjectCache;
  readonly #journal: Journal;
  #timer: Timer | undefined;

  constructor(
    { log, timers }: { readonly log: Log; readonly timers: Timers },
    rows: RecoveredRows,
    cache: ObjectCache,
    journal: Journal,
  ) {
    this.#log = log;
    this.#timers = timers;
    this.#rows = rows;
    this.#cache = cache;
    this.#journal = journal;
  }

  /** Begins to restore all entries. Calls `done` at the end. */
  start(done: () => void): void {
    if (this.#rows.isDrained) {
      done();
      return;
    }
    this.#timer = this.#timers.after(RESTORE_PAUSE_MS, () => {
      this.#rows.takeNext(RESTORED_PER_STEP, this.#add);
      this.start(done);
    });
  }

  /** Restores the remaining entries without pauses, then resolves. */
  finish(): Promise<void> {
    return new Promise((resolve) => {
      const step = (): void => {
        this.#rows.takeNext(RESTORED_PER_STEP, this.#add);
        if (this.#rows.isDrained) resolve();
        else this.#timers.endOfTick(step);
      };
      step();
    });
  }

  /** HOT PATH. Restores a key's entry. Returns whether any entry was restored, possibly only for other keys. */
  restore(address: Address): boolean {
    return !this.#rows.isDrained && this.#rows.takeKey(address, this.#add);
  }

  restorePartition(partition: Partition): void {
    this.#rows.takePartition(partition, this.#add);
  }

  /** Restores a partition's entries, yielding between steps. Returns undefined if that finished synchronously. */
  whenRestored(partition: Partition): Promise<void> | undefined {
    if (this.#rows.takePartition(partition, this.#add, RESTORED_PER_STEP)) return undefined;
    return new Promise((resolve) => {
      const step = (): void => {
        if (this.#rows.takePartition(partition, this.#add, RESTORED_PER_STEP)) resolve();
        else this.#timers.after(0, step);
      };
      this.#timers.after(0, step);
    });
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** The latest record of a key comes first. Earlier ones are ignored. */
  readonly #add = (address: Address, record: Buffer): void => {
    if (this.#cache.find(address) !== undefined) return;
    const fault = record.length === 0 ? undefined : recordError(record);
    if (fault !== undefined) {
      this.#log.error({ key: address.key, fault }, 'a journaled record is damaged');
      return;
    }
    const entry = this.#cache.add(address);
    // Must come first, because it keeps the entry from being evicted.
    this.#journal.adopt(entry);
    this.#cache.elements.add(entry);
    entry.durable = LOG;
    if (record.length === 0) return;
    const bytesBefore = entry.bytes;
    this.#cache.setRecord(entry, record);
    this.#journal.resized(entry, bytesBefore);
  };
}
