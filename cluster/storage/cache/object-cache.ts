import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { hasHistory, siblingCount } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { Entry } from './entry.js';
import { EntryTable, NO_ENTRY } from './entry-table.js';
import { KeyFilter } from './key-filter.js';
import { KeyIndex } from './key-index.js';
import { NextEntries } from './key-prefetcher.js';
import {
  ENTRIES_MAX,
  EVICTION_BYTES_PER_STEP,
  EVICTION_STEPS_MAX,
  FILTER_SHARE_MAX,
  WARM_SHARE_MAX,
} from './limits.js';
import { PendingElements } from './pending-elements.js';
import { DEAD, EXPIRING, livenessOf } from './record.js';
import { Usage } from './usage.js';

/** Cache stamps must be unique across the process, because simulated nodes share `Address` objects. */
let lastStamp = 0;

/**
 * HOT PATH. The in-memory record cache, bounded in bytes. It uses CLOCK (second-chance) replacement and evicts only
 * entries that are persisted.
 *
 * A partition is *known* once each of its stored keys is either cached or in the Bloom filter of uncached keys. A key
 * in neither does not exist, so no store read is needed.
 */
export class ObjectCache {
  /** The cache size limit, from which other budgets are derived. It may change at any time. */
  bytesMax: number;
  bytes = 0;
  evictions = 0;

  readonly table = new EntryTable();
  readonly usage = new Usage();
  /** No value in memory expires before this time, in ms since 1970. */
  firstExpiryMs = Number.POSITIVE_INFINITY;
  /** Called when an entry's record is written or loaded, and first with a value that expired before it was written. */
  onRecord: ((entry: Entry, record: Buffer) => void) | undefined;
  /** Called when a record with an expiry is written or loaded. */
  onExpiring: (entry: Entry, record: Buffer) => void = () => undefined;
  /** Called when an entry with an expiry is dropped from the cache. */
  onExpiringRemoved: (entry: Entry) => void = () => undefined;
  /** Called when any entry is dropped from the cache. */
  onRemoved: ((entry: Entry) => void) | undefined;
  /** Called when an entry is dropped because the cache is full. */
  onSpilled: ((entry: Entry) => void) | undefined;
  readonly index: KeyIndex;
  readonly next = new NextEntries(this.table);
  readonly elements = new PendingElements(this.table);
  readonly #peeked = this.table.walker();
  /** Bloom filter of the keys that are only in the store. Not included in `bytes`. */
  #uncached: KeyFilter;
  /** The replacement filter during a rebuild. */
  #rebuilt: KeyFilter | undefined;
  readonly #isKnown: Uint8Array;
  /** Per partition: 1 if no entry was dropped since `beginFill`. */
  readonly #intact: Uint8Array;
  /**
   * Changes whenever an entry is removed. The hash and entry id memoized in an address are valid only if its stamp
   * matches.
   */
  #stamp = ++lastStamp;
  /** The entry id at which the CLOCK hand resumes. */
  #hand = 0;

  /** @param secret seeds the key hash, so that clients cannot predict collisions. */
  constructor(partitionCount: number, bytesMax: number, secret: string) {
    this.bytesMax = bytesMax;
    this.#uncached = this.#newFilter();
    this.#isKnown = new Uint8Array(partitionCount);
    this.#intact = new Uint8Array(partitionCount);
    this.index = new KeyIndex(this.table, secret);
  }

  get entries(): number {
    return this.index.size;
  }

  find(address: Address): Entry | undefined {
    const id = this.#idOf(address);
    return id === NO_ENTRY ? undefined : this.table.at(id);
  }

