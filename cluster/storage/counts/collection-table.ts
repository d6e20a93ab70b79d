/**
 * Holds the counts of each large collection, either *unpacked* on the heap or *packed* outside it. A lookup unpacks
 * them, so callers see no difference. They cannot be evicted, because a collection without counts is empty.
 */
import { Address, DB_COUNT, parseAddressName } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { KeyHash } from '../cache/key-hash.js';
import type { ChangedRows } from './changed-rows.js';
import type { Collection } from './collection.js';
import { fromPacked, toPacked } from './collection-forms.js';
import { PACKED_PER_STEP } from './limits.js';
import { PackedCounts } from './packed-counts.js';

export type CollectionUpkeep = Pick<
  CollectionTable,
  'due' | 'isDue' | 'markClean' | 'pack' | 'packAll' | 'peek' | 'unpackedCount'
>;

type Owner = Pick<Address, 'partition' | 'db' | 'name'>;

/** The collections of a partition, by the address name of their key. */
interface Shard {
  readonly unpacked: Map<string, Collection>;
  packed: PackedCounts | undefined;
  /**
   * The trackers of packed collections. A tracker that nothing else refers to has no reader, so it may be collected.
   */
  readonly trackers: Map<string, (WeakRef<ChangedRows> | undefined)[]>;
}

export class CollectionTable {
  /** Unpacked collections that may have hidden rows, mapped to their database. */
  readonly hiding = new Map<Collection, number>();
  readonly #shards: (Shard | undefined)[];
  readonly #hash: KeyHash;
  readonly #flushes = new Uint32Array(DB_COUNT);
  /** The last lookup, which consecutive elements repeat. */
  #lastOwner: Owner | undefined;
  #last: Collection | undefined;

  constructor(partitionCount: number, secret: string) {
    this.#shards = new Array(partitionCount).fill(undefined);
    this.#hash = new KeyHash(secret);
  }

  get unpackedCount(): number {
    return this.#shards.reduce((sum, shard) => sum + (shard?.unpacked.size ?? 0), 0);
  }

  /** The number of flushes of the database since startup. */
  flushesOf({ db }: Pick<Address, 'db'>): number {
    return this.#flushes[db] ?? 0;
  }

