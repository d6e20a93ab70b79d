/**
 * Per-replica statistics of many-row collections: the live element count, a checksum, and bounds on the live element
 * names. They avoid reading a million rows for a count, or skipping a million tombstones at the end of a queue.
 * Replicas with equal checksums have the same elements at the same versions.
 *
 * A count starts from a snapshot scan, by the partition warm-up or by a reader of one collection. Changes since the
 * snapshot are added to it.
 *
 * The rows of a deleted collection remain until they are swept, hidden by the key's own row. They are counted for the
 * sweep, but excluded from the summary that replicas compare. Rows written ahead of their header
 * (`cluster/versioning/staged-rows.ts`) are counted separately, so that no rescan is needed when the header arrives.
 */

import {
  Address,
  addressName,
  DB_COUNT,
  elementName,
  isElementOf,
  type KeyCursor,
  NO_ADDRESS,
  nameAt,
  ownerOf,
  parseAddressName,
  type RowCursor,
} from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ActorId } from '../../versioning/actor.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { floorOf } from '../../versioning/deletion-floor.js';
import { newestDot, siblingCount } from '../../versioning/encoded.js';
import { covers, type Dot, isSameDot, type VersionVector } from '../../versioning/object.js';
import { awaitsHeader, EVERY_ACTOR, isHidden, isObsolete } from '../../versioning/staged-rows.js';
import type { ChangedRows } from './changed-rows.js';
import { countedDot, liveDots } from './counted-dot.js';
import { SAVED_COLLECTIONS_MAX, SAVED_ROWS_MIN } from './limits.js';
import { isPlain, RunStats } from './runs.js';
import type { SavedCollectionCount } from './shutdown-state.js';
import { type Counted, type Summary, Tally } from './tally.js';

/**
 * For a list or stream: the number of visible live rows, the elements in them, and the reach of its runs (see
 * `runs.ts`).
 */
export interface Extent {
  readonly rows: number;
  readonly elements: number;
  readonly reach: number;
  /** Rows to which `elements` and `reach` may not apply. Absent if there are none. */
  readonly irregular?: readonly string[];
}

export function isRegular(extent: Extent | undefined): boolean {
  return extent !== undefined && extent.irregular === undefined;
}

/** Count and approximate size of the permanently hidden rows that await the sweep. */
export interface HiddenRows {
  readonly rows: number;
  readonly bytes: number;
}

const UNCOUNTED = 0;
const COUNTING = 1;
const COUNTED = 2;
const NOTHING: VersionVector = new Map();
const EMPTY: Summary = { count: 0, sum: 0 };

/** Lowest and highest element name. Undefined if the collection is empty or the bound is unknown. */
interface Span {
  first: string | undefined;
  last: string | undefined;
}

/** The result of scanning a collection. */
interface Found extends Readonly<Span> {
  readonly all: Counted | undefined;
  readonly visible: Counted;
}

class Collection implements Span {
  /** All live elements, including hidden ones. */
  readonly all = new Tally();
  /** The elements that are not hidden. The same object as `all` until something is hidden. */
  visible = this.all;
  /** The key's own row hides every element whose last write is covered by this vector. */
  hidden: VersionVector = NOTHING;
  /** Highest write counter seen in the elements, by actor. */
  readonly clock = new Map<ActorId, number>();
  /** Lower bound on the write counters of visible elements, by actor. */
  readonly oldest = new Map<ActorId, number>();
  /** Lower bound on the write counters of staged rows that await a header, by actor. Undefined if there are none. */
  staged: Map<ActorId, number> | undefined;
  /** Undefined if every row seen had one version of one element. */
  runs: RunStats | undefined;
  /** Rows written ahead of their header, all with the same dot. */
  ahead: { readonly dot: Dot; readonly tally: Tally } | undefined;
  /** Bounds on the names of live elements. */
  first: string | undefined;
  last: string | undefined;
  /** Warm-up state: the callback that takes the final totals, and the totals so far. */
  reportWarmUp: (counted: Counted, flushes: number) => void = this.all.snapshot();
  found = 0;
  checksumFound = 0;
  extraFound = 0;
  /** The database's flush count when the warm-up scan began. */
  flushes: number;
  readonly reads = new Set<CollectionRead>();
  /** Trackers of changed rows: one for commands, and one for the preloader. */
  changed: ChangedRows | undefined;
  changedForPreload: ChangedRows | undefined;
  /** Count and size of the live rows written or scanned since startup, for estimating the average row size. */
  sampledRows = 0;
  sampledBytes = 0;

