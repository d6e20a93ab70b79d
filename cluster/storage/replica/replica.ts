/**
 * HOT PATH. The local replica of a node's partitions: a write-back record cache in front of the store.
 *
 * A cached record is always the latest. An uncached key is either known to be absent or must be loaded. A write updates
 * memory immediately, then waits for the store if its durability level requires it.
 */

import { copyOf, partOf } from '../../bytes/short-bytes.js';
import type { Failure } from '../../failure.js';
import type { Store, StoreMemory, StoreRow } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes, Written } from '../../versioning/codec.js';
import { objectLength, versionFingerprint } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { RowGroup } from '../../versioning/row-group.js';
import type { Entry } from '../cache/entry.js';
import type { KeyPrefetcher } from '../cache/key-prefetcher.js';
import type { ObjectCache } from '../cache/object-cache.js';
import {
  EXPIRING,
  RECORD_TRAILER_BYTES,
  recordError,
  trailerHasIncarnation,
  trailerIsActor,
  trailerOf,
} from '../cache/record.js';
import { SHARED_CHUNK_BYTES_MAX } from '../cache/record-memory.js';
import { type ChangeListener, type RecordObserver, UNOBSERVED } from '../cache/record-observer.js';
import { resizeCache } from '../cache/resize-cache.js';
import type { Space } from '../cache/space.js';
import {
  type Durability,
  type HeldWrite,
  LOG,
  type LoadWaiter,
  PENDING,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../cache/waiters.js';
import { ExpiredValues } from '../counts/expired-values.js';
import type { ExpiryStats } from '../counts/expiry-stats.js';
import type { KeyStats } from '../counts/key-counts.js';
import type { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import { dataKey } from '../disk/layout.js';
import type { RecoveredEntries } from '../journal/recovered-entries.js';
import type { RecoveredRows } from '../journal/recovered-rows.js';
import type { BulkWriteStore } from './bulk-write-store.js';
import { BulkWrites, type StoredRows } from './bulk-writes.js';
import type { Elements } from './elements.js';
import { FlushedRows } from './flushed-rows.js';
import type { KeyLoader } from './key-loader.js';
import { SOON_MS } from './limits.js';
import type { KeyAdded, KeyWritten, RecordWriter } from './record-writer.js';
import { flushReplica, ReplicaLifecycle } from './replica-lifecycle.js';
import { assembleReplica, type ReplicaOptions, type ReplicaParts, type ReplicaWorld } from './replica-parts.js';
import type { ReplicaScans } from './replica-scans.js';
import { type ReplicaStats, statsOf } from './replica-stats.js';
import type { StoreDamage } from './store-damage.js';
import { type Verification, verify } from './verify.js';
import { CLOSED, DISK_FULL, grows, type WriteHealth } from './write-health.js';

export type { Durability, LoadWaiter, StoreResult, WriteWaiter } from '../cache/waiters.js';
export { BUFFER, FSYNC, LOG, PENDING, REFUSED, STORED } from '../cache/waiters.js';
export type { KeyAdded } from './record-writer.js';
export { RECORD_TRAILER_BYTES };

export class Replica {
  readonly lifecycle: ReplicaLifecycle;
  readonly health: WriteHealth;
  readonly damage: StoreDamage;
  readonly counts: KeyStats;
  readonly expiry: ExpiryStats;
  /** Finds and drops expired values. */
  readonly expired: ExpiredValues;
  /** Data size and eviction candidates. */
  readonly space: Space;
  readonly scans: ReplicaScans;
  /** Ordered access to collection elements. */
  readonly elements: Elements;
  readonly bulk: BulkWrites;
  /** Prefetches the keys of a batch of upcoming requests. */
  readonly prefetcher: KeyPrefetcher;
  readonly #world: ReplicaWorld;
  readonly #identity: Identity;
  /** The parts that most requests use also have fields of their own. */
  readonly #parts: ReplicaParts;
  readonly #store: BulkWriteStore;
  readonly #cache: ObjectCache;
  readonly #watermarks: Watermarks;
  readonly #recovered: RecoveredEntries;
  readonly #loader: KeyLoader;
  readonly #writer: RecordWriter;
  readonly #walker: Entry;
  readonly #withheld = new Set<Partition>();
  /** A value with a later expiry cannot have expired yet, so reading it needs no clock check. */
  #soonMs = Number.POSITIVE_INFINITY;

  /** `recovered` holds the journal rows found in `disk` after a crash. */
  constructor(
    world: ReplicaWorld,
    disk: Store,
    identity: Identity,
    options: ReplicaOptions,
    recovered: RecoveredRows,
    observer: RecordObserver = UNOBSERVED,
  ) {
    const parts = assembleReplica(world, disk, identity, options, recovered, observer);
    this.#world = world;
    this.#identity = identity;
    this.#parts = parts;
    this.#store = parts.store;
    this.#cache = parts.cache;
    this.#watermarks = parts.watermarks;
    this.#recovered = parts.recovered;
    this.#loader = parts.loader;
    this.#writer = parts.writer;
    this.#walker = this.#cache.table.walker();
    this.lifecycle = new ReplicaLifecycle(parts);
    this.health = parts.health;
    this.damage = parts.damage;
    this.counts = parts.counts;
    this.expiry = parts.expiry;
    this.space = parts.space;
    this.scans = parts.scans;
    this.elements = parts.elements;
    this.prefetcher = parts.prefetcher;
    this.expired = new ExpiredValues(parts.expiryClock, parts.expiries, parts.cache, this);
    this.bulk = new BulkWrites({
      cache: this.#cache,
      collections: this.#parts.collections,
      space: this.space,
      store: this.#store,
      writer: this.#writer,
      restore: (address) => this.#recovered.restore(address),
      writeCached: (rows, merges, durability, waiter, isFromLink) =>
        this.#writeCached(rows, merges, durability, waiter, isFromLink),
    });
  }

  /**
   * Returns the key's object without reading the store: null if it is known to be absent, undefined if `load` is
   * needed. Expired values are removed. The bytes may include the record trailer and are valid only in this tick, since
   * a write may overwrite them.
   */
  peek(address: Address): ObjectBytes | null | undefined {
    const entry = this.#cache.peek(address);
    if (entry === undefined) {
      // Restore now. `load` would restore it too but respond later, letting the next request in this tick overtake this
      // one.
      if (this.#recovered.restore(address)) return this.peek(address);
      return this.#cache.isAbsent(address) ? null : undefined;
    }
    if (entry.loading) return undefined;
    entry.referenced = true;
    entry.usage = this.#cache.usage.used(entry.usage);
    let { record } = entry;
    if (entry.liveness === EXPIRING && record !== undefined && firstExpiryMs(record) <= this.#soonMs) {
      this.dropExpired(entry);
      record = entry.record;
    }
    return record === undefined ? null : (this.#watermarks.survivorsOf(address.db, record) ?? null);
  }

  /** Like `peek`, but changes nothing, so that a write listener may call it. Expired and flushed values remain. */
  inspect(address: Address): ObjectBytes | null | undefined {
    const entry = this.#cache.find(address);
    if (entry === undefined) return this.#cache.isAbsent(address) ? null : undefined;
    return entry.loading ? undefined : (entry.record ?? null);
  }

  /** See `KeyLoader.afterHeldWrites`. */
  afterHeldWrites(done: () => void): void {
    this.#loader.afterHeldWrites(done);
  }

  /** Drops the entry's expired values. */
  dropExpired(entry: Entry): void {
    if (!this.health.isClosed) this.#writer.dropExpired(entry);
  }

  /** Replaces a cached object with a smaller form of the same version. */
  shrink(address: Address, shrunk: (object: ObjectBytes) => ObjectBytes): void {
    const entry = this.health.isClosed ? undefined : this.#cache.peek(address);
    if (entry !== undefined) this.#writer.shrink(entry, shrunk);
  }

  /** Call several times per second. The cached time lets most reads of expiring keys skip the clock. */
  updateTime(): void {
    const { clock } = this.#world;
    this.#cache.usage.nowUs = clock.monotonicUs();
    this.#soonMs = clock.nowMs() + SOON_MS;
  }

  /**
   * Returns an object without its trailer, in memory that no write changes. It may have just been returned by `peek`.
   */
  retain(address: Address, object: ObjectBytes): ObjectBytes {
    const length = objectLength(object);
    // A view of a smaller record would keep a whole shared slab alive.
    const entry = length > SHARED_CHUNK_BYTES_MAX ? this.#cache.peek(address) : undefined;
    if (entry === undefined || !entry.isRecord(object)) return copyOf(object, 0, length);
    entry.freeze();
    return partOf(object, 0, length);
  }

  /** Returns the `versionFingerprint` of an object just returned by `peek`. Cached per record. */
  fingerprint(address: Address, object: ObjectBytes): number {
    const entry = this.#cache.peek(address);
    if (entry === undefined || !entry.isRecord(object)) return versionFingerprint(object);
    if (entry.fingerprint === 0) entry.fingerprint = versionFingerprint(object) | 0;
    return entry.fingerprint >>> 0;
  }

  /**
   * Loads the key into the cache. The waiter is called exactly once, asynchronously. After a successful load, `peek`
   * knows the key for the duration of that call. Concurrent loads share one read.
   */
  load(address: Address, waiter: LoadWaiter): void {
    if (this.health.isClosed) this.#parts.endOfTick.add(() => waiter.loaded(CLOSED, undefined));
    else {
      this.#recovered.restore(address);
      this.#loader.load(address, waiter);
    }
  }

  /**
   * Returns the actor for the key's next dot, given its object from `peek`. An actor may mint for a key only if this
   * node has held the key continuously since that actor's first dot on it, which the record trailer tracks.
   */
  mintingActor(object: ObjectBytes | null): Buffer {
    const actor = this.#identity.actorBytes;
    if (object === null || trailerIsActor(object, actor)) return actor;
    return trailerHasIncarnation(object, actor) ? trailerOf(object) : actor;
  }

  /**
   * Switches these keys to a new actor, so that a late write under the old actor becomes a sibling instead of appearing
   * superseded. All keys must be known to `peek`. With `isContinued`, they get the actor of an earlier call, or a later
   * one.
   */
  renewActor(addresses: readonly Address[], isContinued = false): void {
    if (!isContinued) this.#identity.requireNewEpoch();
    for (const address of addresses) {
      const entry = this.#cache.find(address);
      if (entry !== undefined && !entry.loading) this.#writer.resetTrailer(entry, this.#identity.actorBytes);
    }
  }

  /** Replaces the key's object with a copy of `object`, which must derive from a `peek` in this tick. */
  store(address: Address, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreResult {
    const refused = this.health.refusal();
    if (refused !== undefined) return this.health.refuse(refused, waiter);
    const entry = this.#known(address);
    if (this.health.isDiskShort && grows(entry?.record, object)) return this.health.refuse(DISK_FULL, waiter);
    if (entry === undefined)
      return this.#hold(address, { kind: 'store', bytes: Buffer.from(object), durability, waiter });
    return this.#writer.install(entry, object, object.length, durability, waiter);
  }

  /**
   * Replaces `current`, just returned by `peek`, with the result of `encodeReplacing`, at BUFFER durability. Requires
   * `health.canBuffer`. The returned object is valid only in this tick.
   */
  replace(
    address: Address,
    current: ObjectBytes | null,
    actor: Buffer,
    counter: number,
    written: Written,
  ): ObjectBytes {
    const entry = this.#known(address);
    if (entry === undefined) throw new Error('cannot replace a key that is not loaded');
    return this.#writer.replace(entry, current ?? undefined, actor, counter, written);
  }

  /**
   * Merges a copy of a remote `object` into the key's record, loading the record first if needed. Writes to one key
   * take effect in call order.
   */
  merge(address: Address, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreResult {
    // A flush already covers the object, so there is nothing to store.
    if (this.#watermarks.isFlushed(address.db, object)) return STORED;
    const refused = this.health.refusal();
    if (refused !== undefined) return this.health.refuse(refused, waiter, true);
    const entry = this.#known(address);
    if (this.health.isDiskShort && grows(entry?.record, object)) return this.health.refuse(DISK_FULL, waiter, true);
    if (entry !== undefined) return this.#writer.merge(entry, object, durability, waiter);
    return this.#hold(address, { kind: 'merge', bytes: Buffer.from(object), durability, waiter });
  }

  /**
   * Writes several keys so that readers see all or none. If the group is marked atomic, that also holds after a crash.
   * `merges` selects the behaviour of `merge` instead of `store`. `stored` is the result of `bulk.read`. Returns
   * undefined, without writing, if some keys must be loaded first (see `whenKnown`).
   */
  writeTogether(
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    stored?: StoredRows,
  ): StoreResult | undefined {
    const refused = this.health.refusal();
    if (refused !== undefined) return this.health.refuse(refused, waiter, merges);
    return this.bulk.isBulk(rows)
      ? this.bulk.write(rows, merges, durability, waiter, stored)
      : this.#writeCached(rows, merges, durability, waiter, rows.isFromLink === true);
  }

  /** Like a merging `writeTogether`, but without bulk writes, so the rows stay cached. Requires `health.canBuffer`. */
  mergeInMemory(rows: RowGroup, durability: Durability, waiter: WriteWaiter): StoreResult | undefined {
    return this.#writeCached(rows, true, durability, waiter, false);
  }

  #writeCached(
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    isFromLink: boolean,
  ): StoreResult | undefined {
    const { addresses, objects } = rows;
    const pinned: number[] = [];
    const entries: number[] = [];
    let hasSpace = true;
    for (let index = 0; index < addresses.length; index++) {
      // Reserve space for the record, because all keys are allocated before any record is written.
      const entry = this.#known(addresses[index], objects[index].length + RECORD_TRAILER_BYTES);
      if (entry === undefined) break;
      if (this.health.isDiskShort && grows(entry?.record, objects[index])) hasSpace = false;
      entries.push(entry.id);
      // Pin the entry, because adding the next one could evict it.
      if (entry.pinned) continue;
      entry.pinned = true;
      pinned.push(entry.id);
    }
    let result: StoreResult | undefined;
    if (!hasSpace) result = this.health.refuse(DISK_FULL, waiter, merges);
    else if (entries.length === addresses.length) {
      result = this.#writer.writeTogether(entries, rows, merges, durability, waiter, isFromLink);
    }
    for (const id of pinned) this.#cache.table.moveTo(id, this.#walker).pinned = false;
    return result;
  }

  /**
   * Removes the key's record from memory and the store if it still has the version `fingerprint`. Used after handoff
   * and for reaping tombstones. `waiter` is called once the removal is stored. Returns false if the record has changed,
   * is not cached (`load` it), or is not persisted yet (retry later). If the current actor may have minted for the key,
   * the next dot starts a new epoch, unless the key `isReaped`: a later dot may then supersede all earlier ones.
   */
  drop(address: Address, fingerprint: number, waiter: WriteWaiter, isReaped = false): boolean {
    const entry = this.#cache.find(address);
    const record = entry?.record;
    if (this.health.isClosed || entry === undefined || record === undefined || !entry.isAtRest()) return false;
    if (versionFingerprint(record) !== fingerprint || this.#watermarks.isFlushed(address.db, record)) return false;
    // An actor that mints for a key is named in its trailer. A trailer from an earlier epoch shows that the current
    // actor has not.
    if (!isReaped && trailerIsActor(record, this.#identity.actorBytes)) this.#identity.requireNewEpoch();
    this.#writer.drop(entry, record, waiter);
    return true;
  }

  /** Overwrites the key's stored row with its cached record, if there is one. This repairs a damaged row. */
  storeAgain(address: Address): void {
    const entry = this.#cache.find(address);
    if (entry !== undefined && !this.health.isClosed) this.#writer.storeAgain(entry);
  }

  /**
   * Flushes the database in constant time: writes up to `counter` are no longer returned, accepted or counted. Their
   * records are removed later (see `flushedRows`). Future dots must have higher counters.
   */
  flushUpTo(db: number, counter: number): void {
    if (!this.#watermarks.raise(db, counter)) return;
    this.#parts.counts.clear(db);
    this.expiry.flushed(db);
    this.#parts.collections.flushed(db);
  }

  /** Returns the database's flush watermark, or 0 if it was never flushed. */
  flushedUpTo(db: number): number {
    return this.#watermarks.of(db);
  }

  /** Whether the key's current state, including a removal, is persisted with no write in flight. */
  isStored(address: Address): boolean {
    return this.#cache.find(address)?.isAtRest() !== false;
  }

  /** HOT PATH. Returns a remote object without its flushed versions, or undefined if none remain. */
  survivorsOf(db: number, object: ObjectBytes): ObjectBytes | undefined {
    return this.#watermarks.survivorsOf(db, object);
  }

  /** Drops flushed keys from the key filter, so that using them again needs no store read. */
  afterFlushSweep(removedRows: number): void {
    this.#parts.filterRebuilder.afterRemoval(removedRows);
  }

  /** Returns a sweeper for the flushed records still on this node. */
  flushedRows(): FlushedRows {
    return new FlushedRows(this.#store, this.damage, this.#cache, this.#parts.counts, this.#watermarks, {
      pendingOf: (partition) => this.scans.pendingOf(partition),
      removeFlushed: (entry, waiter) => this.#writer.removeFlushed(entry, waiter),
      replace: (entry, record, waiter) => this.#writer.install(entry, record, objectLength(record), LOG, waiter),
    });
  }

  /**
   * HOT PATH. Whether the local replica of the partition may serve reads. An incomplete one still accepts writes, but
   * would report keys that this node has acknowledged as absent.
   */
  serves(partition: Partition): boolean {
    return this.#withheld.size === 0 || !this.#withheld.has(partition);
  }

  /** Enables or disables reads of the partition, depending on whether it is complete. */
  setServes(partition: Partition, serves: boolean): void {
    if (serves) this.#withheld.delete(partition);
    else this.#withheld.add(partition);
  }

  /** Like `load`, but does not fill the cache, which suits scans. The waiter may be called synchronously. */
  readWithoutCaching(address: Address, waiter: LoadWaiter): void {
    this.#recovered.restore(address);
    const entry = this.#cache.find(address);
    const deliver = (record: Buffer | undefined): void =>
      waiter.loaded(undefined, record && this.#watermarks.survivorsOf(address.db, record));
    if (entry !== undefined && !entry.loading) deliver(entry.record);
    else if (entry === undefined && this.#cache.isAbsent(address)) deliver(undefined);
    else if (entry !== undefined || this.health.isClosed) this.load(address, waiter);
    else {
      this.#store.get(dataKey(address), (error, value) => {
        const reason = error?.message ?? (value && recordError(value));
        // Another operation may have cached and changed the key during the read.
        if (this.#cache.find(address) !== undefined) this.readWithoutCaching(address, waiter);
        else if (reason !== undefined) waiter.loaded({ code: 'StoreFailed', reason }, undefined);
        else deliver(value);
      });
    }
  }

  /** Sets the listener that is called synchronously when a key is created on this node. */
  onKeyAdded(listener: KeyAdded): void {
    this.#writer.keyAdded = listener;
  }

  /** Sets the listener for each row that is written or removed. Undefined removes it. */
  onRowChanged(listener: ChangeListener | undefined): void {
    this.#writer.rowChanged = listener;
  }

  /** Sets the listener for `purpose`, called synchronously for each written row. Undefined removes it. */
  onKeyWritten(
    purpose: 'waiting' | 'tracking' | 'sizes' | 'sites' | 'leases' | 'lease grants' | 'referrals',
    written: KeyWritten | undefined,
  ): void {
    this.#writer.setListener(purpose, written);
  }

  /** When this node's data was created. */
  get bornMs(): number {
    return this.#identity.bornMs;
  }

  /** See `Identity.hasRunBefore`. */
  get hasRunBefore(): boolean {
    return this.#identity.hasRunBefore;
  }

  /** See `RecordWriter.written`. */
  get written(): Readonly<RecordWriter['written']> {
    return this.#writer.written;
  }

  /** Whether writes are being tracked for client-side caching. */
  get isTracked(): boolean {
    return this.#writer.isTracked;
  }

  /** Memory limit of the cache, including keys and overhead. */
  get memoryBytesMax(): number {
    return this.#cache.bytesMax;
  }

  /** Changes the cache limit. Any excess is evicted gradually. */
  setMemoryLimit(bytesMax: number): void {
    resizeCache(this.#cache, bytesMax, this.#world.timers, () => this.health.isClosed);
  }

  /** Undefined if the store is on a disk. */
  get storeMemory(): StoreMemory | undefined {
    return this.#store.diskSpace.memory;
  }

  /** Whether all stored keys have been counted. */
  get warm(): boolean {
    return this.#parts.warmUp.warm;
  }

  /** Whether the warm-up has read all rows of the partition, and so has found any damage. */
  isWarm(partition: Partition): boolean {
    return this.#parts.warmUp.hasScanned(partition);
  }

  /** Resolves once `warm` (or once stopped). */
  whenWarm(): Promise<void> {
    return this.#parts.warmUp.whenWarm();
  }

  /** Writes all dirty entries now. Returns the first failure. */
  async writeDirty(): Promise<Failure | undefined> {
    const [queueFailure, bulkFailure] = await Promise.all([this.#parts.queue.writeDirty(), this.#store.whenWritten()]);
    return queueFailure ?? bulkFailure;
  }

  /** See `WriteQueue.afterAwaitedWrites`. */
  afterAwaitedWrites(waiter: WriteWaiter): StoreResult {
    return this.#parts.queue.afterAwaitedWrites(waiter);
  }

  /** Writes all dirty records and checkpoints the journal. Rejects with `StoreError`. */
  flush(): Promise<void> {
    return flushReplica(this.#parts);
  }

  /** See `verify.ts`. Returns undefined until the replica is warm, and once it is closed. */
  verify(stored: Iterable<StoreRow>): Verification | undefined {
    if (!this.warm || this.health.isClosed) return undefined;
    return verify(stored, { ...this.#parts, collections: this.#parts.collections.table });
  }

  stats(): ReplicaStats {
    return statsOf(this.#parts);
  }

  /**
   * Returns the key's entry, creating one if the key is known to be absent, or undefined if it must be loaded. Valid
   * until the next lookup.
   */
  #known(address: Address, recordBytes = 0): Entry | undefined {
    const entry = this.#cache.peek(address);
    if (entry !== undefined) return entry.loading ? undefined : entry;
    if (this.#recovered.restore(address)) return this.#known(address, recordBytes);
    return this.#cache.isAbsent(address) ? this.#cache.add(address, recordBytes) : undefined;
  }

  /** Queues a write until its key is loaded. */
  #hold(address: Address, write: HeldWrite): StoreResult {
    const refused = this.#loader.hold(address, write);
    return refused === undefined ? PENDING : this.health.refuse(refused, write.waiter, write.kind === 'merge');
  }
}
