/**
 * A node's cache of key windows (see `key-window.ts`). Windows are built on demand, one at a time, and dropped when
 * idle.
 */

import type { Log } from '../../ports/log.js';
import { StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, DB_COUNT, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { TakeRows } from '../../storage/replica/partition-scan.js';
import type { Replica } from '../../storage/replica/replica.js';
import { KeyWindow } from './key-window.js';
import {
  PREFIX_WINDOWS_MAX,
  SEGMENT_BYTES,
  STALE_NAMES_SLACK,
  WHOLE_WINDOW_KEYS_MAX,
  WINDOW_IDLE_US,
  WINDOW_OVERHEAD_BYTES,
  WINDOW_SHARE,
  WINDOW_SWEEP_MS,
  WINDOWS_BYTES_MIN,
  WINDOWS_MEMORY_SHARE,
  WINDOWS_SHARE_KEPT,
  WINDOWS_WAITING_MAX,
} from './limits.js';
import type { HashOf, ScanPosition } from './scan-position.js';

interface CachedWindow {
  readonly bucket: number;
  readonly window: KeyWindow;
  /** By how many its names exceeded the partition's count of keys when it was built. That count may be incomplete. */
  readonly surplus: number;
  usedUs: number;
}

/** The windows for one database and partition, including those still being built, which must also see new keys. */
interface Bucket {
  readonly cached: CachedWindow[];
  readonly builders: KeyWindow[];
}

export class KeyWindows {
  readonly #clock: World['clock'];
  readonly #timers: World['timers'];
  readonly #log: Log;
  readonly #replica: Replica;
  #hashOf: HashOf;
  readonly #buckets = new Map<number, Bucket>();
  /** Pending builds, by database and position. Only one reads the store at a time. */
  readonly #pending = new Map<string, Promise<KeyWindow | undefined>>();
  #last: Promise<unknown> = Promise.resolve();
  /** Upper bound on the total size of the cached windows, each measured when it was built. */
  #bytes = 0;
  #sweep: Timer | undefined;
  #stopped = false;

  constructor(world: Pick<World, 'clock' | 'timers' | 'log'>, replica: Replica, hashOf: HashOf) {
    this.#clock = world.clock;
    this.#timers = world.timers;
    this.#log = world.log;
    this.#replica = replica;
    this.#hashOf = hashOf;
    replica.onKeyAdded((address) => this.#onKeyAdded(address));
  }

  /** Returns the narrowest cached window that covers the position and lists all keys with the prefix, if any. */
  find(db: number, { partition, after }: ScanPosition, prefix = ''): KeyWindow | undefined {
    let found: CachedWindow | undefined;
    for (const cached of this.#buckets.get(bucketOf(partition, db))?.cached ?? []) {
      const { window } = cached;
      const isNarrower = found === undefined || window.prefix.length > found.window.prefix.length;
      if (isNarrower && window.covers(after) && prefix.startsWith(window.prefix)) found = cached;
    }
    if (found === undefined) return undefined;
    // A filter skips names without finding out that their keys were deleted, so only a rebuild drops those.
    if (found.window.count - found.surplus > 2 * this.#liveKeys(db, partition) + STALE_NAMES_SLACK) {
      this.#drop(found);
      return undefined;
    }
    found.usedUs = this.#clock.monotonicUs();
    return found.window;
  }

  /**
   * Resolves to the new window, to undefined if the store read failed (which is logged), or to 'late' if the caller
   * must retry. Never rejects.
   */
  build(db: number, position: ScanPosition, prefix = ''): Promise<KeyWindow | 'late' | undefined> {
    const start = { partition: position.partition, after: 0 };
    const isSmall = this.#liveKeys(db, start.partition) <= WHOLE_WINDOW_KEYS_MAX;
    if (position.after === 0 || prefix !== '' || !isSmall || this.find(db, start) !== undefined)
      return this.#queueBuild(db, position, prefix);
    // `RANDOMKEY` enters anywhere, and would otherwise read the partition again for each lower position.
    return this.#queueBuild(db, start, '').then((whole) =>
      typeof whole === 'object' && !whole.covers(position.after) ? this.#queueBuild(db, position, '') : whole,
    );
  }

  #queueBuild(db: number, position: ScanPosition, prefix: string): Promise<KeyWindow | 'late' | undefined> {
    const name = `${db} ${position.partition} ${position.after} ${prefix}`;
    const pending = this.#pending.get(name);
    if (pending !== undefined) return pending;
    if (this.#stopped || this.#pending.size >= WINDOWS_WAITING_MAX) return Promise.resolve('late');
    const built = this.#last.then(
      () => this.find(db, position, prefix) ?? this.#build(db, position, this.#prefixToBuild(db, position, prefix)),
    );
    this.#last = built;
    this.#pending.set(name, built);
    return built.finally(() => this.#pending.delete(name));
  }

  /** Call when the partition has no keys left. Its windows would only slow down the writes that fill it again. */
  dropAll(db: number, partition: Partition): void {
    for (const cached of [...(this.#buckets.get(bucketOf(partition, db))?.cached ?? [])]) this.#drop(cached);
  }

  /** Switches to another order, and drops the windows of the old one. */
  reorder(hashOf: HashOf): void {
    this.#hashOf = hashOf;
    for (const cached of this.#all()) this.#drop(cached);
  }

  /** Drops all windows and stops building new ones. */
  stop(): void {
    this.#stopped = true;
    this.#sweep?.stop();
    this.#buckets.clear();
  }

  get #bytesMax(): number {
    return Math.max(WINDOWS_BYTES_MIN, this.#replica.memoryBytesMax * WINDOWS_MEMORY_SHARE);
  }

  #liveKeys(db: number, partition: Partition): number {
    return this.#replica.counts.live(db, [partition]);
  }

  /** Call when the build starts, so that the windows of concurrent queries count too. */
  #prefixToBuild(db: number, { partition }: ScanPosition, wanted: string): string {
    const isVaried = this.#prefixWindows(bucketOf(partition, db)).length >= PREFIX_WINDOWS_MAX;
    return isVaried && this.#liveKeys(db, partition) <= WHOLE_WINDOW_KEYS_MAX ? '' : wanted;
  }

  /** The least recently used comes first. */
  #prefixWindows(bucket: number): CachedWindow[] {
    const cached = this.#buckets.get(bucket)?.cached ?? [];
    return cached.filter(({ window }) => window.prefix !== '').sort((a, b) => a.usedUs - b.usedUs);
  }

  async #build(db: number, { partition, after }: ScanPosition, prefix: string): Promise<KeyWindow | undefined> {
    if (this.#stopped) return undefined;
    const builder = new KeyWindow(after, this.#bytesMax * WINDOW_SHARE, prefix);
    const number = bucketOf(partition, db);
    const bucket = this.#bucket(number);
    bucket.builders.push(builder);
    const hashOf = this.#hashOf;
    try {
      const take: TakeRows = (rows) => {
        for (const { address, record } of rows) if (isLiveRecord(record)) builder.add(hashOf(address.key), address.key);
        return !this.#stopped;
      };
      await this.#replica.scans.scanDatabase(partition, db, take, prefix);
      if (this.#stopped) return undefined;
      if (hashOf !== this.#hashOf) return await this.#build(db, { partition, after }, prefix);
      this.#keep(bucket, number, builder, Math.max(0, builder.count - this.#liveKeys(db, partition)));
      return builder;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#log.error({ partition, reason: error.message }, 'the keys of a partition could not be read');
      return undefined;
    } finally {
      bucket.builders.splice(bucket.builders.indexOf(builder), 1);
      this.#dropIfEmpty(number);
    }
  }

  /** HOT PATH while any window exists. Adds a newly created key to its partition's windows. */
  #onKeyAdded({ partition, db, key }: Address): void {
    if (this.#buckets.size === 0 || isElement({ db })) return;
    const bucket = this.#buckets.get(bucketOf(partition, db));
    if (bucket === undefined) return;
    const hash = this.#hashOf(key);
    for (const builder of bucket.builders) builder.add(hash, key);
    for (const { window } of bucket.cached) window.add(hash, key);
  }

  #keep(bucket: Bucket, number: number, window: KeyWindow, surplus: number): void {
    bucket.cached.push({ bucket: number, window, surplus, usedUs: this.#clock.monotonicUs() });
    for (const cached of this.#prefixWindows(number).slice(0, -PREFIX_WINDOWS_MAX)) this.#drop(cached);
    this.#bytes += memoryOf(window);
    if (this.#bytes > this.#bytesMax) this.#shrink();
    this.#sweep ??= this.#timers.after(WINDOW_SWEEP_MS, () => this.#sweepIdle());
  }

  #shrink(): void {
    const newestFirst = this.#all().sort((a, b) => b.usedUs - a.usedUs);
    let bytes = 0;
    for (const cached of newestFirst) {
      const more = memoryOf(cached.window);
      if (bytes + more > this.#bytesMax * WINDOWS_SHARE_KEPT) this.#drop(cached);
      else bytes += more;
    }
    this.#bytes = bytes;
  }

  #sweepIdle(): void {
    const idleSinceUs = this.#clock.monotonicUs() - WINDOW_IDLE_US;
    for (const cached of this.#all()) if (cached.usedUs < idleSinceUs) this.#drop(cached);
    const all = this.#all();
    this.#bytes = all.reduce((bytes, { window }) => bytes + memoryOf(window), 0);
    if (this.#bytes > this.#bytesMax) this.#shrink();
    this.#sweep = all.length === 0 ? undefined : this.#timers.after(WINDOW_SWEEP_MS, () => this.#sweepIdle());
  }

  #all(): CachedWindow[] {
    return [...this.#buckets.values()].flatMap(({ cached }) => cached);
  }

  #drop(cached: CachedWindow): void {
    const bucket = this.#bucket(cached.bucket);
    bucket.cached.splice(bucket.cached.indexOf(cached), 1);
    this.#dropIfEmpty(cached.bucket);
  }

  #bucket(number: number): Bucket {
    const known = this.#buckets.get(number);
    if (known !== undefined) return known;
    const bucket = { cached: [], builders: [] };
    this.#buckets.set(number, bucket);
    return bucket;
  }

  #dropIfEmpty(number: number): void {
    const bucket = this.#buckets.get(number);
    if (bucket !== undefined && bucket.cached.length === 0 && bucket.builders.length === 0)
      this.#buckets.delete(number);
  }
}

/** Includes the spare capacity of the segments, and one segment's keys as objects. */
function memoryOf({ bytes }: KeyWindow): number {
  return WINDOW_OVERHEAD_BYTES + 1.5 * bytes + 4 * Math.min(bytes, SEGMENT_BYTES);
}

function bucketOf(partition: Partition, db: number): number {
  return partition * DB_COUNT + db;
}