  constructor(flushes: number) {
    this.flushes = flushes;
  }

  /** Call when `hidden` has changed. Returns each actor's oldest staged dot that no longer awaits a header. */
  takeAwaited(): Dot[] {
    const { clock, hidden, staged } = this;
    if (staged === undefined) return [];
    const oldest = Array.from(staged, ([actor, counter]) => ({ actor, counter }));
    const awaited = oldest.filter((dot) => !awaitsHeader(hidden, dot));
    for (const { actor } of awaited) {
      const lowest = Math.max((hidden.get(actor) ?? 0) + 2, floorOf(hidden) + 1);
      if ((clock.get(actor) ?? 0) >= lowest) staged.set(actor, lowest);
      else staged.delete(actor);
    }
    if (staged.size === 0) this.staged = undefined;
    return awaited;
  }

  /** Estimates the size of `rows` rows of this collection. */
  bytesOf(rows: number): number {
    return this.sampledRows === 0 ? 0 : (rows * this.sampledBytes) / this.sampledRows;
  }
}

/** A scan of a collection in progress, on a snapshot taken when this object was created. */
class CollectionRead implements Span {
  /** The collection's `hidden` vector at the time of the snapshot. */
  readonly hidden: VersionVector;
  readonly reportAll: (counted: Counted, flushes: number) => void;
  readonly reportVisible: (counted: Counted, flushes: number) => void;
  /** Bounds on the names of elements added since the snapshot. */
  first: string | undefined;
  last: string | undefined;

  constructor(
    readonly collection: Collection,
    readonly flushes: number,
  ) {
    this.hidden = collection.hidden;
    this.reportAll = collection.all.snapshot();
    const { all, visible } = collection;
    this.reportVisible = visible === all ? () => undefined : visible.snapshot();
    collection.reads.add(this);
  }
}

export class CollectionCounts {
  /** Indexed by partition, then by the address name of the collection's key. */
  readonly #collections: (Map<string, Collection> | undefined)[];
  readonly #states: Uint8Array;
  /** Number of flushes of each database since startup. */
  readonly #flushes = new Uint32Array(DB_COUNT);
  /** Collections that have lost their last element, by the owner's address name. */
  #emptied = new Map<string, Address>();
  /** The result of the last `takeEmptied` call. */
  #taken: readonly Address[] = [];
  /** Collections that may have hidden rows, mapped to their database. */
  readonly #hiding = new Map<Collection, number>();
  #lastOwner = NO_ADDRESS;
  #lastElement: RowCursor = NO_ADDRESS;
  /** The collection of `#lastOwner`. */
  #lastCollection: Collection | undefined;

  constructor(partitionCount: number) {
    this.#collections = new Array(partitionCount).fill(undefined);
    this.#states = new Uint8Array(partitionCount);
  }

  /**
   * Returns the number of live elements, including hidden ones and expired ones not yet deleted. Returns undefined if a
   * scan is needed.
   */
  count(owner: Address): number | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    if (collection === undefined) return this.#isCounted(owner.partition) ? 0 : undefined;
    return collection.all.count(this.#flushesOf(owner));
  }

  /** Returns the count and checksum of the visible live elements, or undefined if a scan is needed. */
  summary(owner: Address): Summary | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    if (collection === undefined) return this.#isCounted(owner.partition) ? EMPTY : undefined;
    return this.count(owner) === 0 ? EMPTY : collection.visible.summary(this.#flushesOf(owner));
  }