  /** Like `find`, but does not allocate. The returned entry is valid only until the next call. */
  peek(address: Address): Entry | undefined {
    const id = this.#idOf(address);
    return id === NO_ENTRY ? undefined : this.table.moveTo(id, this.#peeked).withAddress(address);
  }

  /** Adds an entry without a record. The key must not be cached yet. For `recordBytes`, see `EntryTable.add`. */
  add(address: Address, recordBytes = 0): Entry {
    const hash = this.#hashOf(address);
    const entry = this.table.add(address, hash, recordBytes);
    entry.usage = this.usage.initial;
    this.index.add(entry.id, hash);
    this.#resized(entry, 0);
    this.#memoize(address, entry.id, hash);
    return entry;
  }

  /** Replaces the record of the entry by a copy of `record`. */
  setRecord(entry: Entry, record: Buffer): void {
    const bytesBefore = entry.bytes;
    const target = entry.replaceRecord(record.length);
    record.copy(target);
    this.wrote(entry, target, bytesBefore);
  }

  /**
   * Updates the bookkeeping after the buffer from `replaceRecord` is filled. `bytesBefore` is the entry's previous
   * size.
   */
  wrote(entry: Entry, record: Buffer, bytesBefore: number): void {
    const liveness = livenessOf(record);
    entry.liveness = liveness;
    // Liveness reflects only the newest sibling, but an older one may also have an expiry.
    // A tombstone's history may keep an expired value, which must be freed later.
    if (liveness === EXPIRING || siblingCount(record) > 1 || (liveness === DEAD && hasHistory(record)))
      this.#updateExpiry(entry, record);
    else entry.expiresMs = 0;
    this.#resized(entry, bytesBefore);
    if (liveness === EXPIRING) this.onExpiring(entry, record);
    this.onRecord?.(entry, record);
  }

  /** Marks the key as absent. The entry stays until the deletion is persisted. */
  clearRecord(entry: Entry): void {
    const bytesBefore = entry.bytes;
    entry.clearRecord();
    this.#resized(entry, bytesBefore);
  }

  /** Drops an entry of a key that is absent in the store too. */
  removeAbsent(entry: Entry): void {
    this.onRemoved?.(entry);
    this.index.remove(entry.id, entry.hash);
    this.#stamp = ++lastStamp;
    this.next.clear();
    this.bytes -= entry.bytes;
    this.#intact[entry.partition] = 0;
    this.table.remove(entry);
  }

  /** Drops an entry of a key that the store holds, or may hold. */
  remove(entry: Entry): void {
    if (entry.expiresMs !== 0) this.onExpiringRemoved(entry);
    this.#addToFilter(entry.hash);
    this.removeAbsent(entry);
  }

  /** Records a key that is in the store but is not being cached. */
  markUncached(address: Address): void {
    this.#addToFilter(this.#hashOf(address));
  }

  /** Records a write to the store that bypassed the cache. `isNew` is true if it created the row. */
  wroteUncached(address: Address, isNew: boolean): void {
    if (isNew) this.markUncached(address);
    this.#intact[address.partition] = 0;
  }

  /** Whether the Bloom filter has overflowed, so that every cache miss needs a store read. */
  get isFilterFull(): boolean {
    return this.#uncached.isFull;
  }

  get isFilterEmpty(): boolean {
    return this.#uncached.isEmpty;
  }

  /**
   * Starts rebuilding the Bloom filter. The caller must then snapshot the store, call `markUncached` for each key
   * that is not cached, and finish with `endFilterRebuild`.
   */
  beginFilterRebuild(): KeyFilter {
    this.#rebuilt = this.#newFilter();
    return this.#rebuilt;
  }

  /**
   * Installs the new filter if the scan was complete and the filter did not overflow. Returns whether it was installed.
   */
  endFilterRebuild(isComplete: boolean): boolean {
    const rebuilt = this.#rebuilt;
    this.#rebuilt = undefined;
    if (!isComplete || rebuilt === undefined || rebuilt.isFull) return false;
    this.#uncached = rebuilt;
    return true;
  }

  /** Whether a key that has no entry here is known to be absent in the store too. */
  isAbsent(address: Address): boolean {
    return this.#isKnown[address.partition] === 1 && !this.#uncached.mayHave(this.#hashOf(address));
  }

  /** Starts tracking, for `isIntact`, whether any entry of the partition is dropped. */
  beginFill(partition: Partition): void {
    this.#intact[partition] = 1;
  }

  isIntact(partition: Partition): boolean {
    return this.#intact[partition] === 1;
  }

  /** Marks the partition as known: every row scanned since `beginFill` is cached or in the filter. */
  endFill(partition: Partition): void {
    this.#isKnown[partition] = 1;
  }

  /** Makes every cache miss in the partition read the store, because the filter may lack some of its keys. */
  markUnknown(partition: Partition): void {
    this.#isKnown[partition] = 0;
  }

  get isOverfull(): boolean {
    return this.bytes > this.bytesMax || this.entries > ENTRIES_MAX;
  }

  canWarmMore(): boolean {
    return this.bytes < this.bytesMax * WARM_SHARE_MAX && this.entries < ENTRIES_MAX;
  }

  /** Iterates over a database's cached entries. The cache may change during iteration. */
  *entriesOf(db: number): Generator<Entry, undefined> {
    for (let id = 0; id < this.table.end; id++) {
      if (!this.table.isUsed(id)) continue;
      const entry = this.table.at(id);
      if (entry.db === db) yield entry;
    }
    return undefined;
  }

  #newFilter(): KeyFilter {
    return new KeyFilter(() => this.bytesMax * FILTER_SHARE_MAX);
  }

  #addToFilter(hash: number): void {
    this.#uncached.add(hash);
    this.#rebuilt?.add(hash);
  }

  #updateExpiry(entry: Entry, record: Buffer): void {
    entry.expiresMs = firstExpiryMs(record);
    if (entry.expiresMs !== 0 && entry.expiresMs < this.firstExpiryMs) this.firstExpiryMs = entry.expiresMs;
  }

  #idOf(address: Address): number {
    if (address.cacheStamp === this.#stamp && address.entryId !== NO_ENTRY) return address.entryId;
    const expected = this.next.take(address);
    const hash = expected === NO_ENTRY ? this.#hashOf(address) : this.table.hashOf(expected);
    this.#memoize(address, expected === NO_ENTRY ? this.index.get(address, hash) : expected, hash);
    return address.entryId;
  }

  #hashOf(address: Address): number {
    return address.cacheStamp === this.#stamp ? address.entryHash : this.index.hashOfAddress(address);
  }

  #memoize(address: Address, id: number, hash: number): void {
    address.entryId = id;
    address.entryHash = hash;
    address.cacheStamp = this.#stamp;
  }

  #resized(entry: Entry, bytesBefore: number): void {
    const grown = entry.bytes - bytesBefore;
    this.bytes += grown;
    if (grown > 0 && this.isOverfull)
      this.evict(entry.id, EVICTION_STEPS_MAX + Math.ceil(grown / EVICTION_BYTES_PER_STEP));
  }

  /**
   * Advances the CLOCK hand by up to `steps` entries, evicting while the cache is over its limit. Entry `keep` is
   * spared.
   */
  evict(keep: number, steps: number): void {
    while (steps-- > 0 && this.isOverfull) {
      const id = this.#hand;
      this.#hand = id + 1 < this.table.end ? id + 1 : 0;
      if (id === keep || !this.table.isUsed(id)) continue;
      const entry = this.table.at(id);
      if (entry.referenced) {
        entry.referenced = false;
      } else if (entry.isEvictable()) {
        this.onSpilled?.(entry);
        this.remove(entry);
        this.evictions++;
      }
    }
  }
}
