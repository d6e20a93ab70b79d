import type { World } from '../../ports/world.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { siblingCount } from '../../versioning/encoded.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, recordExpiryMs } from '../cache/record.js';
import type { LoadWaiter } from '../cache/waiters.js';
import type { ExpiryKey } from '../disk/layout.js';
import type { ExpiryIndex } from './expiry-index.js';
import type { ExpiryStats } from './expiry-stats.js';
import { EXPIRED_BATCH_SIZE, EXPIRED_SCAN_STEPS } from './limits.js';

/** The part of the replica that active expiry needs. */
interface ExpiringReplica {
  readonly expiry: Pick<ExpiryStats, 'countSwept'>;
  dropExpired(entry: Entry): void;
  load(address: Address, waiter: LoadWaiter): void;
  peek(address: Address): unknown;
  serves(partition: Partition): boolean;
}

/** Active expiry: finds a node's expired values incrementally and drops them. */
export class ExpiredValues {
  readonly stored: ExpiryIndex;
  /** Called when a field of a large hash is written or loaded with a TTL. */
  onExpiringField: ((owner: Address, expiryMs: number) => void) | undefined;
  readonly #clock: World['clock'];
  readonly #cache: ObjectCache;
  readonly #replica: ExpiringReplica;
  /** Next entry id to check; 0 at the start of a pass. */
  #next = 0;
  /** Expired collection elements, for `takeElements`. */
  #elements = new Map<string, Address>();
  /** Earliest remaining expiry seen in this pass. Merged into the cache's `firstExpiryMs` when the pass ends. */
  #firstMs = Number.POSITIVE_INFINITY;

  constructor(clock: World['clock'], stored: ExpiryIndex, cache: ObjectCache, replica: ExpiringReplica) {
    this.stored = stored;
    this.#clock = clock;
    this.#cache = cache;
    this.#replica = replica;
    cache.onExpiring = (entry, record) => {
      if (isElement(entry)) this.onExpiringField?.(entry.address.owner, recordExpiryMs(record));
    };
    cache.onExpiringRemoved = ({ address, expiresMs, liveness, record }) => {
      // Data that is kept for a renewal, or that a sibling has renewed, stays due. It is checked at doubling intervals.
      const staysDue = liveness === DEAD || (record !== undefined && siblingCount(record) > 1);
      this.stored.add(address, staysDue ? Math.max(expiresMs, 2 * clock.nowMs() - expiresMs) : expiresMs);
    };
  }

  /** Sets or clears the listener for records that are written or loaded. */
  watchRecords(listener: ObjectCache['onRecord']): void {
    this.#cache.onRecord = listener;
  }

  /** Whether some cached value may have expired without having been dropped yet. */
  get mayBeDue(): boolean {
    return this.#next > 0 || this.#elements.size > 0 || this.#cache.firstExpiryMs <= this.#clock.nowMs();
  }

  /**
   * Advances the cache scan and returns the ids of expired entries. Returns undefined at the end of a pass, or
   * immediately if nothing can have expired. `batches` multiplies the size of the step.
   */
  scanStep(batches = 1): readonly number[] | undefined {
    const { table } = this.#cache;
    const nowMs = this.#clock.nowMs();
    if (this.#next === 0) {
      if (this.#cache.firstExpiryMs > nowMs) return undefined;
      // Writes during this pass lower the value again, for the next pass.
      this.#cache.firstExpiryMs = Number.POSITIVE_INFINITY;
    }
    const found: number[] = [];
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + batches * EXPIRED_SCAN_STEPS);
    while (this.#next < end && found.length < batches * EXPIRED_BATCH_SIZE) {
      const id = this.#next++;
      if (!table.isUsed(id)) continue;
      const { expiresMs } = table.moveTo(id, entry);
      if (expiresMs === 0) continue;
      if (expiresMs <= nowMs) found.push(id);
      else this.#firstMs = Math.min(this.#firstMs, expiresMs);
    }
    if (this.#next < table.end || found.length > 0) return found;
    this.#next = 0;
    this.#cache.firstExpiryMs = Math.min(this.#cache.firstExpiryMs, this.#firstMs);
    this.#firstMs = Number.POSITIVE_INFINITY;
    return undefined;
  }

  /** Drops the expired values of these entries. It is harmless if an id has since been reused. */
  drop(ids: readonly number[]): void {
    const { table } = this.#cache;
    for (const id of ids) {
      if (!table.isUsed(id)) continue;
      const entry = table.at(id);
      if (entry.expiresMs !== 0) this.#replica.expiry.countSwept(() => this.#replica.dropExpired(entry));
      // An expiry can remain if a sibling had to be kept, or the entry was still loading.
      if (entry.expiresMs === 0) continue;
      this.#firstMs = Math.min(this.#firstMs, entry.expiresMs);
      if (isElement(entry)) this.#elements.set(entry.address.name, entry.address);
    }
  }

  /** Returns the expired elements found since the last call. Each pass finds them again until they are deleted. */
  takeElements(): readonly Address[] {
    const elements = [...this.#elements.values()];
    if (elements.length > 0) this.#elements = new Map();
    return elements;
  }

  /** Like `drop`, for uncached keys. Returns whether all of them were processed. Rejects with `StoreError`. */
  async dropStored(expiries: readonly ExpiryKey[]): Promise<boolean> {
    const done = await Promise.all(
      expiries.map(
        ({ address }) =>
          new Promise<boolean>((resolve) => {
            if (!this.#replica.serves(address.partition)) return resolve(false);
            this.#replica.load(address, {
              loaded: (failure) => {
                if (failure === undefined) this.#replica.expiry.countSwept(() => this.#replica.peek(address));
                resolve(failure === undefined);
              },
            });
          }),
      ),
    );
    await this.stored.remove(expiries.filter((_, at) => done[at]));
    return done.every(Boolean);
  }
}
