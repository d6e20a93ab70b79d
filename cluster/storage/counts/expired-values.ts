import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import type { LoadWaiter } from '../cache/waiters.js';
import type { ExpiryPlace } from '../disk/layout.js';
import { EXPIRED_AT_ONCE, EXPIRED_LOOK_STEPS } from './limits.js';
import { StoredExpiries } from './stored-expiries.js';

/** What it takes of a replica. */
interface ExpiringCopies {
  letGoOfExpired(entry: Entry): void;
  load(address: Address, waiter: LoadWaiter): void;
  peek(address: Address): unknown;
  serves(partition: Partition): boolean;
}

/** Finds the values of a node whose time is over, a few at a time, and lets go of them. */
export class ExpiredValues {
  readonly stored: StoredExpiries;
  readonly #clock: World['clock'];
  readonly #cache: ObjectCache;
  readonly #replica: ExpiringCopies;
  /** The id that is looked at next; 0: a round begins. */
  #next = 0;
  /** Elements of collections whose time is over: `takeElements`. */
  #elements = new Map<string, Address>();
  /** What `firstExpiryMs` of the cache will be after the round. */
  #firstMs = Number.POSITIVE_INFINITY;

  constructor(
    { clock, timers }: Pick<World, 'clock' | 'timers'>,
    store: Store,
    cache: ObjectCache,
    replica: ExpiringCopies,
  ) {
    this.stored = new StoredExpiries(store, timers);
    this.#clock = clock;
    this.#cache = cache;
    this.#replica = replica;
    cache.leavesExpiring = (entry) => this.stored.add(entry.address, entry.expiresMs);
  }

  /**
   * Looks on through the entries in memory. Gives the ids of some whose time is over; undefined: it has been round all. Where nothing
   * can have expired it looks at none.
   */
  look(): readonly number[] | undefined {
    const { table } = this.#cache;
    const nowMs = this.#clock.nowMs();
    if (this.#next === 0) {
      if (this.#cache.firstExpiryMs > nowMs) return undefined;
      // What is written from now on counts for the round after this one.
      this.#cache.firstExpiryMs = Number.POSITIVE_INFINITY;
    }
    const found: number[] = [];
    const entry = table.walker();
    const end = Math.min(table.end, this.#next + EXPIRED_LOOK_STEPS);
    while (this.#next < end && found.length < EXPIRED_AT_ONCE) {
      const id = this.#next++;
      if (!table.isTaken(id)) continue;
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

  /** Lets go of what has expired of these entries, or of those that have their ids by now. */
  letGo(ids: readonly number[]): void {
    const { table } = this.#cache;
    for (const id of ids) {
      if (!table.isTaken(id)) continue;
      const entry = table.at(id);
      if (entry.expiresMs !== 0) this.#replica.letGoOfExpired(entry);
      // One of several values may have to stay, or the store was still being asked.
      if (entry.expiresMs === 0) continue;
      this.#firstMs = Math.min(this.#firstMs, entry.expiresMs);
      if (isElement(entry)) this.#elements.set(entry.address.name, entry.address);
    }
  }

  /** The elements of collections that were found since the last call. They are found again until somebody has deleted them. */
  takeElements(): readonly Address[] {
    const elements = [...this.#elements.values()];
    if (elements.length > 0) this.#elements = new Map();
    return elements;
  }

  /** As `letGo`, for keys that the store alone has. Answers whether that is done of all of them. Rejects with `StoreError`. */
  async letGoOfStored(places: readonly ExpiryPlace[]): Promise<boolean> {
    const done = await Promise.all(
      places.map(
        ({ address }) =>
          new Promise<boolean>((resolve) => {
            if (!this.#replica.serves(address.partition)) return resolve(false);
            this.#replica.load(address, {
              loaded: (failure) => {
                if (failure === undefined) this.#replica.peek(address);
                resolve(failure === undefined);
              },
            });
          }),
      ),
    );
    await this.stored.remove(places.filter((_, at) => done[at]));
    return done.every(Boolean);
  }
}