  /**
   * Records that the key's own row now hides the elements whose last write `hidden` covers. No recount is needed if
   * that hides all elements, or no additional ones.
   */
  hide(owner: RowCursor, hidden: VersionVector): void {
    const collection = this.#collections[owner.partition]?.get(addressName(owner.db, owner.key));
    if (collection === undefined) return;
    const { all, visible, hidden: before, clock, oldest } = collection;
    const isSuperset = covers(hidden, before);
    if (isSuperset && covers(before, hidden)) return;
    collection.hidden = hidden;
    // Changes of hidden rows are not tracked, and a renewal can reveal those that a deadline hides.
    if (hidden.has(EVERY_ACTOR) || !isSuperset) collection.changed = collection.changedForPreload = undefined;
    this.#hiding.set(collection, owner.db);
    const flushes = this.#flushesOf(owner);
    const known = visible.counted(flushes);
    const hidesNoOther = [...oldest].every(([actor, counter]) => !isObsolete(hidden, { actor, counter }));
    const awaited = collection.takeAwaited();
    if (isSuperset && known !== undefined && hidesNoOther && awaited.length === 0) {
      if (visible !== all) return;
      collection.visible = new Tally();
      collection.visible.snapshot()(known, flushes);
      return;
    }
    const { ahead } = collection;
    if (ahead !== undefined && !awaitsHeader(hidden, ahead.dot)) collection.ahead = undefined;
    collection.visible = new Tally();
    // When a collection grows, the rows written ahead become visible in addition to the elements that kept their dots.
    const isGrowth =
      ahead !== undefined && awaited.length === 1 && isSameDot(awaited[0], ahead.dot) && !isHidden(hidden, ahead.dot);
    const added = isGrowth && isSuperset && hidesNoOther ? ahead.tally.counted(flushes) : undefined;
    if (known !== undefined && added !== undefined && ahead !== undefined) {
      const both = { count: known.count + added.count, sum: known.sum ^ added.sum, extra: known.extra + added.extra };
      collection.visible.snapshot()(both, flushes);
      oldest.set(ahead.dot.actor, ahead.dot.counter);
      return;
    }
    oldest.clear();
    collection.runs?.oldest.clear();
    if (all.count(flushes) === undefined) return;
    if (covers(hidden, clock)) collection.visible.snapshot()(EMPTY, flushes);
    else if (ahead !== undefined && !isHidden(hidden, ahead.dot) && covers(withDot(hidden, ahead.dot), clock)) {
      collection.visible = ahead.tally;
      oldest.set(ahead.dot.actor, ahead.dot.counter);
    }
  }

