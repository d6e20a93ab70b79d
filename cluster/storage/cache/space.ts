import type { Random } from '../../ports/random.js';
import type { Address } from '../../ring/address.js';
import { CachedTombstones } from './cached-tombstones.js';
import type { DataSize } from './data-size.js';
import type { EvictionPolicy } from './eviction-policy.js';
import type { ObjectCache } from './object-cache.js';
import { Victims } from './victims.js';

/** A replica's interface for eviction: data size, key usage and eviction candidates. */
export class Space {
  /** Data sizes above which the sweeps hurry, the node is full, and writes wait. `MemoryPressure` sets them. */
  tightBytes = Number.POSITIVE_INFINITY;
  fullBytes = Number.POSITIVE_INFINITY;
  bytesMax = Number.POSITIVE_INFINITY;
  rejectsGrowth: () => boolean = () => false;
  /** The size that the tombstones which wait for an absent node can reach. `Outage` sets it. */
  inventoryBytes = 0;
  /** Change it through `Evictor.policy`. */
  policy: EvictionPolicy = 'noeviction';
  /** Finds keys that may be evicted. */
  readonly victims: Victims;
  readonly tombstones: CachedTombstones;
  readonly #cache: ObjectCache;
  readonly #size: DataSize;

  constructor(cache: ObjectCache, size: DataSize, random: Random) {
    this.#cache = cache;
    this.#size = size;
    this.victims = new Victims(cache, random);
    this.tombstones = new CachedTombstones(cache);
  }

  /** Total data size, cached or not, of the partitions counted so far. */
  get bytes(): number {
    return this.#size.bytes;
  }

  /** The part of `bytes` that tombstones take. */
  get deadBytes(): number {
    return this.#size.deadBytes;
  }

  get isTight(): boolean {
    return this.#size.bytes >= this.tightBytes;
  }

  get isFull(): boolean {
    return this.#size.bytes >= this.fullBytes;
  }

  /** HOT PATH. Whether writes that need space wait for it. */
  get isAwaited(): boolean {
    return this.#size.bytes >= this.bytesMax && !this.rejectsGrowth();
  }

  get isEvicting(): boolean {
    return this.policy !== 'noeviction';
  }

  /** Whether to track access frequency (LFU) instead of recency (LRU). */
  set isLfu(isLfu: boolean) {
    this.#cache.usage.isLfu = isLfu;
  }

  /** Releases some of the memory left over from removed entries. Returns whether more work may remain. */
  shrink(): boolean {
    const { index, table } = this.#cache;
    const { memory } = table;
    table.shrink();
    memory.compactSparse();
    return index.shrink() || memory.hasSparse;
  }

  isCached(address: Address): boolean {
    return this.#cache.find(address) !== undefined;
  }

  /** Returns the key's LFU counter (0 to 255), or 0 if it is not cached. Meaningful only in LFU mode. */
  frequencyOf(address: Address): number {
    const entry = this.#cache.find(address);
    return entry === undefined ? 0 : this.#cache.usage.frequency(entry.usage);
  }

  /** Sets the key's LFU counter. Does nothing if the key is not cached, or outside LFU mode. */
  setFrequency(address: Address, count: number): void {
    const { usage } = this.#cache;
    const entry = usage.isLfu ? this.#cache.find(address) : undefined;
    if (entry !== undefined) entry.usage = usage.withFrequency(count);
  }
}
