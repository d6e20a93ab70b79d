import { GAP, type Store, StoreError, type StoreScan } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, addressName, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { livenessOf } from '../cache/record.js';
import type { RecordObserver } from '../cache/record-observer.js';
import { LOG } from '../cache/waiters.js';
import type { ExpiryIndex } from '../counts/expiry-index.js';
import type { KeyCounts } from '../counts/key-counts.js';
import type { Watermarks } from '../counts/watermarks.js';
import { kindRange, partitionRange, STORAGE_KIND, storedAddress, storedDb } from '../disk/layout.js';
import { RETRY_MAX_MS, RETRY_MIN_MS } from '../journal/limits.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { GATED_PAUSE_MS, SCAN_BYTES, SCAN_ROWS, WARM_PAUSE_MS } from './limits.js';
import type { StoreDamage } from './store-damage.js';

export interface WarmUpObserver extends Pick<RecordObserver, 'begin' | 'found' | 'suspend'> {
  complete(partition: Partition, hasAllElements: boolean): void;
}

/** The damaged rows that a scan has skipped. */
type Skipped = 'nothing' | 'keys' | 'possibly elements';

/**
 * Scans the store once in the background after startup. It counts the keys, reports every record to the observer
 * (including flushed ones, whose removal is reported later), and fills the cache while there is space. Each partition
 * is read from its own snapshot while clients keep writing, so:
 *
 * - keys that are dirty at the snapshot are counted and reported from memory instead;
 * - each later write is counted and reported as a change from the previous record;
 * - a row is cached only if nothing in its partition was evicted since the snapshot, which proves that the row is
 *   current.
 */
export class WarmUp {
  warm = false;

  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #store: Store;
  readonly #cache: ObjectCache;
  readonly #counts: KeyCounts;
  readonly #size: DataSize;
  readonly #queue: WriteQueue;
  readonly #observer: WarmUpObserver;
  readonly #watermarks: Watermarks;
  readonly #expiries: ExpiryIndex;
  readonly #damage: StoreDamage;
  readonly #isGated: (partition: Partition) => boolean;
  readonly #mayBeEmpty: boolean;
  #running: Promise<void> | undefined;
  readonly #waiting: (() => void)[] = [];
  #pause: { readonly timer: Timer; readonly resolve: () => void } | undefined;
  #stopped = false;
  readonly #remaining: Set<Partition>;

  /**
   * `isGated` returns whether reads of a partition are blocked. `mayBeEmpty` enables a quick check for an empty store.
   */
  constructor(
    world: Pick<World, 'timers' | 'log'>,
    store: Store,
    cache: ObjectCache,
    counts: KeyCounts,
    size: DataSize,
    queue: WriteQueue,
    observer: WarmUpObserver,
    watermarks: Watermarks,
    expiries: ExpiryIndex,
    damage: StoreDamage,
    partitionCount: number,
    isGated: (partition: Partition) => boolean,
    mayBeEmpty: boolean,
  ) {
    this.#world = world;
    this.#store = store;
    this.#cache = cache;
    this.#counts = counts;
    this.#size = size;
    this.#queue = queue;
    this.#observer = observer;
    this.#watermarks = watermarks;
    this.#expiries = expiries;
    this.#damage = damage;
    this.#remaining = new Set(Array.from({ length: partitionCount }, (_, partition) => partition as Partition));
    this.#isGated = isGated;
    this.#mayBeEmpty = mayBeEmpty;
  }

  start(): void {
    // Keys already in the cache may have no store row yet, so they rule out the empty-store shortcut.
    this.#running = this.#run(this.#mayBeEmpty && this.#cache.entries === 0);
  }

  hasScanned(partition: Partition): boolean {
    return !this.#remaining.has(partition);
  }

