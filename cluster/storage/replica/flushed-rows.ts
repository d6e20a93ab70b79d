/** Finds flushed data that are still in memory and in the store, and removes them. */

import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, EXPIRING, standingOf } from '../cache/record.js';
import type { WriteWaiter } from '../cache/waiters.js';
import type { KeyCounts, KeyTally } from '../counts/key-counts.js';
import type { Watermarks } from '../counts/watermarks.js';
import { STORAGE_KIND, storageBound } from '../disk/layout.js';
import { scanMerged } from './partition-scan.js';

/** The parts of the replica that this needs. */
interface Removal {
  /** The entries of a partition whose own rows in the store may be out of date. */
  unsettledOf(partition: Partition): readonly Entry[];
  /** Removes a record of which nothing is left. */
  leave(entry: Entry, waiter: WriteWaiter): void;
  /** Replaces a record by what is left of it. */
  replace(entry: Entry, record: Buffer, waiter: WriteWaiter): void;
}

/** `going`: the waiter is called when the store has done it. `busy`: the key is being written; ask again later. */
export type Sweeping = 'clean' | 'going' | 'busy' | 'not in memory';

export class FlushedRows {
  readonly #store: Store;
  readonly #log: Log;
  readonly #cache: ObjectCache;
  readonly #counts: KeyCounts;
  readonly #watermarks: Watermarks;
  readonly #removal: Removal;

  constructor(store: Store, log: Log, cache: ObjectCache, counts: KeyCounts, watermarks: Watermarks, removal: Removal) {
    this.#store = store;
    this.#log = log;
    this.#cache = cache;
    this.#counts = counts;
    this.#watermarks = watermarks;
    this.#removal = removal;
  }

  /**
   * Finds the keys of these databases that were flushed completely or in part. Passes them on some at a time, with the
   * number of keys that it has read; `takeKeys` returns whether to go on. It counts the other keys meanwhile, and
   * corrects the replica's counts. Only to be called when the replica is warm. Rejects with `StoreError`.
   */
  async scan(
    partition: Partition,
    dbs: readonly number[],
    takeKeys: (keys: readonly Address[], looked: number) => Promise<boolean>,
  ): Promise<void> {
    const from = storageBound(STORAGE_KIND.data, partition, Math.min(...dbs));
    const to = storageBound(STORAGE_KIND.data, partition, Math.max(...dbs) + 1);
    // No other turn of the event loop may run between this and the snapshot of the store.
    const recounts = new Map(dbs.map((db) => [db, this.#recount(partition, db)]));
    const unsettled = this.#removal.unsettledOf(partition).filter((entry) => recounts.has(entry.db));
    let isWhole = true;
    await scanMerged(this.#store, this.#log, from, to, unsettled, async (rows) => {
      const keys: Address[] = [];
      for (const { address, record } of rows) {
        const { db } = address;
        const recount = recounts.get(db);
        if (recount === undefined) continue;
        const left = this.#watermarks.survivorsOf(db, record);
        if (left !== undefined) count(recount.found, record);
        if (left !== record) keys.push(address);
      }
      isWhole = await takeKeys(keys, rows.length);
      return isWhole;
    });
    if (!isWhole) return;
    for (const [db, { upTo, then, found }] of recounts) {
      // If another flush has reset the counts meanwhile, its own scan corrects them.
      if (this.#watermarks.of(db) === upTo) this.#counts.correct(partition, db, then, found);
    }
  }

  #recount(partition: Partition, db: number): { upTo: number; then: KeyTally; found: KeyTally } {
    const then = this.#counts.tally(partition, db);
    return { upTo: this.#watermarks.of(db), then, found: { live: 0, expiring: 0, dead: 0 } };
  }

  /** Removes the flushed part of a key. */
  sweep(address: Address, waiter: WriteWaiter): Sweeping {
    const entry = this.#cache.find(address);
    if (entry === undefined || entry.loading) return 'not in memory';
    const { record } = entry;
    if (record === undefined) return 'clean';
    const left = this.#watermarks.survivorsOf(address.db, record);
    if (left === record) return 'clean';
    if (!entry.isAtRest()) return 'busy';
    if (left === undefined) this.#removal.leave(entry, waiter);
    else this.#removal.replace(entry, left, waiter);
    return 'going';
  }
}

function count(tally: KeyTally, record: Buffer): void {
  const standing = standingOf(record);
  if (standing === DEAD) tally.dead++;
  else tally.live++;
  if (standing === EXPIRING) tally.expiring++;
}