  /**
   * Like `hide`, but also works before any row is known. Otherwise copied rows would be counted as still waiting for
   * this header.
   */
  hideByHeader(owner: Address, hidden: VersionVector): void {
    if (!this.#isCounted(owner.partition)) this.#collectionOf(owner.partition, owner);
    this.hide(owner, hidden);
  }

  /** Returns undefined if only a full scan can determine the extent. */
  extent(owner: Address, flushedUpTo: number): Extent | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    const counted = collection?.visible.counted(this.#flushesOf(owner));
    const reach = collection?.runs === undefined ? 0 : collection.runs.reach(collection.hidden, flushedUpTo);
    if (counted === undefined || reach === undefined) return undefined;
    const irregular = collection?.runs?.irregular.size ? { irregular: [...collection.runs.irregular] } : {};
    return { rows: counted.count, elements: counted.count + counted.extra, reach, ...irregular };
  }

  /** Estimates the size of the collection's visible rows. */
  bytesOf(owner: Address): number {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    return collection?.bytesOf(this.summary(owner)?.count ?? this.count(owner) ?? 0) ?? 0;
  }

  /** Totals the hidden rows of all counted collections. */
  hiddenRows(): HiddenRows {
    let [rows, bytes] = [0, 0];
    for (const [collection, db] of this.#hiding) {
      const flushes = this.#flushesOf({ db });
      const all = collection.all.count(flushes);
      const visible = collection.visible.count(flushes);
      if (all !== undefined && visible === undefined) continue;
      const hidden = (all ?? 0) - (visible ?? 0) - (collection.ahead?.tally.count(flushes) ?? 0);
      if (hidden <= 0) this.#hiding.delete(collection);
      else {
        rows += hidden;
        bytes += collection.bytesOf(hidden);
      }
    }
    return { rows, bytes };
  }

  owners(): Address[] {
    const owners: Address[] = [];
    for (const [partition, collections] of this.#collections.entries()) {
      for (const name of collections?.keys() ?? []) {
        const { db, key } = parseAddressName(name);
        const owner = new Address(partition as Partition, db, key);
        if (this.count(owner) !== 0) owners.push(owner);
      }
    }
    return owners;
  }

  /**
   * Returns the collections that lost their last element since the previous call; some may have been refilled. An empty
   * collection's clock stays available until the next call.
   */
  takeEmptied(): readonly Address[] {
    for (const owner of this.#taken) {
      const collection = this.#collections[owner.partition]?.get(owner.name);
      if (collection !== undefined) this.#dropIfEmpty(owner.partition, owner, collection);
    }
    this.#taken = [...this.#emptied.values()];
    this.#emptied = new Map();
    return this.#taken;
  }

  /**
   * Returns the highest write counter, by actor, of elements that are live or were written since startup. Complete once
   * the summary is known.
   */
  clock(owner: Address): VersionVector {
    return this.#collections[owner.partition]?.get(owner.name)?.clock ?? new Map();
  }

  /** HOT PATH. Like `wrote`, for all versions in a row. */
  wroteRow(element: RowCursor, row: ObjectBytes, isLive: boolean, bytes = 0): void {
    this.wrote(element, newestDot(row), isLive, bytes);
    if (!isLive || siblingCount(row) === 1) return;
    const collection = this.#collectionOf(element.partition, this.#ownerOf(element));
    const counted = countedDot(row, collection.hidden);
    for (const dot of liveDots(row)) {
      this.wrote(element, dot, true);
      // The tally of the staged rows will lack this one.
      if (awaitsHeader(collection.hidden, dot) && !isSameDot(dot, counted)) collection.ahead = undefined;
    }
  }

  /** HOT PATH. The dot by which a live row is counted. */
  dotOf(element: RowCursor, row: ObjectBytes): Dot {
    if (siblingCount(row) === 1) return newestDot(row);
    return countedDot(row, this.#collectionOf(element.partition, this.#ownerOf(element)).hidden);
  }

  /** Records a write to an element. `isLive` is false for a deletion. `bytes` is the row size, if the row is new. */
  wrote(element: RowCursor, dot: Dot, isLive: boolean, bytes = 0): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(element.partition, owner);
    if (isLive && bytes > 0) {
      collection.sampledRows++;
      collection.sampledBytes += bytes;
    }
    const { clock, hidden, oldest } = collection;
    const { actor, counter } = dot;
    if ((clock.get(actor) ?? 0) < counter) {
      if (awaitsHeader(hidden, dot)) this.#beginAhead(collection, dot, element, owner);
      clock.set(actor, counter);
    }
    if (!isLive) return;
    if (awaitsHeader(hidden, dot)) {
      collection.staged ??= new Map();
      collection.staged.set(actor, Math.min(counter, collection.staged.get(actor) ?? counter));
    } else if (counter < (oldest.get(actor) ?? Number.POSITIVE_INFINITY) && !isObsolete(hidden, dot)) {
      oldest.set(actor, counter);
    }
  }

  /** Call after `wrote` for a live row. */
  noteRun(element: RowCursor, dot: Dot, row: ObjectBytes): void {
    if (isPlain(row)) return;
    const collection = this.#collectionOf(element.partition, this.#ownerOf(element));
    collection.runs ??= new RunStats();
    collection.runs.add(elementName(element), row, !isHidden(collection.hidden, dot));
  }

  /** Called for the first row written ahead of the header with this dot. */
  #beginAhead(collection: Collection, dot: Dot, element: Pick<Address, 'partition'>, owner: KeyCursor): void {
    const flushes = this.#flushesOf(owner);
    const tally = new Tally();
    // Start from zero only if the partition is counted. Otherwise unscanned rows with this dot may exist.
    if (this.#isCounted(element.partition)) tally.snapshot()(EMPTY, flushes);
    collection.ahead = { dot, tally };
    const { all } = collection;
    if (collection.visible !== all) return;
    const known = all.counted(flushes);
    collection.visible = new Tally();
    if (known !== undefined) collection.visible.snapshot()(known, flushes);
  }

  /** Returns the known bounds on the names of live elements. */
  span(owner: Address): Readonly<Span> | undefined {
    return this.#collections[owner.partition]?.get(owner.name);
  }

  /** Starts recording changed rows in `names`, replacing any earlier tracker with the same `isPreload`. */
  follow(owner: Address, names: ChangedRows, isPreload: boolean): void {
    const collection = this.#collectionOf(owner.partition, owner);
    if (collection.changedForPreload === names) collection.changedForPreload = undefined;
    if (isPreload) collection.changedForPreload = names;
    else collection.changed = names;
  }

  /** Whether `names` has all rows that have changed since `follow`. */
  isFollowed(owner: Address, names: ChangedRows): boolean {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    return collection?.changed === names || collection?.changedForPreload === names;
  }

  /**
   * HOT PATH for elements. Counts an element as added (1) or removed (-1). `fingerprint` and `dot` identify its
   * version. For `extra`, see `Counted`.
   */
  add(element: RowCursor, change: 1 | -1, fingerprint: number, dot: Dot, extra = 0): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(element.partition, owner);
    const { all, visible, hidden } = collection;
    const flushes = this.#flushesOf(owner);
    if (change === 1) {
      const name = elementName(element);
      if (all.count(flushes) === 0) collection.first = collection.last = name;
      if (collection.first !== undefined && name < collection.first) collection.first = name;
      if (collection.last !== undefined && name > collection.last) collection.last = name;
      if (collection.reads.size > 0) for (const read of collection.reads) widen(read, name);
    }
    const term = checksumTerm(element, fingerprint);
    all.add(change, term, extra);
    if (isHidden(hidden, dot)) {
      const { ahead } = collection;
      if (ahead?.dot.counter === dot.counter && ahead.dot.actor === dot.actor) ahead.tally.add(change, term, extra);
    } else {
      if (visible !== all) visible.add(change, term, extra);
      reportChange(collection, element);
    }
    if (change === -1 && visible.count(flushes) === 0) {
      this.#emptied.set(owner.name, owner);
    }
    this.#dropIfEmpty(element.partition, owner, collection);
  }

