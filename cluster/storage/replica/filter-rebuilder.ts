/**
 * Rebuilds the Bloom filter of uncached keys (`cluster/storage/cache/key-filter.ts`) from the store when it overflows.
 * Keys cannot be removed from the filter, so days of key churn on a data set larger than memory fill it up, after which
 * every new key costs a store read. A flush also leaves its keys in the filter.
 */

import { type Store, StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { partitionRange, STORAGE_KIND, storedAddress } from '../disk/layout.js';
import { FILTER_BACKOFF_POLLS, FILTER_PAUSE_MS, FILTER_POLL_MS, SCAN_BYTES, SCAN_ROWS } from './limits.js';
import type { StoreDamage } from './store-damage.js';

/** A row counts as one more row for each this many bytes, so that large values cannot make a rebuild costly. */
const BYTES_PER_ROW = SCAN_BYTES / SCAN_ROWS;

export class FilterRebuilder {
  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #store: Store;
  readonly #cache: ObjectCache;
  readonly #damage: StoreDamage;
  readonly #partitionCount: number;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;
  #pollsToSkip = 0;
  /** How many more rows the running rebuild may read. */
  #rowsLeft = 0;

  constructor(
    world: Pick<World, 'timers' | 'log'>,
    store: Store,
    cache: ObjectCache,
    damage: StoreDamage,
    partitionCount: number,
  ) {
    this.#world = world;
    this.#store = store;
    this.#cache = cache;
    this.#damage = damage;
    this.#partitionCount = partitionCount;
  }

  start(): void {
    this.#timer ??= this.#world.timers.every(FILTER_POLL_MS, () => this.#poll());
  }

  /** Resolves once any running rebuild has released its store snapshot. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    await this.#running;
  }

  /** Call after `removed` rows have left the store. Gives up once it has read more rows than that. */
  afterRemoval(removed: number): void {
    if (this.#running !== undefined || this.#isStopped || this.#cache.isFilterEmpty || removed <= 0) return;
    this.#running = this.#rebuild(removed).then(() => {
      this.#running = undefined;
    });
  }

  #poll(): void {
    if (this.#running !== undefined || !this.#cache.isFilterFull || this.#pollsToSkip-- > 0) return;
    this.#running = this.#rebuild(Number.POSITIVE_INFINITY).then((isRebuilt) => {
      // Back off after a failure: a store with too many keys is unlikely to shrink soon.
      this.#pollsToSkip = isRebuilt ? 0 : FILTER_BACKOFF_POLLS;
      this.#running = undefined;
    });
  }

  /** Returns whether a new filter with spare capacity was installed. */
  async #rebuild(rowsMax: number): Promise<boolean> {
    this.#rowsLeft = rowsMax;
    // Keys evicted from now on are added to the new filter too. The store snapshots cover all other uncached keys.
    const filter = this.#cache.beginFilterRebuild();
    let partition = 0;
    try {
      while (partition < this.#partitionCount && !filter.isFull && (await this.#read(partition as Partition)))
        partition++;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#world.log.error({ reason: error.message }, 'the keys of a partition could not be read');
    }
    return this.#cache.endFilterRebuild(partition === this.#partitionCount);
  }

  /** Returns whether all keys of the partition were read. */
  async #read(partition: Partition): Promise<boolean> {
    const { from, to } = partitionRange(STORAGE_KIND.data, partition);
    const scan = this.#store.scan(from, to);
    try {
      while (!this.#isStopped && this.#rowsLeft >= 0) {
        const rows = await scan.next(SCAN_ROWS, SCAN_BYTES);
        for (const row of rows) {
          // A damaged row may stand for a whole block, whose keys must not read as missing.
          if (this.#damage.inspect(partition, row) !== undefined) this.#cache.markUnknown(partition);
          else this.#note(storedAddress(row.key), row.value.length);
        }
        if (rows.length === 0) return true;
        if (rows.length === SCAN_ROWS)
          await new Promise<void>((resolve) => void this.#world.timers.after(FILTER_PAUSE_MS, resolve));
      }
      return false;
    } finally {
      await scan.close();
    }
  }

  /** A cached key enters the filter when it is evicted. If it has no record, only its removal is not stored yet. */
  #note(address: Address, bytes: number): void {
    const entry = this.#cache.peek(address);
    if (entry === undefined) this.#cache.markUncached(address);
    if (entry === undefined || entry.hasRecord) this.#rowsLeft -= 1 + Math.floor(bytes / BYTES_PER_ROW);
  }
}
