/** Removes data deleted by FLUSHDB or FLUSHALL that is still in memory or in the store. */

import type { Store, StoreRow } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, EXPIRING, livenessOf, recordError } from '../cache/record.js';
import type { WriteWaiter } from '../cache/waiters.js';
import type { KeyCounts, KeyTally } from '../counts/key-counts.js';
import type { Watermarks } from '../counts/watermarks.js';
import { STORAGE_KIND, storageBound, storedAddress } from '../disk/layout.js';
import { writeRows } from '../disk/store-calls.js';
import { scanMerged } from './partition-scan.js';
import type { StoreDamage } from './store-damage.js';

/** The parts of the replica that this needs. */
interface Removal {
  /** Returns the partition's cache entries that may be newer than their rows in the store. */
  pendingOf(partition: Partition): readonly Entry[];
  /** Removes a record whose versions were all flushed. */
  removeFlushed(entry: Entry, waiter: WriteWaiter): void;
  /** Replaces a partly flushed record with its surviving versions. */
  replace(entry: Entry, record: Buffer, waiter: WriteWaiter): void;
}

/**
 * `going`: the removal has started, and the waiter is called when it is stored. `busy`: the key is being written; retry
 * later.
 */
export type SweepResult = 'clean' | 'going' | 'busy' | 'not in memory';

export class FlushedRows {
  readonly #store: Store;
  readonly #damage: StoreDamage;
  readonly #cache: ObjectCache;
  readonly #counts: KeyCounts;
  readonly #watermarks: Watermarks;
  readonly #removal: Removal;

  constructor(
    store: Store,
    damage: StoreDamage,
    cache: ObjectCache,
    counts: KeyCounts,
    watermarks: Watermarks,
    removal: Removal,
  ) {
    this.#store = store;
    this.#damage = damage;
    this.#cache = cache;
    this.#counts = counts;
    this.#watermarks = watermarks;
    this.#removal = removal;
  }

  /**
   * Finds the fully or partly flushed keys of these databases. `takeKeys` receives them in batches, with the number of
   * keys examined, and returns whether to continue. Also recounts the surviving keys and corrects the replica's counts.
   * Call only once the replica is warm. Rejects with `StoreError`.
   */
  async scan(
    partition: Partition,
    dbs: readonly number[],
    takeKeys: (keys: readonly Address[], examined: number) => Promise<boolean>,
  ): Promise<void> {
    const from = storageBound(STORAGE_KIND.data, partition, Math.min(...dbs));
    const to = storageBound(STORAGE_KIND.data, partition, Math.max(...dbs) + 1);
    // Do not yield to the event loop between here and the store snapshot.
    const recounts = new Map(dbs.map((db) => [db, this.#recount(partition, db)]));
    const pending = this.#removal.pendingOf(partition).filter((entry) => recounts.has(entry.db));
    let isComplete = true;
    const damaged: Buffer[] = [];
    const isDamaged = (row: StoreRow): boolean => {
      if (this.#damage.inspect(partition, row) === undefined) return false;
      if (this.#damage.isFlushed(partition, row.key)) damaged.push(row.key);
      return true;
    };
    await scanMerged(this.#store, isDamaged, from, to, pending, async (rows) => {
      const keys: Address[] = [];
      for (const { address, record } of rows) {
        const { db } = address;
        const recount = recounts.get(db);
        if (recount === undefined) continue;
        const survivors = this.#watermarks.survivorsOf(db, record);
        if (survivors !== undefined) count(recount.found, record);
        if (survivors !== record) keys.push(address);
      }
      isComplete = await takeKeys(keys, rows.length);
      return isComplete;
    });
    if (!isComplete) return;
    for (const key of damaged) await this.#removeDamaged(key);
    for (const [db, { upTo, before, found }] of recounts) {
      // If another flush has reset the counts meanwhile, its own scan corrects them.
      if (this.#watermarks.of(db) === upTo) this.#counts.correct(partition, db, before, found);
    }
  }

  /** Removes a flushed row unless it has been replaced, so that the partition can count as intact again. */
  async #removeDamaged(key: Buffer): Promise<void> {
    const isDamaged = await new Promise<boolean>((resolve) => {
      this.#store.get(key, (error, value) => resolve(error?.isCorruption ?? Boolean(value && recordError(value))));
    });
    if (isDamaged && this.#cache.find(storedAddress(key)) === undefined)
      await writeRows(this.#store, [{ key, value: undefined }], false);
  }

  #recount(partition: Partition, db: number): { upTo: number; before: KeyTally; found: KeyTally } {
    const before = this.#counts.tally(partition, db);
    return { upTo: this.#watermarks.of(db), before, found: { live: 0, expiring: 0, dead: 0 } };
  }

  /** Removes the versions of a key that were written before the database flush. */
  sweep(address: Address, waiter: WriteWaiter): SweepResult {
    const entry = this.#cache.find(address);
    if (entry === undefined || entry.loading) return 'not in memory';
    const { record } = entry;
    if (record === undefined) return 'clean';
    const survivors = this.#watermarks.survivorsOf(address.db, record);
    if (survivors === record) return 'clean';
    if (!entry.isAtRest()) return 'busy';
    if (survivors === undefined) this.#removal.removeFlushed(entry, waiter);
    else this.#removal.replace(entry, survivors, waiter);
    return 'going';
  }
}

function count(tally: KeyTally, record: Buffer): void {
  const liveness = livenessOf(record);
  if (liveness === DEAD) tally.dead++;
  else tally.live++;
  if (liveness === EXPIRING) tally.expiring++;
}