  /** A tombstone is a change even if the row was absent, because it may have overtaken a batch's own write of the row. */
  addTombstone(element: RowCursor): void {
    const collection = this.#collections[element.partition]?.get(this.#ownerOf(element).name);
    if (collection !== undefined) reportChange(collection, element);
    if (collection?.runs?.irregular.size) collection.runs.irregular.delete(elementName(element));
  }

  /** Registers a scan. Call in the tick in which the snapshot is taken, and call `end` afterwards. */
  read(owner: Address): CollectionRead {
    return new CollectionRead(this.#collectionOf(owner.partition, owner), this.#flushesOf(owner));
  }

  /**
   * Finishes a scan and applies the counts and name bounds found in its snapshot. Fields of `found` that the scan did
   * not determine are undefined.
   */
  end(owner: Address, read: CollectionRead, found: Found): void {
    const { collection, flushes } = read;
    collection.reads.delete(read);
    if (found.all !== undefined && flushes === this.#flushes[owner.db]) {
      read.reportAll(found.all, flushes);
      read.reportVisible(found.visible, flushes);
    }
    if (found.first !== undefined) collection.first = least(found.first, read.first);
    if (found.last !== undefined) collection.last = greatest(found.last, read.last);
    this.#dropIfEmpty(owner.partition, owner, collection);
  }

  /**
   * Invalidates the counts of a flushed database. They do not distinguish elements written after the flush, so each
   * collection must be recounted.
   */
  flushed(db: number): void {
    this.#flushes[db] = (this.#flushes[db] ?? 0) + 1;
    for (const collections of this.#collections) {
      for (const collection of collections?.values() ?? [])
        collection.changed = collection.changedForPreload = undefined;
    }
  }

  /** Returns the counts of large collections, to save for the next start. All rows must already be persisted. */
  toSaved(flushedUpTo: (db: number) => number): SavedCollectionCount[] {
    const saved: SavedCollectionCount[] = [];
    for (const owner of this.owners()) {
      const collection = this.#collectionOf(owner.partition, owner);
      const { hidden, clock, oldest, first, last, ahead, staged, runs = new RunStats() } = collection;
      const [all, visible] = [collection.all, collection.visible].map((tally) => tally.counted(this.#flushesOf(owner)));
      if (all === undefined || visible === undefined || visible.count < SAVED_ROWS_MIN) continue;
      if (ahead !== undefined || staged !== undefined) continue;
      const counts = { all, visible: collection.visible === collection.all ? undefined : visible };
      const rest = { hidden, clock, oldest, first, last, reach: runs.reachMax, oldestInRuns: runs.oldest };
      const more = { irregular: [...runs.irregular], rowBytes: Math.ceil(collection.bytesOf(1)) };
      if (
        saved.push({ owner, flushedUpTo: flushedUpTo(owner.db), ...counts, ...rest, ...more }) === SAVED_COLLECTIONS_MAX
      )
        break;
    }
    return saved;
  }

  /** Restores a count from `toSaved`. Call before any row changes. */
  restore({
    owner,
    all,
    visible,
    hidden,
    clock,
    oldest,
    first,
    last,
    reach,
    oldestInRuns,
    irregular,
    rowBytes,
  }: SavedCollectionCount): void {
    const collection = this.#collectionOf(owner.partition, owner);
    const flushes = this.#flushesOf(owner);
    Object.assign(collection, {
      hidden,
      first,
      last,
      runs: new RunStats(reach, new Map(oldestInRuns), new Set(irregular)),
    });
    if (rowBytes > 0) [collection.sampledRows, collection.sampledBytes] = [all.count, all.count * rowBytes];
    for (const [actor, counter] of clock) collection.clock.set(actor, counter);
    for (const [actor, counter] of oldest) collection.oldest.set(actor, counter);
    collection.all.snapshot()(all, flushes);
    if (visible === undefined) return;
    collection.visible = new Tally();
    collection.visible.snapshot()(visible, flushes);
    this.#hiding.set(collection, owner.db);
  }

  // Starts the warm-up count of a partition, like `RecordObserver.begin`.

  begin(partition: Partition): void {
    this.#states[partition] = COUNTING;
    for (const [name, collection] of this.#collections[partition] ?? []) {
      collection.ahead = undefined;
      collection.reportWarmUp = collection.all.snapshot();
      collection.found = 0;
      collection.checksumFound = 0;
      collection.extraFound = 0;
      collection.flushes = this.#flushesOf(parseAddressName(name));
    }
  }

  /** Counts an element that was live at `begin`. */
  found(element: Address, fingerprint: number, extra = 0): void {
    const collection = this.#collectionOf(element.partition, this.#ownerOf(element));
    collection.found++;
    collection.extraFound += extra;
    collection.checksumFound ^= checksumTerm(element, fingerprint);
  }

  complete(partition: Partition): void {
    this.#states[partition] = COUNTED;
    for (const collection of this.#collections[partition]?.values() ?? []) {
      // Use the flush count from the start of the scan, so that a flush since then invalidates the result.
      const { all, found, checksumFound, extraFound, flushes } = collection;
      const sumBefore = all.summary(flushes)?.sum;
      collection.reportWarmUp({ count: found, sum: checksumFound, extra: extraFound }, flushes);
      // A different checksum means that the store lost rows after they were counted.
      const isWrong = sumBefore !== undefined && sumBefore !== all.summary(flushes)?.sum;
      if (isWrong && collection.visible !== all) collection.visible = new Tally();
    }
  }

  suspend(partition: Partition): void {
    this.#states[partition] = UNCOUNTED;
  }

  /**
   * HOT PATH. Consecutive elements usually share an owner, so the last one is cached to avoid rebuilding and rehashing
   * its name.
   */
  #ownerOf(element: RowCursor): Address {
    const last = this.#lastOwner;
    if (element === this.#lastElement) return last;
    this.#lastElement = element;
    if (last.partition !== element.partition || !isElementOf(element, last)) {
      const { db, key } = ownerOf(element);
      this.#lastOwner = new Address(element.partition, db, key);
      this.#lastCollection = undefined;
    }
    return this.#lastOwner;
  }

  #collectionOf(partition: Partition, owner: Address): Collection {
    if (owner === this.#lastOwner && this.#lastCollection !== undefined) return this.#lastCollection;
    const collections = this.#collections[partition] ?? new Map<string, Collection>();
    this.#collections[partition] = collections;
    const { name } = owner;
    let collection = collections.get(name);
    if (collection === undefined) {
      collection = new Collection(this.#flushesOf(owner));
      if (this.#isCounted(partition)) {
        collection.all.snapshot()(EMPTY, this.#flushesOf(owner));
      }
      collections.set(name, collection);
    }
    if (owner === this.#lastOwner) this.#lastCollection = collection;
    return collection;
  }

  #flushesOf({ db }: Pick<Address, 'db'>): number {
    return this.#flushes[db] ?? 0;
  }

  /** Whether the partition is fully counted, in which case an untracked collection has no elements. */
  #isCounted(partition: Partition): boolean {
    return this.#states[partition] === COUNTED;
  }

  #dropIfEmpty(partition: Partition, owner: KeyCursor, collection: Collection): void {
    if (collection.reads.size > 0 || !this.#isCounted(partition) || collection.all.count(this.#flushesOf(owner)) !== 0)
      return;
    this.#collections[partition]?.delete(addressName(owner.db, owner.key));
    this.#hiding.delete(collection);
    this.#lastCollection = undefined;
  }
}

/**
 * Returns an element's XOR contribution to the checksum: FNV-1a of its name, seeded with its version fingerprint, then
 * the MurmurHash3 finalizer. Without the finalizer, checksums of similar names often collide.
 */
export function checksumTerm(element: KeyCursor, fingerprint: number): number {
  const { key } = element;
  let term = fingerprint | 0;
  for (let at = nameAt(key); at < key.length; at++) term = Math.imul(term ^ key.charCodeAt(at), 0x01000193);
  term = Math.imul(term ^ (term >>> 16), 0x85ebca6b);
  term = Math.imul(term ^ (term >>> 13), 0xc2b2ae35);
  return term ^ (term >>> 16);
}

function withDot(clock: VersionVector, { actor, counter }: Dot): VersionVector {
  return new Map(clock).set(actor, counter);
}

function widen(span: Span, name: string): void {
  span.first = least(name, span.first);
  span.last = greatest(name, span.last);
}

function least(name: string, other: string | undefined): string {
  return other === undefined || name < other ? name : other;
}

function greatest(name: string, other: string | undefined): string {
  return other === undefined || name > other ? name : other;
}

function reportChange(collection: Collection, element: RowCursor): void {
  if (collection.changed?.tryAdd(element) === false) collection.changed = undefined;
  if (collection.changedForPreload?.tryAdd(element) === false) collection.changedForPreload = undefined;
}
