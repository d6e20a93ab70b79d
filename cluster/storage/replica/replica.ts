/**
 * HOT PATH. The local replica of a node's partitions: a write-back record cache in front of the store.
 *
 * A cached record is always the latest. An uncached key is either known to be absent or must be loaded. A write updates
 * memory immediately, then waits for the store if its durability level requires it.
 */

import { copyOf, partOf } from '../../bytes/short-bytes.js';
import type { Failure } from '../../failure.js';
import type { Clock } from '../../ports/clock.js';
import { type Store, StoreError, type StoreMemory, type StoreRow } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type ObjectBytes, SIBLING_HEADER_BYTES, siblingValueBytes, type Written } from '../../versioning/codec.js';
import { clockBytes } from '../../versioning/collection.js';
import {
  hasKind,
  objectLength,
  sameObject,
  siblingCount,
  siblingsOffset,
  soleValue,
  versionFingerprint,
} from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { COLLECTION } from '../../versioning/kinds.js';
import type { RowGroup } from '../../versioning/row-group.js';
import { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import { KeyPrefetcher } from '../cache/key-prefetcher.js';
import { ENTRIES_MAX } from '../cache/limits.js';
import { ObjectCache } from '../cache/object-cache.js';
import {
  EXPIRING,
  isLiveRecord,
  RECORD_TRAILER_BYTES,
  recordError,
  trailerHasIncarnation,
  trailerIsActor,
  trailerOf,
} from '../cache/record.js';
import { SHARED_CHUNK_BYTES_MAX } from '../cache/record-memory.js';
import { type RecordObserver, UNOBSERVED } from '../cache/record-observer.js';
import { resizeCache } from '../cache/resize-cache.js';
import { Space } from '../cache/space.js';
import {
  BUFFER,
  type Durability,
  type HeldWrite,
  LOG,
  type LoadWaiter,
  PENDING,
  REFUSED,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../cache/waiters.js';
import { CollectionCounts } from '../counts/collection-counts.js';
import { ExpiredValues } from '../counts/expired-values.js';
import { ExpiryStats } from '../counts/expiry-stats.js';
import { KeyCounts, type KeyStats } from '../counts/key-counts.js';
import { SavedCounts } from '../counts/saved-counts.js';
import { decodeShutdownState, encodeShutdownState } from '../counts/shutdown-state.js';
import { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import { dataKey } from '../disk/layout.js';
import { Journal } from '../journal/journal.js';
import { JOURNAL_SHARE_MAX, JOURNALED_RECORD_MAX } from '../journal/limits.js';
import { RecoveredEntries } from '../journal/recovered-entries.js';
import type { RecoveredRows } from '../journal/recovered-rows.js';
import { WriteQueue } from '../journal/write-queue.js';
import { BulkWriteStore } from './bulk-write-store.js';
import { BulkWrites, type StoredRows } from './bulk-writes.js';
import { Elements } from './elements.js';
import { EndOfTick } from './end-of-tick.js';
import { FilterRebuilder } from './filter-rebuilder.js';
import { FlushedRows } from './flushed-rows.js';
import { KeyLoader } from './key-loader.js';
import { DIRTY_SHARE_MAX, JOURNAL_EXCESS_BYTES_MAX, PINNED_SHARE_MAX, SOON_MS } from './limits.js';
import { type KeyAdded, type KeyWritten, RecordWriter } from './record-writer.js';
import { ReplicaScans } from './replica-scans.js';
import { type Verification, verify } from './verify.js';
import { WarmUp } from './warm-up.js';

export type { Durability, LoadWaiter, StoreResult, WriteWaiter } from '../cache/waiters.js';
export { BUFFER, FSYNC, LOG, PENDING, REFUSED, STORED } from '../cache/waiters.js';
export type { KeyAdded } from './record-writer.js';
export { RECORD_TRAILER_BYTES };

type ReplicaWorld = Pick<World, 'clock' | 'timers' | 'random' | 'latencies' | 'log'>;

export interface ReplicaOptions {
  readonly partitionCount: number;
  /** Memory limit for the cache and write buffer, including keys and overhead. */
  readonly memoryBytesMax: number;
  readonly flushPeriodMs: number;
  /** Hash key that keeps clients from choosing colliding keys. */
  readonly secret: string;
  /** Clock that decides when expired values are permanently dropped. Defaults to `world.clock`. */
  readonly expiryClock?: Clock;
  /** Whether store reads of the partition are blocked (see `GatedStore`). Defaults to never. */
  readonly isGated?: (partition: Partition) => boolean;
}

/** Statistics for INFO. Byte and entry counts are current values; event counts are totals since startup. */
export interface ReplicaStats {
  readonly entries: number;
  readonly bytes: number;
  readonly dirtyEntries: number;
  readonly dirtyBytes: number;
  readonly loadsInFlight: number;
  readonly heldBytes: number;
  readonly evictions: number;
  readonly loads: number;
  readonly batches: number;
  readonly batchedRows: number;
  readonly journalBytes: number;
  readonly storeFailures: number;
  readonly refusedWrites: number;
  /** Whether writes that need more disk space are rejected. */
  readonly isDiskShort: boolean;
  readonly warm: boolean;
}

const TOO_MUCH_DIRTY: Failure = { code: 'Overloaded', reason: 'the store cannot keep up with writes' };
const CAN_NOT_WRITE: Failure = { code: 'StoreFailed', reason: 'the store can not write, and memory is full' };
export const DISK_FULL: Failure = {
  code: 'StoreFailed',
  reason: 'ENOSPC: the disk is nearly full, and only deletions are accepted',
  wroteNothing: true,
  isDiskFull: true,
};
const CLOSED: Failure = { code: 'StoreFailed', reason: 'the node is stopping' };

export class Replica {
  readonly #world: ReplicaWorld;
  readonly #store: BulkWriteStore;
  readonly #identity: Identity;
  readonly #cache: ObjectCache;
  readonly #walker: Entry;
  readonly #watermarks = new Watermarks();
  readonly #journal: Journal;
  readonly #recovered: RecoveredEntries;
  readonly #queue: WriteQueue;
  readonly #warmUp: WarmUp;
  readonly #loader: KeyLoader;
  readonly #endOfTick: EndOfTick;
  readonly #writer: RecordWriter;
  readonly #withheld = new Set<Partition>();
  readonly #counts: KeyCounts;
  readonly #collections: CollectionCounts;
  readonly #size: DataSize;
  readonly #savedCounts: SavedCounts;
  readonly #filterRebuilder: FilterRebuilder;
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
  /** Tells write listeners that the row comes from another site. */
  isMergingFromLink = false;
  /** Called when this replica may have missed a write that other nodes have stored. Resolves once it is recovered. */
  onMissedWrite: (isInDoubt?: boolean) => Promise<void> | undefined = () => undefined;
  /** A value with a later expiry cannot have expired yet, so reading it needs no clock check. */
  #soonMs = Number.POSITIVE_INFINITY;
  #refusedWrites = 0;
  /** Whether writes that this node may have led have yet to be recovered. */
  #lacksOwnWrites = false;
  #closed = false;

  /** `recovered` holds the journal rows found in `disk` after a crash. */
  constructor(
    world: ReplicaWorld,
    disk: Store,
    identity: Identity,
    options: ReplicaOptions,
    recovered: RecoveredRows,
    observer: RecordObserver = UNOBSERVED,
  ) {
    const { partitionCount, memoryBytesMax, flushPeriodMs, secret, expiryClock = world.clock } = options;
    const { isGated = () => false } = options;
    this.#world = world;
    const store = new BulkWriteStore(world, disk);
    this.#store = store;
    this.#identity = identity;
    this.#cache = new ObjectCache(partitionCount, memoryBytesMax, secret);
    this.#walker = this.#cache.table.walker();
    this.prefetcher = new KeyPrefetcher(this.#cache.table, this.#cache.index, this.#cache.next, observer);
    this.#counts = new KeyCounts(partitionCount);
    this.counts = this.#counts;
    this.#collections = new CollectionCounts(partitionCount, secret);
    this.#size = new DataSize(partitionCount);
    this.space = new Space(this.#cache, this.#size, world.random);
    this.#savedCounts = new SavedCounts(world, store, this.#counts, this.#watermarks, partitionCount);
    this.#filterRebuilder = new FilterRebuilder(world, store, this.#cache, partitionCount);
    this.expiry = new ExpiryStats(
      () => world.clock.nowMs(),
      (db) => this.#cache.entriesOf(db),
      (db, record) => this.#watermarks.isFlushed(db, record),
    );
    this.#journal = new Journal(
      this.#cache.table,
      partitionCount,
      // Without a disk, a journal would only keep replaced values in the store until the next checkpoint.
      () => (this.storeMemory === undefined ? this.#cache.bytesMax * JOURNAL_SHARE_MAX : 0),
      world.clock.monotonicUs(),
      {
        checkpointed: (entry) => this.#queue.checkpointed(entry),
        restore: (partition) => this.#recovered.restorePartition(partition),
      },
      recovered,
    );
    this.#recovered = new RecoveredEntries(world, recovered, this.#cache, this.#journal);
    this.#queue = new WriteQueue(world, disk, this.#cache, this.#journal, flushPeriodMs);
    const sorted = (partition: Partition) => this.#cache.elements.prepare(partition, world.timers);
    this.scans = new ReplicaScans(store, world, this.#cache, this.#queue, this.#watermarks, (partition) =>
      this.#recovered.restorePartition(partition),
    );
    this.#writer = new RecordWriter({
      clock: expiryClock,
      identity,
      observer,
      cache: this.#cache,
      watermarks: this.#watermarks,
      counts: this.#counts,
      collections: this.#collections,
      size: this.#size,
      expiry: this.expiry,
      journal: this.#journal,
      queue: this.#queue,
    });
    this.bulk = new BulkWrites({
      cache: this.#cache,
      collections: this.#collections,
      space: this.space,
      store,
      writer: this.#writer,
      restore: (address) => this.#recovered.restore(address),
      writeCached: (rows, merges, durability, waiter) => this.#writeCached(rows, merges, durability, waiter),
    });
    this.#endOfTick = new EndOfTick(world.timers);
    this.#loader = new KeyLoader(
      world,
      store,
      this.#cache,
      this.#endOfTick,
      (entry, write) => this.#applyHeld(entry, write),
      this.#watermarks,
      () => identity.requireNewEpoch(),
      () => void this.onMissedWrite(),
    );
    this.expired = new ExpiredValues({ ...world, clock: expiryClock }, store, this.#cache, this);
    this.elements = new Elements({
      clock: world.clock,
      store,
      cache: this.#cache,
      watermarks: this.#watermarks,
      collections: this.#collections,
      restore: (partition) => this.#recovered.restorePartition(partition),
      whenRestored: (partition) =>
        this.#recovered.whenRestored(partition)?.then(() => sorted(partition)) ?? sorted(partition),
    });
    this.#warmUp = new WarmUp(
      world,
      store,
      this.#cache,
      this.#counts,
      this.#size,
      this.#queue,
      this.elements.counting(observer),
      this.#watermarks,
      this.expired.stored,
      partitionCount,
      isGated,
      recovered.isEmpty,
    );
  }

  /**
   * Restores the counts from the previous run, for use until the warm-up recounts. Call after the flush watermarks are
   * known and before `start`.
   */
  restoreCounts(): Promise<void> {
    const { shutdownState } = this.#identity;
    for (const saved of shutdownState === undefined ? [] : decodeShutdownState(shutdownState).collections) {
      if (saved.flushedUpTo === this.flushedUpTo(saved.owner.db)) this.#collections.restore(saved);
    }
    return this.#savedCounts.restore();
  }

  /**
   * Starts background recovery and warm-up. They are CPU-heavy and not needed to serve clients, so call this last
   * during startup.
   */
  start(): void {
    this.#recovered.start(() => this.#warmUp.start());
    this.#savedCounts.start();
    this.#filterRebuilder.start();
  }

  /** Stops the background work and resolves pending `whenWarm` calls. */
  async stop(): Promise<void> {
    this.expired.stored.stop();
    this.#recovered.stop();
    this.#savedCounts.stop();
    await Promise.all([this.#filterRebuilder.stop(), this.#warmUp.stop()]);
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

  /** Whether the key is being read from the store, so that operations on it wait. */
  isLoading(address: Address): boolean {
    return this.#loader.loadsInFlight > 0 && this.#cache.peek(address)?.loading === true;
  }

  /** See `KeyLoader.afterHeldWrites`. */
  afterHeldWrites(done: () => void): void {
    this.#loader.afterHeldWrites(done);
  }

  /** Drops the entry's expired values. */
  dropExpired(entry: Entry): void {
    if (!this.#closed) this.#writer.dropExpired(entry);
  }

  /** Replaces a cached object with a smaller form of the same version. */
  shrink(address: Address, shrunk: (object: ObjectBytes) => ObjectBytes): void {
    const entry = this.#closed ? undefined : this.#cache.peek(address);
    if (entry !== undefined) this.#writer.shrink(entry, shrunk);
  }

  /** Call several times per second. The cached time lets most reads of expiring keys skip the clock. */
  updateTime(): void {
    const { clock } = this.#world;
    this.#cache.usage.nowUs = clock.monotonicUs();
    this.#soonMs = clock.nowMs() + SOON_MS;
  }

  /** Returns an object without its trailer, in memory that no write changes. It may have just been returned by `peek`. */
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
    if (this.#closed) this.#endOfTick.add(() => waiter.loaded(CLOSED, undefined));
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
   * superseded. All keys must be known to `peek`. With `isContinued`, they get the actor of an earlier call, or a later one.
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
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter);
    const entry = this.#known(address);
    if (this.#store.diskSpace.isLow && grows(entry?.record, object)) return this.#refuse(DISK_FULL, waiter);
    if (entry === undefined)
      return this.#hold(address, { kind: 'store', bytes: Buffer.from(object), durability, waiter });
    return this.#writer.install(entry, object, object.length, durability, waiter);
  }

  /**
   * Replaces `current`, just returned by `peek`, with the result of `encodeReplacing`, at BUFFER durability. Requires
   * `canBuffer`. The returned object is valid only in this tick.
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
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter, true);
    const entry = this.#known(address);
    if (this.#store.diskSpace.isLow && grows(entry?.record, object)) return this.#refuse(DISK_FULL, waiter, true);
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
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter, merges);
    this.isMergingFromLink = rows.isFromLink === true;
    const result = this.bulk.isBulk(rows)
      ? this.bulk.write(rows, merges, durability, waiter, stored)
      : this.#writeCached(rows, merges, durability, waiter);
    this.isMergingFromLink = false;
    return result;
  }

  /** Like a merging `writeTogether`, but never uses a bulk write, so the rows stay cached. Requires `canBuffer`. */
  mergeInMemory(rows: RowGroup, durability: Durability, waiter: WriteWaiter): StoreResult | undefined {
    return this.#writeCached(rows, true, durability, waiter);
  }

  #writeCached(rows: RowGroup, merges: boolean, durability: Durability, waiter: WriteWaiter): StoreResult | undefined {
    const { addresses, objects } = rows;
    const pinned: number[] = [];
    const entries: number[] = [];
    let hasSpace = true;
    for (let index = 0; index < addresses.length; index++) {
      // Reserve space for the record, because all keys are allocated before any record is written.
      const entry = this.#known(addresses[index], objects[index].length + RECORD_TRAILER_BYTES);
      if (entry === undefined) break;
      if (this.#store.diskSpace.isLow && grows(entry?.record, objects[index])) hasSpace = false;
      entries.push(entry.id);
      // Pin the entry, because adding the next one could evict it.
      if (entry.pinned) continue;
      entry.pinned = true;
      pinned.push(entry.id);
    }
    let result: StoreResult | undefined;
    if (!hasSpace) result = this.#refuse(DISK_FULL, waiter, merges);
    else if (entries.length === addresses.length) {
      result = this.#writer.writeTogether(entries, rows, merges, durability, waiter);
    }
    for (const id of pinned) this.#cache.table.moveTo(id, this.#walker).pinned = false;
    return result;
  }

  /**
   * Removes the key's record from memory and the store if it still has the version `fingerprint`. Used after handoff
   * and for reaping tombstones. `waiter` is called once the removal is stored. Returns false if the record has changed,
   * is not cached (`load` it), or is not persisted yet (retry later). If the current actor may have minted for the key,
   * the next dot starts a new epoch.
   */
  drop(address: Address, fingerprint: number, waiter: WriteWaiter): boolean {
    const entry = this.#cache.find(address);
    const record = entry?.record;
    if (this.#closed || entry === undefined || record === undefined || !entry.isAtRest()) return false;
    if (versionFingerprint(record) !== fingerprint || this.#watermarks.isFlushed(address.db, record)) return false;
    // An actor that mints for a key is named in its trailer. A trailer from an earlier epoch shows that the current
    // actor has not.
    if (trailerIsActor(record, this.#identity.actorBytes)) this.#identity.requireNewEpoch();
    this.#writer.drop(entry, record, waiter);
    return true;
  }

  /**
   * Flushes the database in constant time: writes up to `counter` are no longer returned, accepted or counted. Their
   * records are removed later (see `flushedRows`). Future dots must have higher counters.
   */
  flushUpTo(db: number, counter: number): void {
    if (!this.#watermarks.raise(db, counter)) return;
    this.#counts.clear(db);
    this.expiry.flushed(db);
    this.#collections.flushed(db);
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

  /** Returns a sweeper for the flushed records still on this node. */
  flushedRows(): FlushedRows {
    return new FlushedRows(this.#store, this.#world.log, this.#cache, this.#counts, this.#watermarks, {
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
    else if (entry !== undefined || this.#closed) this.load(address, waiter);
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

  /** Sets the listener for `purpose`, called synchronously for each written row. Undefined removes it. */
  onKeyWritten(purpose: 'waiting' | 'tracking' | 'sizes' | 'sites', written: KeyWritten | undefined): void {
    this.#writer.setListener(purpose, written);
  }

  /** See `RecordWriter.written`. */
  get written(): Readonly<RecordWriter['written']> {
    return this.#writer.written;
  }

  /** Whether writes are being tracked for client-side caching. */
  get isTracked(): boolean {
    return this.#writer.hasListener('tracking');
  }

  /** Memory limit of the cache, including keys and overhead. */
  get memoryBytesMax(): number {
    return this.#cache.bytesMax;
  }

  /** Changes the cache limit. Any excess is evicted gradually. */
  setMemoryLimit(bytesMax: number): void {
    resizeCache(this.#cache, bytesMax, this.#world.timers, () => this.#closed);
  }

  /**
   * HOT PATH. Backpressure: whether writes should wait for the store or for eviction to catch up, rather than risk
   * rejection. A failing store does not count, because other replicas can take the writes.
   */
  get isBacklogged(): boolean {
    if (this.#size.bytes >= this.space.bytesMax) return true;
    if (this.#queue.isFailing) return false;
    if (this.#journal.memoryBytes >= this.memoryBytesMax + JOURNAL_EXCESS_BYTES_MAX) return true;
    return this.#queue.dirtyBytes >= this.memoryBytesMax * PINNED_SHARE_MAX;
  }

  /** HOT PATH. Whether writes that need more disk space are rejected. */
  get isDiskShort(): boolean {
    return this.#store.diskSpace.isLow;
  }

  /** Undefined if the store is on a disk. */
  get storeMemory(): StoreMemory | undefined {
    return this.#store.diskSpace.memory;
  }

  /** HOT PATH. Whether this replica may lack even the writes that its node has led, after a full disk or a commit in doubt. */
  get mayLackOwnWrites(): boolean {
    return this.#lacksOwnWrites || this.isDiskShort;
  }

  /** Call when this node has not stored its own commit, which another node may have accepted. */
  noteCommitInDoubt(): void {
    this.#lackOwnWritesUntil(this.onMissedWrite(true));
  }

  /** Whether a write of the row would be rejected because the disk is nearly full. */
  lacksSpaceFor({ address, object }: { readonly address: Address; readonly object: ObjectBytes }): boolean {
    return this.isDiskShort && grows(this.#cache.peek(address)?.record, object);
  }

  /** Whether some records are only in memory because the store fails to write them. */
  get isStoreFailing(): boolean {
    return (this.#queue.isFailing && this.#queue.dirtyEntries > 0) || this.#store.isFailing;
  }

  /** HOT PATH. Whether a BUFFER write to a key known to `peek` would return STORED immediately. */
  get canBuffer(): boolean {
    return this.#writer.canBuffer && this.#refusal() === undefined && !this.#store.diskSpace.isLow;
  }

  /** Whether all stored keys have been counted. */
  get warm(): boolean {
    return this.#warmUp.warm;
  }

  /** Resolves once `warm` (or once stopped). */
  whenWarm(): Promise<void> {
    return this.#warmUp.whenWarm();
  }

  /** Writes all dirty entries now. Returns the first failure. */
  async writeDirty(): Promise<Failure | undefined> {
    const [queueFailure, bulkFailure] = await Promise.all([this.#queue.writeDirty(), this.#store.whenWritten()]);
    return queueFailure ?? bulkFailure;
  }

  /** Whether the store has failed to write the key's row or one of its element rows, so that a crash would undo that. */
  hasRejectedWrites(owner: Address): boolean {
    if (!this.isStoreFailing) return false;
    if (this.#cache.find(owner)?.durable === BUFFER) return true;
    for (const id of this.#cache.elements.of(owner.partition)) {
      const { address, durable } = this.#cache.table.at(id);
      if (durable === BUFFER && address.owner.name === owner.name) return true;
    }
    return false;
  }

  /** See `WriteQueue.afterAwaitedWrites`. */
  afterAwaitedWrites(waiter: WriteWaiter): StoreResult {
    return this.#queue.afterAwaitedWrites(waiter);
  }

  /** Writes all dirty records and checkpoints the journal. Rejects with `StoreError`. */
  async flush(): Promise<void> {
    await this.#recovered.finish();
    const failure = (await this.#queue.flush()) ?? (await this.#store.whenWritten());
    if (failure?.code === 'StoreFailed') throw new StoreError(failure.reason);
  }

  /**
   * Rejects further writes and loads, then flushes. Rejects with `StoreError` if something could not be written. A
   * clean shutdown is `close()`, then `identity.close()`, then `store.close()`.
   */
  async close(): Promise<void> {
    this.#closed = true;
    await this.stop();
    await this.#loader.whenIdle();
    try {
      await this.flush();
      await this.#savedCounts.save();
    } finally {
      this.#queue.stop();
      this.#store.stop();
    }
  }

  /** Returns what the next start need not recount, unless the store lacks some writes. Call after `close`. */
  shutdownState(saveTrees: () => Buffer): Buffer | undefined {
    if (this.#queue.dirtyEntries > 0 || !this.#store.isEmpty) return undefined;
    const collections = this.#collections.toSaved((db) => this.flushedUpTo(db));
    return encodeShutdownState({ collections, trees: this.isDiskShort ? Buffer.alloc(0) : saveTrees() });
  }

  /** See `verify.ts`. Returns undefined until the replica is warm, and once it is closed. */
  verify(stored: Iterable<StoreRow>): Verification | undefined {
    if (!this.warm || this.#closed) return undefined;
    return verify(stored, {
      cache: this.#cache,
      collections: this.#collections.table,
      counts: this.#counts,
      expiries: this.expired.stored,
      size: this.#size,
      store: this.#store,
      watermarks: this.#watermarks,
    });
  }

  stats(): ReplicaStats {
    return {
      entries: this.#cache.entries,
      bytes: this.#cache.bytes,
      dirtyEntries: this.#queue.dirtyEntries,
      dirtyBytes: this.#queue.dirtyBytes,
      loadsInFlight: this.#loader.loadsInFlight,
      heldBytes: this.#loader.heldBytes,
      evictions: this.#cache.evictions,
      loads: this.#loader.loads,
      batches: this.#queue.batches,
      batchedRows: this.#queue.rows,
      journalBytes: this.#journal.rowBytes,
      storeFailures: this.#queue.failures,
      refusedWrites: this.#refusedWrites,
      isDiskShort: this.isDiskShort,
      warm: this.#warmUp.warm,
    };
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

  #refusal(): Failure | undefined {
    if (this.#closed) return CLOSED;
    const { dirtyBytes, dirtyEntries } = this.#queue;
    if (dirtyBytes < this.memoryBytesMax * DIRTY_SHARE_MAX && dirtyEntries < ENTRIES_MAX) return undefined;
    // If the store is failing, other nodes can take the write. If it is only slow, they are probably overloaded too.
    return this.#queue.isFailing ? CAN_NOT_WRITE : TOO_MUCH_DIRTY;
  }

  #lackOwnWritesUntil(recovered: Promise<void> | undefined): void {
    if (recovered === undefined || this.#lacksOwnWrites) return;
    this.#lacksOwnWrites = true;
    void recovered.then(() => {
      this.#lacksOwnWrites = false;
    });
  }

  /** A merge comes from another node. Other writes begin here, and are not replicated if they are rejected. */
  #refuse(failure: Failure, waiter: WriteWaiter, isMerge = false): typeof REFUSED {
    this.#refusedWrites++;
    const recovered = isMerge ? this.onMissedWrite() : undefined;
    if (failure === DISK_FULL) this.#lackOwnWritesUntil(recovered);
    this.#endOfTick.add(() => waiter.stored(failure));
    return REFUSED;
  }

  /** Queues a write until its key is loaded. */
  #hold(address: Address, write: HeldWrite): StoreResult {
    const refused = this.#loader.hold(address, write);
    return refused === undefined ? PENDING : this.#refuse(refused, write.waiter, write.kind === 'merge');
  }

  #applyHeld(entry: Entry, { kind, bytes, durability, waiter }: HeldWrite): StoreResult {
    if (kind === 'merge') return this.#writer.merge(entry, bytes, durability, waiter);
    // The database was flushed while the write waited.
    if (this.#watermarks.isFlushed(entry.db, bytes)) return STORED;
    return this.#writer.install(entry, bytes, bytes.length, durability, waiter);
  }
}

/** Whether writing `object` may need more disk space than the key's current record. */
export function grows(held: ObjectBytes | undefined, object: ObjectBytes): boolean {
  if (!isLiveRecord(object)) return false;
  if (held === undefined) return true;
  // A commit that is being completed sends its rows again.
  if (sameObject(held, object)) return false;
  const growth = payloadBytes(object) - payloadBytes(held);
  // A large value is appended before the old one's space is reclaimed. Allow that only when it removes elements.
  const isRemoval = growth < 0 && hasKind(object, COLLECTION);
  return growth > 0 || (objectLength(object) > JOURNALED_RECORD_MAX && !isRemoval);
}

/** The object's size without version vectors and its history, which can grow even when a write only removes or expires data. */
function payloadBytes(object: ObjectBytes): number {
  const at = siblingsOffset(object);
  if (siblingCount(object) !== 1) return objectLength(object) - at;
  const collection = soleValue(object, COLLECTION);
  return SIBLING_HEADER_BYTES + siblingValueBytes(object, at) - (collection === undefined ? 0 : clockBytes(collection));
}
