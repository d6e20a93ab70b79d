import { type Store, StoreError, type StoreScan } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, addressName } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { standingOf } from '../cache/record.js';
import type { RecordObserver } from '../cache/record-observer.js';
import { LOG } from '../cache/waiters.js';
import type { KeyCounts } from '../counts/key-counts.js';
import type { StoredExpiries } from '../counts/stored-expiries.js';
import type { Watermarks } from '../counts/watermarks.js';
import { kindRange, partitionRange, STORAGE_KIND } from '../disk/layout.js';
import { RETRY_MAX_MS, RETRY_MIN_MS } from '../journal/limits.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { HELD_BACK_PAUSE_MS, SCAN_ROWS, WARM_PAUSE_MS } from './limits.js';
import { readRow } from './partition-scan.js';

type WarmUpObserver = Pick<RecordObserver, 'begin' | 'found' | 'complete' | 'suspend'>;

/**
 * Reads the store once, behind, after the start: counts the keys, tells the observer of all records (flushed ones too, as they
 * leave the store later), and fills the cache
 * while there is room. One partition after the other, each from a snapshot of its own. Clients write meanwhile. So, for a
 * partition:
 *
 * - the keys that are dirty when its snapshot is taken count, and are told, as they are in memory, and not as they are in
 *   the snapshot;
 * - every later write changes the count by the difference to the record before it, and is told as that difference;
 * - a row goes into the cache only while nothing of the partition has been evicted since the snapshot: what is not in
 *   the cache then can't have been written since, and the row is the latest record.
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
  readonly #expiries: StoredExpiries;
  readonly #isHeldBack: (partition: Partition) => boolean;
  readonly #mayBeEmpty: boolean;
  #running: Promise<void> | undefined;
  readonly #waiting: (() => void)[] = [];
  #pause: { readonly timer: Timer; readonly resolve: () => void } | undefined;
  #stopped = false;
  readonly #left: Set<Partition>;

  /** `isHeldBack`: whether reads of the partition have to wait. `mayBeEmpty`: the store may have no rows at all, so it is worth checking. */
  constructor(
    world: Pick<World, 'timers' | 'log'>,
    store: Store,
    cache: ObjectCache,
    counts: KeyCounts,
    size: DataSize,
    queue: WriteQueue,
    observer: WarmUpObserver,
    watermarks: Watermarks,
    expiries: StoredExpiries,
    partitionCount: number,
    isHeldBack: (partition: Partition) => boolean,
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
    this.#left = new Set(Array.from({ length: partitionCount }, (_, partition) => partition as Partition));
    this.#isHeldBack = isHeldBack;
    this.#mayBeEmpty = mayBeEmpty;
  }

  start(): void {
    // What was written before this has no row of its own yet.
    this.#running = this.#run(this.#mayBeEmpty && this.#cache.entries === 0);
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
        while (!this.#stopped && this.#left.size > 0) {
          const next = this.#next();
          if (next === undefined) {
            await this.#sleep(HELD_BACK_PAUSE_MS);
            continue;
          }
          await this.#scanPartition(next);
          if (!this.#stopped) this.#left.delete(next);
        }
        this.warm = this.#left.size === 0;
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
    for (const partition of this.#left) if (!this.#isHeldBack(partition)) return partition;
    return undefined;
  }

  #release(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Tests and first starts usually have a new folder. One read then replaces a scan of each partition. */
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
    this.#forAll((partition) => {
      this.#cache.endFill(partition);
      this.#complete(partition);
    });
    this.#left.clear();
  }

  async #scanPartition(partition: Partition): Promise<void> {
    const { from, to } = partitionRange(STORAGE_KIND.data, partition);
    // No other turn of the event loop may run between the snapshot and this.
    const scan = this.#store.scan(from, to);
    this.#begin(partition);
    const dirty = this.#takeDirty(partition);
    let whole = false;
    try {
      whole = await this.#takeAll(scan, partition, dirty);
    } catch (error) {
      this.#suspend(partition);
      throw error;
    } finally {
      await scan.close();
    }
    if (this.#stopped) return;
    if (whole) this.#cache.endFill(partition);
    this.#complete(partition);
  }

  #begin(partition: Partition): void {
    this.#counts.begin(partition);
    this.#size.begin(partition);
    this.#cache.beginFill(partition);
    this.#observer.begin(partition);
  }

  #complete(partition: Partition): void {
    this.#counts.complete(partition);
    this.#observer.complete(partition);
  }

  #suspend(partition: Partition): void {
    this.#counts.suspend(partition);
    this.#size.suspend(partition);
    this.#observer.suspend(partition);
  }

  /** Returns the address names of the partition's dirty keys. */
  #takeDirty(partition: Partition): Set<string> {
    const dirty = new Set<string>();
    const take = (entry: Entry): void => {
      dirty.add(addressName(entry.db, entry.key));
      const { address, record } = entry;
      if (record === undefined) return;
      const { db } = address;
      if (!this.#watermarks.isFlushed(db, record)) this.#counts.found(partition, db, entry.standing);
      this.#observer.found(address, record);
      this.#size.found(address, record.length);
    };
    this.#queue.forEachUnsettled(partition, take);
    for (const id of this.#cache.elements.of(partition)) take(this.#cache.table.at(id));
    return dirty;
  }

  /** Whether every row is in the cache now, or was left out of it. */
  async #takeAll(scan: StoreScan, partition: Partition, dirty: ReadonlySet<string>): Promise<boolean> {
    let whole = true;
    while (!this.#stopped) {
      const rows = await scan.next(SCAN_ROWS);
      for (const stored of rows) {
        const row = readRow(stored, this.#world.log);
        if (row === undefined) {
          whole = false;
          continue;
        }
        const { address, record } = row;
        // Most of a million rows belong to partitions without dirty keys. No string is made for those.
        if (dirty.size === 0 || !dirty.has(address.name)) {
          const { db } = address;
          if (!this.#watermarks.isFlushed(db, record)) this.#counts.found(partition, db, standingOf(record));
          this.#observer.found(address, record);
          this.#size.found(address, record.length);
        }
        if (this.#fill(address, record)) continue;
        this.#cache.leaveOut(address);
        const expiresMs = firstExpiryMs(record);
        if (expiresMs !== 0) this.#expiries.add(address, expiresMs);
      }
      if (rows.length < SCAN_ROWS) return whole;
      await this.#sleep(WARM_PAUSE_MS);
    }
    return false;
  }

  #fill(address: Address, record: Buffer): boolean {
    if (!this.#cache.isUnbroken(address.partition)) return false;
    if (this.#cache.find(address) !== undefined) return true;
    if (!this.#cache.hasRoomToWarm()) return false;
    const entry = this.#cache.add(address);
    this.#cache.setRecord(entry, record);
    entry.durable = LOG;
    return true;
  }

  #forAll(visit: (partition: Partition) => void): void {
    for (const partition of this.#left) visit(partition);
  }

  #sleep(delayMs: number): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#world.timers.after(delayMs, resolve);
      this.#pause = { timer, resolve };
    });
  }
}
