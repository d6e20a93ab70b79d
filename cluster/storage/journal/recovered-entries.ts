import type { Log } from '../../ports/log.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { recordFault } from '../cache/record.js';
import { LOG } from '../cache/waiters.js';
import type { Journal } from './journal.js';
import { BRING_IN_PAUSE_MS, BROUGHT_IN_MAX } from './limits.js';
import type { RecoveredRows } from './recovered-rows.js';

/**
 * Makes entries again of what the journal held when the node crashed: of a key as soon as anything asks for it, of the others behind.
 * They are then as they were: the journal has them, and their own rows in the store may be behind.
 *
 * No key may come into memory, or be read from the store, before its record is brought in: its own row may be older than the journal.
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
    if (this.#rows.isTaken) {
      done();
      return;
    }
    this.#timer = this.#timers.after(BRING_IN_PAUSE_MS, () => {
      this.#rows.takeNext(BROUGHT_IN_MAX, this.#add);
      this.start(done);
    });
  }

  /** Restores the remaining entries without pauses, then resolves. */
  finish(): Promise<void> {
    return new Promise((resolve) => {
      const step = (): void => {
        this.#rows.takeNext(BROUGHT_IN_MAX, this.#add);
        if (this.#rows.isTaken) resolve();
        else this.#timers.endOfTurn(step);
      };
      step();
    });
  }

  /** HOT PATH. Restores the entry of a key. Returns whether any entries were restored; these may be others. */
  bringIn(address: Address): boolean {
    return !this.#rows.isTaken && this.#rows.takeKey(address, this.#add);
  }

  bringInPartition(partition: Partition): void {
    this.#rows.takePartition(partition, this.#add);
  }

  /** Resolves when the entries of a partition are restored. Others have their turn between. Undefined: they are already. */
  restored(partition: Partition): Promise<void> | undefined {
    if (this.#rows.takePartition(partition, this.#add, BROUGHT_IN_MAX)) return undefined;
    return new Promise((resolve) => {
      const step = (): void => {
        if (this.#rows.takePartition(partition, this.#add, BROUGHT_IN_MAX)) resolve();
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
    const fault = record.length === 0 ? undefined : recordFault(record);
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