  /** HOT PATH. The result is valid in this tick, and for as long as it has a scan in progress. */
  get(owner: Owner): Collection | undefined {
    if (owner === this.#lastOwner) return this.#last;
    const shard = this.#shards[owner.partition];
    this.#last = shard && (shard.unpacked.get(owner.name) ?? this.#unpack(shard, owner));
    this.#lastOwner = owner;
    return this.#last;
  }

  /** Like `get`, but a packed collection stays packed. The result must not be changed. */
  peek({ partition, name }: Owner): Collection | undefined {
    const shard = this.#shards[partition];
    const packed = shard?.packed?.get(name);
    return packed === undefined ? shard?.unpacked.get(name) : fromPacked(packed.counts);
  }

  /** The collection must not be packed. */
  set({ partition, db, name }: Owner, collection: Collection): void {
    const shard = this.#shards[partition] ?? { unpacked: new Map(), packed: undefined, trackers: new Map() };
    this.#shards[partition] = shard;
    shard.unpacked.set(name, collection);
    if (collection.state === 'split' && collection.hidden.size > 0) this.hiding.set(collection, db);
    this.#lastOwner = undefined;
  }

  /** Removes an unpacked collection. */
  delete({ partition, name }: Owner, collection: Collection): void {
    this.#shards[partition]?.unpacked.delete(name);
    this.hiding.delete(collection);
    this.#lastOwner = undefined;
  }

  /** The partition's collections that may have at least `rowsMin` live rows, and are not clean beyond `dueMs`. */
  *ownersIn(partition: Partition, rowsMin = 0, dueMs = Number.POSITIVE_INFINITY): Generator<Address> {
    const shard = this.#shards[partition];
    if (shard === undefined) return;
    const names = shard.packed?.names(rowsMin, dueMs) ?? [];
    for (const [name, collection] of shard.unpacked) {
      if (collection.cleanUntilMs <= dueMs && this.#rowsOf(parseAddressName(name), collection) >= rowsMin)
        names.push(name);
    }
    for (const name of names) yield addressOf(partition, name);
  }

  /** Like `ownersIn`, for all partitions. Collections may change during the iteration. */
  *owners(rowsMin: number, dueMs?: number): Generator<Address> {
    for (const [partition, shard] of this.#shards.entries()) {
      if (shard !== undefined) yield* this.ownersIn(partition as Partition, rowsMin, dueMs);
    }
  }

  /** The collections in which the sweep may have work. */
  due(nowMs: number): Iterable<Address> {
    return this.owners(1, nowMs);
  }

  isDue(owner: Address, nowMs: number): boolean {
    const shard = this.#shards[owner.partition];
    const collection = shard?.unpacked.get(owner.name);
    if (collection !== undefined) return collection.cleanUntilMs <= nowMs && this.#rowsOf(owner, collection) > 0;
    const packed = shard?.packed?.get(owner.name);
    return packed !== undefined && packed.cleanUntilMs <= nowMs && packed.rows > 0;
  }

  /** The collection is not due before `untilMs`, unless its header or one of its rows changes. */
  markClean(owner: Address, untilMs: number): void {
    const collection = this.get(owner);
    if (collection !== undefined) collection.cleanUntilMs = untilMs;
  }

  /** Invalidates the counts of the database, and all trackers. */
  flushed(db: number): void {
    this.#flushes[db]++;
    for (const shard of this.#shards) {
      shard?.trackers.clear();
      shard?.packed?.markAllDue();
      for (const collection of shard?.unpacked.values() ?? []) {
        collection.changed = collection.changedForPreload = undefined;
        collection.cleanUntilMs = 0;
      }
    }
  }

  /** Packs the collection, unless it is being scanned or has hidden rows that await the sweep. */
  pack(owner: Address): void {
    const shard = this.#shards[owner.partition];
    const collection = shard?.unpacked.get(owner.name);
    if (shard === undefined || collection === undefined) return;
    const { reads, warmUp, cleanUntilMs, changed, changedForPreload } = collection;
    const flushes = this.flushesOf(owner);
    if (reads.size > 0 || warmUp !== undefined || (collection.hiddenRows(flushes) ?? 0) > 0) return;
    shard.packed ??= new PackedCounts(this.#hash);
    const entry = { rows: this.#rowsOf(owner, collection), cleanUntilMs, counts: toPacked(collection, flushes) };
    if (!shard.packed.add(owner.name, entry)) return;
    const trackers = [changed, changedForPreload].map((tracker) => tracker && new WeakRef(tracker));
    if (trackers.some(Boolean)) shard.trackers.set(owner.name, trackers);
    this.delete(owner, collection);
  }

  /** Packs all collections, and yields between steps. One that is in use only pays for being unpacked again. */
  *packAll(): Generator<void> {
    let visited = 0;
    for (const [partition, shard] of this.#shards.entries()) {
      if (shard === undefined) continue;
      for (const [name, trackers] of shard.trackers) {
        if (!trackers.some((tracker) => tracker?.deref())) shard.trackers.delete(name);
      }
      for (const name of [...shard.unpacked.keys()]) {
        this.pack(addressOf(partition as Partition, name));
        if (++visited % PACKED_PER_STEP === 0) yield;
      }
    }
  }

  #unpack(shard: Shard, owner: Owner): Collection | undefined {
    const { packed, trackers } = shard;
    const entry = packed?.get(owner.name);
    if (packed === undefined || entry === undefined) return undefined;
    const collection = fromPacked(entry.counts);
    collection.cleanUntilMs = entry.cleanUntilMs;
    [collection.changed, collection.changedForPreload] =
      trackers.get(owner.name)?.map((tracker) => tracker?.deref()) ?? [];
    trackers.delete(owner.name);
    if (packed.size === 1) shard.packed = undefined;
    else packed.remove(owner.name);
    this.set(owner, collection);
    return collection;
  }

  /** An upper bound on the live rows. A count can be negative if the store has lost rows, and then proves nothing. */
  #rowsOf(owner: Pick<Address, 'db'>, collection: Collection): number {
    const rows = collection.all.count(this.flushesOf(owner));
    return rows === undefined || rows < 0 ? Number.POSITIVE_INFINITY : rows;
  }
}

function addressOf(partition: Partition, name: string): Address {
  const { db, key } = parseAddressName(name);
  return new Address(partition, db, key);
}
