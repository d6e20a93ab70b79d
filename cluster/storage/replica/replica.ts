/**
 * HOT PATH. A node's copy of its partitions: the records in memory, and the way of each to the store and back.
 *
 * A record that is here is the latest; what is not here is known to be absent or has to be loaded. A write
 * changes memory at once and then, as its durability asks, waits for the store.
 */

import type { Failure } from '../../failure.js';
import type { Clock } from '../../ports/clock.js';
import { type Store, StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { CLOCK_ENTRY_BYTES, type ObjectBytes } from '../../versioning/codec.js';
import { clockBytes } from '../../versioning/collection.js';
import {
  clockEntryCount,
  newestKind,
  objectLength,
  siblingsOffset,
  storedValue,
  versionFingerprint,
  type Written,
} from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { COLLECTION } from '../../versioning/kinds.js';
import type { RowGroup } from '../../versioning/row-group.js';
import { boundCache } from '../cache/bound-cache.js';
import { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import { KeysAhead } from '../cache/keys-ahead.js';
import { ENTRIES_MAX } from '../cache/limits.js';
import { ObjectCache } from '../cache/object-cache.js';
import {
  EXPIRING,
  isLiveRecord,
  noteIsActor,
  noteIsOfLife,
  noteOf,
  RECORD_NOTE_BYTES,
  recordFault,
} from '../cache/record.js';
import { type RecordObserver, UNOBSERVED } from '../cache/record-observer.js';
import { Space } from '../cache/space.js';
import {
  type Durability,
  type HeldWrite,
  LOG,
  type LoadWaiter,
  PENDING,
  REFUSED,
  STORED,
  type StoreAnswer,
  type WriteWaiter,
} from '../cache/waiters.js';
import { Collections } from '../counts/collections.js';
import { ExpiredValues } from '../counts/expired-values.js';
import { ExpiryFigures } from '../counts/expiry-figures.js';
import { decodeKept, encodeKept } from '../counts/kept-counts.js';
import { KeyCounts, type KeyFigures } from '../counts/key-counts.js';
import { SavedCounts } from '../counts/saved-counts.js';
import { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import { dataKey } from '../disk/layout.js';
import { Journal } from '../journal/journal.js';
import { JOURNAL_SHARE_MAX, JOURNALED_RECORD_MAX } from '../journal/limits.js';
import { RecoveredEntries } from '../journal/recovered-entries.js';
import type { RecoveredRows } from '../journal/recovered-rows.js';
import { WriteQueue } from '../journal/write-queue.js';
import { Elements } from './elements.js';
import { EndOfTurn } from './end-of-turn.js';
import { FilterRenewal } from './filter-renewal.js';
import { FlushedRows } from './flushed-rows.js';
import { KeyLoader } from './key-loader.js';
import { DIRTY_SHARE_MAX, HELD_FAST_SHARE_MAX, SOON_MS } from './limits.js';
import { Lots, type StoredRows } from './lots.js';
import { PassingRows } from './passing-rows.js';
import { type KeyCame, type KeyWritten, RecordWriter } from './record-writer.js';
import { ReplicaScans } from './replica-scans.js';
import { WarmUp } from './warm-up.js';

export type { Durability, LoadWaiter, StoreAnswer, WriteWaiter } from '../cache/waiters.js';
export { BUFFER, FSYNC, LOG, PENDING, REFUSED, STORED } from '../cache/waiters.js';
export type { KeyCame } from './record-writer.js';
export { RECORD_NOTE_BYTES };

type ReplicaWorld = Pick<World, 'clock' | 'timers' | 'random' | 'latencies' | 'log'>;

export interface ReplicaOptions {
  readonly partitionCount: number;
  /** Bound of the object cache and buffer, keys and bookkeeping included. */
  readonly memoryBytesMax: number;
  readonly flushPeriodMs: number;
  /** What clients do not know: so they can't choose keys that are slow to find. */
  readonly secret: string;
  /** By which values that have expired are let go of for good; not given: that of the world. */
  readonly expiryClock?: Clock;
  /** Whether reads of the store have to wait where they are of this partition; not given: nowhere. */
  readonly isHeldBack?: (partition: Partition) => boolean;
}

/** Figures for INFO. Bytes and entries are of this moment, the others since the start. */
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
  /** Whether writes that need more room are refused. */
  readonly isDiskShort: boolean;
  readonly warm: boolean;
}

const TOO_MUCH_DIRTY: Failure = { code: 'Overloaded', reason: 'the store does not keep up with the writes' };
const CAN_NOT_WRITE: Failure = { code: 'StoreFailed', reason: 'the store can not write, and memory is full' };
export const DISK_FULL: Failure = {
  code: 'StoreFailed',
  reason: 'ENOSPC: the disk is nearly full, and takes only deletions',
  wroteNothing: true,
  lacksRoom: true,
};
const CLOSED: Failure = { code: 'StoreFailed', reason: 'the node is stopping' };

export class Replica {
  readonly #world: ReplicaWorld;
  readonly #store: PassingRows;
  readonly #identity: Identity;
  readonly #cache: ObjectCache;
  readonly #walker: Entry;
  readonly #watermarks = new Watermarks();
  readonly #journal: Journal;
  readonly #recovered: RecoveredEntries;
  readonly #queue: WriteQueue;
  readonly #warmUp: WarmUp;
  readonly #loader: KeyLoader;
  readonly #endOfTurn: EndOfTurn;
  readonly #writer: RecordWriter;
  readonly #withheld = new Set<Partition>();
  readonly #counts: KeyCounts;
  readonly #collections: Collections;
  readonly #size: DataSize;
  readonly #savedCounts: SavedCounts;
  readonly #filterRenewal: FilterRenewal;
  /** How many keys there are. */
  readonly counts: KeyFigures;
  /** Of keys that expire. */
  readonly expiry: ExpiryFigures;
  /** Lets go of values whose time is over. */
  readonly expired: ExpiredValues;
  /** How much room keys take, and which may go. */
  readonly space: Space;
  readonly scans: ReplicaScans;
  /** Of collections, in order. */
  readonly elements: Elements;
  readonly lots: Lots;
  /** To be told of keys that requests will ask for soon, where there are several of them. */
  readonly ahead: KeysAhead;
  /** What expires later can't have expired. */
  #soonMs = Number.POSITIVE_INFINITY;
  #refusedWrites = 0;
  #closed = false;

  /** `recovered`: what a crash has left in the journal of `disk`. */
  constructor(
    world: ReplicaWorld,
    disk: Store,
    identity: Identity,
    options: ReplicaOptions,
    recovered: RecoveredRows,
    observer: RecordObserver = UNOBSERVED,
  ) {
    const { partitionCount, memoryBytesMax, flushPeriodMs, secret, expiryClock = world.clock } = options;
    const { isHeldBack = () => false } = options;
    this.#world = world;
    const store = new PassingRows(world, disk);
    this.#store = store;
    this.#identity = identity;
    this.#cache = new ObjectCache(partitionCount, memoryBytesMax, secret);
    this.#walker = this.#cache.table.walker();
    this.ahead = new KeysAhead(this.#cache.table, this.#cache.index, this.#cache.next, observer);
    this.#counts = new KeyCounts(partitionCount);
    this.counts = this.#counts;
    this.#collections = new Collections(partitionCount);
    this.#size = new DataSize(partitionCount);
    this.space = new Space(this.#cache, this.#size, world.random);
    this.#savedCounts = new SavedCounts(world, store, this.#counts, this.#watermarks, partitionCount);
    this.#filterRenewal = new FilterRenewal(world, store, this.#cache, partitionCount);
    this.expiry = new ExpiryFigures(
      () => world.clock.nowMs(),
      (db) => this.#cache.entriesOf(db),
    );
    this.#journal = new Journal(
      this.#cache.table,
      partitionCount,
      () => this.#cache.bytesMax * JOURNAL_SHARE_MAX,
      world.clock.monotonicUs(),
      {
        settled: (entry) => this.#queue.settled(entry),
        bringIn: (partition) => this.#recovered.bringInPartition(partition),
      },
      recovered,
    );
    this.#recovered = new RecoveredEntries(world, recovered, this.#cache, this.#journal);
    this.#queue = new WriteQueue(world, disk, this.#cache, this.#journal, flushPeriodMs);
    const sorted = (partition: Partition) => this.#cache.elements.prepare(partition, world.timers);
    this.scans = new ReplicaScans(
      store,
      world,
      this.#cache,
      this.#queue,
      this.#watermarks,
      (partition) => this.#recovered.bringInPartition(partition),
      partitionCount,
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
    this.lots = new Lots({
      cache: this.#cache,
      collections: this.#collections,
      space: this.space,
      store,
      writer: this.#writer,
      bringIn: (address) => this.#recovered.bringIn(address),
      keep: (rows, merges, durability, waiter) => this.#keepTogether(rows, merges, durability, waiter),
    });
    this.#endOfTurn = new EndOfTurn(world.timers);
    this.#loader = new KeyLoader(
      world,
      store,
      this.#cache,
      this.#endOfTurn,
      (entry, write) => this.#applyHeld(entry, write),
      this.#watermarks,
      () => identity.objectsLeave(),
    );
    this.expired = new ExpiredValues({ ...world, clock: expiryClock }, store, this.#cache, this);
    this.elements = new Elements({
      clock: world.clock,
      store,
      cache: this.#cache,
      watermarks: this.#watermarks,
      collections: this.#collections,
      bringIn: (partition) => this.#recovered.bringInPartition(partition),
      restored: (partition) => this.#recovered.restored(partition)?.then(() => sorted(partition)) ?? sorted(partition),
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
      isHeldBack,
      recovered.isEmpty,
    );
  }

  /**
   * Takes note of how many keys there were when this node ran last, for as long as they are not counted. To be called when it is known
   * what was flushed, and before `start`.
   */
  recallCounts(): Promise<void> {
    const { left } = this.#identity;
    for (const kept of left === undefined ? [] : decodeKept(left)) {
      if (kept.flushedUpTo === this.flushedUpTo(kept.owner.db)) this.#collections.recall(kept);
    }
    return this.#savedCounts.recall();
  }

  /** Begins to read what is stored, behind. It takes the processor, and clients are served without: whoever opens a node does all else first. */
  start(): void {
    this.#recovered.start(() => this.#warmUp.start());
    this.#savedCounts.start();
    this.#filterRenewal.start();
  }

  /** Ends that, wherever it is. Whoever waits for `whenWarm` waits no more. */
  async stop(): Promise<void> {
    this.expired.stored.stop();
    this.#recovered.stop();
    this.#savedCounts.stop();
    await Promise.all([this.#filterRenewal.stop(), this.#warmUp.stop()]);
  }

  /**
   * The object if known without the store (the note may follow its bytes), without the values that have expired; null: known to be
   * absent; undefined: ask `load`.
   * Its bytes are good for this turn: a later write of the key may take their place.
   */
  peek(address: Address): ObjectBytes | null | undefined {
    const entry = this.#cache.glimpse(address);
    if (entry === undefined) {
      // Left to `load`, which answers later, it would be known to the next request of the same turn, which would run first.
      if (this.#recovered.bringIn(address)) return this.peek(address);
      return this.#cache.isAbsent(address) ? null : undefined;
    }
    if (entry.loading) return undefined;
    entry.referenced = true;
    entry.usage = this.#cache.usage.used(entry.usage);
    let { record } = entry;
    if (entry.standing === EXPIRING && record !== undefined && firstExpiryMs(record) <= this.#soonMs) {
      this.letGoOfExpired(entry);
      record = entry.record;
    }
    return record === undefined ? null : (this.#watermarks.survivorsOf(address.db, record) ?? null);
  }

  /** Whether the key is being read from the store, so that operations on it wait. */
  isLoading(address: Address): boolean {
    return this.#loader.loadsInFlight > 0 && this.#cache.glimpse(address)?.loading === true;
  }

  /** Lets go of what has expired by now of the entry. */
  letGoOfExpired(entry: Entry): void {
    if (!this.#closed) this.#writer.letGoOfExpired(entry);
  }

  /** To be called some times a second: most reads of keys with an expiry then need not look at the clock. */
  noteTime(): void {
    const { clock } = this.#world;
    this.#cache.usage.nowUs = clock.monotonicUs();
    this.#soonMs = clock.nowMs() + SOON_MS;
  }

  /** `versionFingerprint` of the object that `peek` just gave for the key: worked out once for each record. */
  fingerprint(address: Address, object: ObjectBytes): number {
    const entry = this.#cache.glimpse(address);
    if (entry === undefined || !entry.isRecord(object)) return versionFingerprint(object);
    if (entry.fingerprint === 0) entry.fingerprint = versionFingerprint(object) | 0;
    return entry.fingerprint >>> 0;
  }

  /**
   * Reads the key from the store into the cache. The waiter is called exactly once, later; while it runs, `peek` of the
   * key is certain. Loads of one key share a read.
   */
  load(address: Address, waiter: LoadWaiter): void {
    if (this.#closed) this.#endOfTurn.add(() => waiter.loaded(CLOSED, undefined));
    else {
      this.#recovered.bringIn(address);
      this.#loader.load(address, waiter);
    }
  }

  /**
   * The actor to mint a dot under for the key whose object is `object`, as `peek` just gave it. An actor may mint for a
   * key only while this node has held the key without a gap since the actor's first dot there; the note says since when.
   */
  mintingActor(object: ObjectBytes | null): Buffer {
    const actor = this.#identity.actorBytes;
    if (object === null || noteIsActor(object, actor)) return actor;
    return noteIsOfLife(object, actor) ? noteOf(object) : actor;
  }

  /**
   * From now on this node mints for these keys under a new actor. What somebody may yet write under the present one then stands
   * beside it, and does not count as replaced. All keys must be known without the store.
   */
  mintAnew(addresses: readonly Address[]): void {
    this.#identity.objectsLeave();
    for (const address of addresses) {
      const entry = this.#cache.find(address);
      if (entry !== undefined && !entry.loading) this.#writer.renewNote(entry, this.#identity.actorBytes);
    }
  }

  /**
   * Replaces what is held of a key by `object`, which was made from what `peek` gave in this turn, and is copied.
   */
  store(address: Address, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreAnswer {
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter);
    const entry = this.#known(address);
    if (this.#store.room.isShort && grows(entry, object)) return this.#refuse(DISK_FULL, waiter);
    if (entry === undefined)
      return this.#hold(address, { kind: 'store', bytes: Buffer.from(object), durability, waiter });
    return this.#writer.install(entry, object, object.length, durability, waiter);
  }

  /**
   * Replaces `current`, as `peek` just gave it, by what `encodeReplacing` makes of it, with the durability BUFFER, while this
   * `takesAtOnce`. Gives the object: its bytes are good for this turn.
   */
  replace(
    address: Address,
    current: ObjectBytes | null,
    actor: Buffer,
    counter: number,
    written: Written,
  ): ObjectBytes {
    const entry = this.#known(address);
    if (entry === undefined) throw new Error('a key was replaced that is not known');
    return this.#writer.replace(entry, current ?? undefined, actor, counter, written);
  }

  /**
   * Merges `object`, which came from elsewhere, into the key's record. A record that must be read first is; writes to
   * one key take effect in the order of the calls. `object` is copied.
   */
  merge(address: Address, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreAnswer {
    // Flushed before it came: there is nothing to keep.
    if (this.#watermarks.isFlushed(address.db, object)) return STORED;
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter);
    const entry = this.#known(address);
    if (this.#store.room.isShort && grows(entry, object)) return this.#refuse(DISK_FULL, waiter);
    if (entry !== undefined) return this.#writer.merge(entry, object, durability, waiter);
    return this.#hold(address, { kind: 'merge', bytes: Buffer.from(object), durability, waiter });
  }

  /**
   * Writes objects of several keys in one step: nobody reads some of them without the others. If they are whole, neither does
   * a start after a crash. `merges`: they came from elsewhere, as for `merge`; otherwise they replace what is held, as for
   * `store`. Undefined: nothing was written, because some of the keys must be loaded first (`whenKnown`). `stored`: what `lots.read` has
   * just found.
   */
  writeTogether(
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    stored?: StoredRows,
  ): StoreAnswer | undefined {
    const refused = this.#refusal();
    if (refused !== undefined) return this.#refuse(refused, waiter);
    if (this.lots.isLot(rows)) return this.lots.write(rows, merges, durability, waiter, stored);
    return this.#keepTogether(rows, merges, durability, waiter);
  }

  /** As `writeTogether` with `merges`, while this `takesAtOnce`. The rows stay in memory, however many they are. */
  mergeInMemory(rows: RowGroup, durability: Durability, waiter: WriteWaiter): StoreAnswer | undefined {
    return this.#keepTogether(rows, true, durability, waiter);
  }

  #keepTogether(rows: RowGroup, merges: boolean, durability: Durability, waiter: WriteWaiter): StoreAnswer | undefined {
    const { addresses, objects } = rows;
    const pinned: number[] = [];
    const entries: number[] = [];
    let hasRoom = true;
    for (let index = 0; index < addresses.length; index++) {
      // The keys come first, and then the records.
      const entry = this.#known(addresses[index], objects[index].length + RECORD_NOTE_BYTES);
      if (entry === undefined) break;
      if (this.#store.room.isShort && grows(entry, objects[index])) hasRoom = false;
      entries.push(entry.id);
      // A new entry may push others out of memory.
      if (entry.pinned) continue;
      entry.pinned = true;
      pinned.push(entry.id);
    }
    let answer: StoreAnswer | undefined;
    if (!hasRoom) answer = this.#refuse(DISK_FULL, waiter);
    else if (entries.length === addresses.length) {
      answer = this.#writer.writeTogether(entries, rows, merges, durability, waiter);
    }
    for (const id of pinned) this.#cache.table.moveTo(id, this.#walker).pinned = false;
    return answer;
  }

  /**
   * Takes the record of a key out of this node, memory and store, if it still has `fingerprint` (of its version): the copy
   * was handed to its owners, or was a tombstone past its grace. `waiter` hears when the store has done it. Answers
   * whether it is being done: not where the record is another by now, is not known without the store (`load` it), or is
   * not in the store yet (ask again later). Where this actor may have minted for the key, the next dot begins a new epoch.
   */
  drop(address: Address, fingerprint: number, waiter: WriteWaiter): boolean {
    const entry = this.#cache.find(address);
    const record = entry?.record;
    if (this.#closed || entry === undefined || record === undefined || !entry.isAtRest()) return false;
    if (versionFingerprint(record) !== fingerprint || this.#watermarks.isFlushed(address.db, record)) return false;
    // Whoever mints for a key under an actor has its note there: a note of an earlier epoch says that this one has not.
    if (noteIsActor(record, this.#identity.actorBytes)) this.#identity.objectsLeave();
    this.#writer.drop(entry, record, waiter);
    return true;
  }

  /**
   * The database is flushed up to this counter: from now on nothing that was written before is shown, taken or counted.
   * What is in memory and in the store leaves later (`flushedRows`). The counters of dots to come must be above. Takes no longer
   * with more keys.
   */
  flushUpTo(db: number, counter: number): void {
    if (!this.#watermarks.raise(db, counter)) return;
    this.#counts.clear(db);
    this.#collections.flushed(db);
  }

  /** The counter up to which the database was flushed; 0: never. */
  flushedUpTo(db: number): number {
    return this.#watermarks.of(db);
  }

  /** Whether the store has what memory knows of the key, be it that there is nothing, and no write is under way. */
  isStored(address: Address): boolean {
    return this.#cache.find(address)?.isAtRest() !== false;
  }

  /** HOT PATH. What flushes have left of an object that came from elsewhere; undefined: nothing. */
  survivorsOf(db: number, object: ObjectBytes): ObjectBytes | undefined {
    return this.#watermarks.survivorsOf(db, object);
  }

  /** What has been flushed, and has yet to leave this node. */
  flushedRows(): FlushedRows {
    return new FlushedRows(this.#store, this.#world.log, this.#cache, this.#counts, this.#watermarks, {
      unsettledOf: (partition) => this.scans.unsettledOf(partition),
      leave: (entry, waiter) => this.#writer.leave(entry, waiter),
      replace: (entry, record, waiter) => this.#writer.install(entry, record, objectLength(record), LOG, waiter),
    });
  }

  /**
   * HOT PATH. Whether this copy of the partition may stand for what this node has acknowledged. One that may not takes
   * writes, but is not read: it would show keys as absent that this node once held.
   */
  serves(partition: Partition): boolean {
    return this.#withheld.size === 0 || !this.#withheld.has(partition);
  }

  /** The copy of the partition is incomplete (or, with `serves`, no longer is). */
  setServes(partition: Partition, serves: boolean): void {
    if (serves) this.#withheld.delete(partition);
    else this.#withheld.add(partition);
  }

  /**
   * What is held of a key, as for `load`, but the cache stays as it is: for who looks through many keys. The waiter may be
   * called within the call.
   */
  glance(address: Address, waiter: LoadWaiter): void {
    this.#recovered.bringIn(address);
    const entry = this.#cache.find(address);
    const give = (record: Buffer | undefined): void =>
      waiter.loaded(undefined, record && this.#watermarks.survivorsOf(address.db, record));
    if (entry !== undefined && !entry.loading) give(entry.record);
    else if (entry === undefined && this.#cache.isAbsent(address)) give(undefined);
    else if (entry !== undefined || this.#closed) this.load(address, waiter);
    else {
      this.#store.get(dataKey(address), (error, value) => {
        const fault = error?.message ?? (value && recordFault(value));
        // Somebody else may have brought it into memory meanwhile, and changed it there.
        if (this.#cache.find(address) !== undefined) this.glance(address, waiter);
        else if (fault !== undefined) waiter.loaded({ code: 'StoreFailed', reason: fault }, undefined);
        else give(value);
      });
    }
  }

  /** From now on `came` hears of each key that this node did not hold before, within the call that brings it. */
  onKeyCame(came: KeyCame): void {
    this.#writer.keyCame = came;
  }

  /** From now on `written` hears of each row that is written, within the call, for that purpose. Undefined: nobody does. */
  onKeyWritten(purpose: 'waiting' | 'tracking' | 'sizes', written: KeyWritten | undefined): void {
    this.#writer.hear(purpose, written);
  }

  /** Whether somebody hears of each write because clients cache keys. */
  get isTracked(): boolean {
    return this.#writer.isHeard('tracking');
  }

  /** What objects in memory may take, keys and bookkeeping included. */
  get memoryBytesMax(): number {
    return this.#cache.bytesMax;
  }

  /** Holds from now on; what is too much leaves memory a bit in each turn. */
  boundMemory(bytesMax: number): void {
    boundCache(this.#cache, bytesMax, this.#world.timers, () => this.#closed);
  }

  /**
   * HOT PATH. Whether so much waits for the store, or for keys to be evicted, that further writes had better wait too, before they
   * would be refused. Not where the store fails: others can take them.
   */
  get isBehind(): boolean {
    if (this.#size.bytes >= this.space.bytesMax) return true;
    return this.#queue.dirtyBytes >= this.memoryBytesMax * HELD_FAST_SHARE_MAX && !this.#queue.isFailing;
  }

  /** HOT PATH. Whether writes that need more room are refused. */
  get isDiskShort(): boolean {
    return this.#store.room.isShort;
  }

  /** HOT PATH. Whether a write of a key that `peek` knows is STORED at once where its durability is BUFFER. */
  get takesAtOnce(): boolean {
    return this.#writer.takesAtOnce && this.#refusal() === undefined && !this.#store.room.isShort;
  }

  /** Whether all stored keys have been counted. */
  get warm(): boolean {
    return this.#warmUp.warm;
  }

  /** Resolves once `warm` (or once stopped). */
  whenWarm(): Promise<void> {
    return this.#warmUp.whenWarm();
  }

  /** Writes all that is dirty now. Returns the first failure. */
  async writeDirty(): Promise<Failure | undefined> {
    const [ofEntries, ofLots] = await Promise.all([this.#queue.writeDirty(), this.#store.whenWritten()]);
    return ofEntries ?? ofLots;
  }

  /** Writes all that is dirty now, and settles the journal. Rejects with `StoreError`. */
  async flush(): Promise<void> {
    await this.#recovered.finish();
    const failure = (await this.#queue.flush()) ?? (await this.#store.whenWritten());
    if (failure?.code === 'StoreFailed') throw new StoreError(failure.reason);
  }

  /**
   * Refuses further writes and loads, and flushes. Rejects with `StoreError` if something could not be written. An orderly
   * stop is `close()`, then `identity.close()`, then `store.close()`.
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

  /** What the next start need not count. To be called after `close`. */
  keptCounts(): Buffer | undefined {
    const isStored = this.#queue.dirtyEntries === 0 && this.#store.isEmpty;
    const kept = isStored ? this.#collections.kept((db) => this.flushedUpTo(db)) : [];
    return kept.length === 0 ? undefined : encodeKept(kept);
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

  /** The entry of a key of which it is known what is stored, made if the key is absent, and good until the next look; undefined: it must be loaded. */
  #known(address: Address, recordBytes = 0): Entry | undefined {
    const entry = this.#cache.glimpse(address);
    if (entry !== undefined) return entry.loading ? undefined : entry;
    if (this.#recovered.bringIn(address)) return this.#known(address, recordBytes);
    return this.#cache.isAbsent(address) ? this.#cache.add(address, recordBytes) : undefined;
  }

  #refusal(): Failure | undefined {
    if (this.#closed) return CLOSED;
    const { dirtyBytes, dirtyEntries } = this.#queue;
    if (dirtyBytes < this.memoryBytesMax * DIRTY_SHARE_MAX && dirtyEntries < ENTRIES_MAX) return undefined;
    // Others can take what this node can't; where the store is only slow, they are as busy.
    return this.#queue.isFailing ? CAN_NOT_WRITE : TOO_MUCH_DIRTY;
  }

  #refuse(failure: Failure, waiter: WriteWaiter): typeof REFUSED {
    this.#refusedWrites++;
    this.#endOfTurn.add(() => waiter.stored(failure));
    return REFUSED;
  }

  /** A write to a key that has to be read first. */
  #hold(address: Address, write: HeldWrite): StoreAnswer {
    const refused = this.#loader.hold(address, write);
    return refused === undefined ? PENDING : this.#refuse(refused, write.waiter);
  }

  #applyHeld(entry: Entry, { kind, bytes, durability, waiter }: HeldWrite): StoreAnswer {
    if (kind === 'merge') return this.#writer.merge(entry, bytes, durability, waiter);
    // Flushed while it waited.
    if (this.#watermarks.isFlushed(entry.db, bytes)) return STORED;
    return this.#writer.install(entry, bytes, bytes.length, durability, waiter);
  }
}

/** Whether `object` may need more room than what is held of its key. */
function grows(entry: Entry | undefined, object: ObjectBytes): boolean {
  if (!isLiveRecord(object)) return false;
  const held = entry?.record;
  if (held === undefined) return true;
  const more = bytesSaid(object) - bytesSaid(held);
  // A long value gets room of its own before that of the old one is given back. Only to remove elements is worth that.
  const isRemoval = more < 0 && newestKind(object) === COLLECTION;
  return more > 0 || (objectLength(object) > JOURNALED_RECORD_MAX && !isRemoval);
}

/** Without clocks: whoever removes an element may have to add itself to them. */
function bytesSaid(object: ObjectBytes): number {
  const bytes = objectLength(object) - clockEntryCount(object) * CLOCK_ENTRY_BYTES;
  return newestKind(object) === COLLECTION ? bytes - clockBytes(storedValue(object, siblingsOffset(object))) : bytes;
}