  /** Resolves when everything is counted, or when the warm-up was stopped. */
  whenWarm(): Promise<void> {
    if (this.warm || this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  /** Ends the warm-up; resolves when its snapshot is freed. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#pause?.timer.stop();
    this.#pause?.resolve();
    await this.#running;
    this.#release();
  }

  async #run(mayBeEmpty: boolean): Promise<void> {
    let retryMs = RETRY_MIN_MS;
    let emptyChecked = !mayBeEmpty;
    while (!this.#stopped && !this.warm) {
      try {
        if (!emptyChecked) await this.#tryEmpty();
        emptyChecked = true;
        while (!this.#stopped && this.#remaining.size > 0) {
          const next = this.#next();
          if (next === undefined) {
            await this.#sleep(GATED_PAUSE_MS);
            continue;
          }
          await this.#scanPartition(next);
          if (!this.#stopped) this.#remaining.delete(next);
        }
        this.warm = this.#remaining.size === 0;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.#world.log.error({ reason: error.message, retryMs }, 'the warm-up could not read the store');
        emptyChecked = true;
        await this.#sleep(retryMs);
        retryMs = Math.min(RETRY_MAX_MS, retryMs * 2);
      }
    }
    this.#release();
  }

  #next(): Partition | undefined {
    for (const partition of this.#remaining) if (!this.#isGated(partition)) return partition;
    return undefined;
  }

  #release(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /**
   * Shortcut for an empty data directory, common in tests and first starts: one read replaces a scan of every
   * partition.
   */
  async #tryEmpty(): Promise<void> {
    const { from, to } = kindRange(STORAGE_KIND.data);
    const scan = this.#store.scan(from, to);
    this.#forAll((partition) => this.#begin(partition));
    let empty = false;
    try {
      empty = (await scan.next(1)).length === 0;
    } finally {
      if (!empty) this.#forAll((partition) => this.#suspend(partition));
      await scan.close();
    }
    if (!empty) return;
    this.#forAll((partition) => this.#complete(partition, 'nothing'));
    this.#remaining.clear();
  }

  async #scanPartition(partition: Partition): Promise<void> {
    const { from, to } = partitionRange(STORAGE_KIND.data, partition);
    // Do not yield to the event loop between taking the snapshot and counting the dirty keys.
    const scan = this.#store.scan(from, to);
    this.#begin(partition);
    const dirty = this.#countDirty(partition);
    let skipped: Skipped;
    try {
      skipped = await this.#readAll(scan, partition, dirty);
    } catch (error) {
      this.#suspend(partition);
      throw error;
    } finally {
      await scan.close();
    }
    if (!this.#stopped) this.#complete(partition, skipped);
  }

  #begin(partition: Partition): void {
    this.#counts.begin(partition);
    this.#size.begin(partition);
    this.#cache.beginFill(partition);
    this.#observer.begin(partition);
  }

  #complete(partition: Partition, skipped: Skipped): void {
    if (skipped === 'nothing') this.#cache.endFill(partition);
    this.#counts.complete(partition);
    this.#observer.complete(partition, skipped !== 'possibly elements');
  }

  #suspend(partition: Partition): void {
    this.#counts.suspend(partition);
    this.#size.suspend(partition);
    this.#observer.suspend(partition);
  }

  /** Returns the address names of the partition's dirty keys. */
  #countDirty(partition: Partition): Set<string> {
    const dirty = new Set<string>();
    const take = (entry: Entry): void => {
      dirty.add(addressName(entry.db, entry.key));
      const { address, record } = entry;
      if (record === undefined) return;
      const { db } = address;
      if (!this.#watermarks.isFlushed(db, record)) this.#counts.found(partition, db, entry.liveness);
      this.#observer.found(address, record);
      this.#size.found(address, record);
    };
    this.#queue.forEachPending(partition, take);
    for (const id of this.#cache.elements.of(partition)) take(this.#cache.table.at(id));
    return dirty;
  }

  /** Puts every intact row in the cache or in the Bloom filter. */
  async #readAll(scan: StoreScan, partition: Partition, dirty: ReadonlySet<string>): Promise<Skipped> {
    let skipped: Skipped = 'nothing';
    while (!this.#stopped) {
      const rows = await scan.next(SCAN_ROWS, SCAN_BYTES);
      for (const stored of rows) {
        if (this.#damage.inspect(partition, stored) !== undefined) {
          if (stored.value === GAP || isElement({ db: storedDb(stored.key) })) skipped = 'possibly elements';
          else if (skipped === 'nothing') skipped = 'keys';
          continue;
        }
        const address = storedAddress(stored.key);
        const record = stored.value;
        // Most partitions have no dirty keys, so check the size first to avoid building a name for each row.
        if (dirty.size === 0 || !dirty.has(address.name)) {
          const { db } = address;
          if (!this.#watermarks.isFlushed(db, record)) this.#counts.found(partition, db, livenessOf(record));
          this.#observer.found(address, record);
          this.#size.found(address, record);
        }
        if (this.#fill(address, record)) continue;
        this.#cache.markUncached(address);
        const expiresMs = firstExpiryMs(record);
        if (expiresMs !== 0) this.#expiries.add(address, expiresMs);
      }
      if (rows.length === 0) break;
      if (rows.length === SCAN_ROWS) await this.#sleep(WARM_PAUSE_MS);
    }
    return skipped;
  }

  #fill(address: Address, record: Buffer): boolean {
    if (!this.#cache.isIntact(address.partition)) return false;
    if (this.#cache.find(address) !== undefined) return true;
    if (!this.#cache.canWarmMore()) return false;
    const entry = this.#cache.add(address);
    this.#cache.setRecord(entry, record);
    entry.durable = LOG;
    return true;
  }

  #forAll(visit: (partition: Partition) => void): void {
    for (const partition of this.#remaining) visit(partition);
  }

  #sleep(delayMs: number): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#world.timers.after(delayMs, resolve);
      this.#pause = { timer, resolve };
    });
  }
}
