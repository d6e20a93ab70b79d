/**
 * A node knows which keys are in its store alone, so that it does not look there for new ones (`cluster/storage/cache/key-filter.ts`). Keys can't be taken out of
 * that filter. Where data do not fit into memory, and keys come and go for days, it is full in the end, and each new key costs a read. Then it is
 * made anew from the keys that the store still has.
 */

import { type Store, StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { partitionRange, STORAGE_KIND, storedAddress } from '../disk/layout.js';
import { FILTER_LOOK_MS, FILTER_PAUSE_MS, FILTER_USELESS_LOOKS, SCAN_ROWS } from './limits.js';

export class FilterRenewal {
  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #store: Store;
  readonly #cache: ObjectCache;
  readonly #partitionCount: number;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;
  /** So many looks are left out. */
  #idleLooks = 0;

  constructor(world: Pick<World, 'timers' | 'log'>, store: Store, cache: ObjectCache, partitionCount: number) {
    this.#world = world;
    this.#store = store;
    this.#cache = cache;
    this.#partitionCount = partitionCount;
  }

  start(): void {
    this.#timer ??= this.#world.timers.every(FILTER_LOOK_MS, () => this.#look());
  }

  /** Resolves when its snapshot is freed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    await this.#running;
  }

  #look(): void {
    if (this.#running !== undefined || !this.#cache.isBlind || this.#idleLooks-- > 0) return;
    this.#running = this.#renew().then((isOfUse) => {
      // The store has too many keys, and will have them for long.
      this.#idleLooks = isOfUse ? 0 : FILTER_USELESS_LOOKS;
      this.#running = undefined;
    });
  }

  /** Returns whether there is room for more keys again. */
  async #renew(): Promise<boolean> {
    // What leaves memory from now on is noted too, so snapshots have all the others.
    const filter = this.#cache.beginRenewal();
    let partition = 0;
    try {
      while (partition < this.#partitionCount && !filter.isFull && (await this.#read(partition as Partition)))
        partition++;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#world.log.error({ reason: error.message }, 'the keys of a partition could not be read');
    }
    return this.#cache.endRenewal(partition === this.#partitionCount);
  }

  /** Returns whether all keys of the partition were read. */
  async #read(partition: Partition): Promise<boolean> {
    const { from, to } = partitionRange(STORAGE_KIND.data, partition);
    const scan = this.#store.scan(from, to);
    try {
      while (!this.#isStopped) {
        const rows = await scan.next(SCAN_ROWS);
        for (const { key } of rows) this.#cache.leaveOut(storedAddress(key));
        if (rows.length < SCAN_ROWS) return true;
        await new Promise<void>((resolve) => void this.#world.timers.after(FILTER_PAUSE_MS, resolve));
      }
      return false;
    } finally {
      await scan.close();
    }
  }
}
