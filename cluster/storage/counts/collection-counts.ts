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
  elementName,
  isElementOf,
  type KeyCursor,
  NO_ADDRESS,
  nameAt,
  ownerOf,
  type RowCursor,
} from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { newestDot, siblingCount } from '../../versioning/encoded.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { isHidden } from '../../versioning/staged-rows.js';
import type { ChangedRows } from './changed-rows.js';
import { Collection, CollectionRead, type Found, type Span, WarmUpCount } from './collection.js';
import { fromSaved, toSaved } from './collection-forms.js';
import { CollectionTable } from './collection-table.js';
import { countedDot, liveDots } from './counted-dot.js';
import { SAVED_COLLECTIONS_MAX, SAVED_ROWS_MIN } from './limits.js';
import { isPlain, RunStats } from './runs.js';
import type { SavedCollectionCount } from './shutdown-state.js';
import { ElementTally, EMPTY, type Summary } from './tally.js';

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

/**
 * Called for each live row that is added (1) or removed (-1), even a hidden one. `row` is valid only during the call.
 */
export type RowWatcher = (name: string, row: ObjectBytes, change: 1 | -1) => void;

const UNCOUNTED = 0;
const COUNTING = 1;
const COUNTED = 2;

export class CollectionCounts {
  readonly table: CollectionTable;
  /** The number of live rows written since startup. */
  writtenRows = 0;
  /** By the owner's address name. */
  readonly watchers = new Map<string, RowWatcher>();
  readonly #states: Uint8Array;
  /** Collections that have lost their last element, by the owner's address name. */
  #emptied = new Map<string, Address>();
  /** The result of the last `takeEmptied` call. */
  #taken: readonly Address[] = [];
  #lastOwner = NO_ADDRESS;
  #lastElement: RowCursor = NO_ADDRESS;

  /** `secret` keeps clients from choosing keys whose hashes collide. */
  constructor(partitionCount: number, secret: string) {
    this.table = new CollectionTable(partitionCount, secret);
    this.#states = new Uint8Array(partitionCount);
  }

  /**
   * Returns the number of live elements, including hidden ones and expired ones not yet deleted. Returns undefined if a
   * scan is needed.
   */
  count(owner: Address): number | undefined {
    const collection = this.table.get(owner);
    if (collection === undefined) return this.#isCounted(owner.partition) ? 0 : undefined;
    return collection.all.count(this.table.flushesOf(owner));
  }

  /** Returns the count and checksum of the visible live elements, or undefined if a scan is needed. */
  summary(owner: Address): Summary | undefined {
    const collection = this.table.get(owner);
    if (collection === undefined) return this.#isCounted(owner.partition) ? EMPTY : undefined;
    return this.count(owner) === 0 ? EMPTY : collection.visible.summary(this.table.flushesOf(owner));
  }

  /** Records that the key's own row now hides the elements whose last write `hidden` covers. */
  hide({ partition, db, key }: RowCursor, hidden: VersionVector): void {
    const owner = { partition, db, name: addressName(db, key) };
    const collection = this.table.get(owner);
    if (collection?.hide(hidden, this.table.flushesOf(owner))) this.table.hiding.set(collection, db);
  }

  /** Call when a row that holds a header is replaced or removed, so that the sweep visits the collection. */
  headerChanged(owner: Address): void {
    this.table.markClean(owner, 0);
  }

  /**
   * Like `hide`, but also works before any row is known. Otherwise copied rows would be counted as still waiting for
   * this header.
   */
  hideByHeader(owner: Address, hidden: VersionVector): void {
    if (!this.#isCounted(owner.partition)) this.#collectionOf(owner);
    this.hide(owner, hidden);
  }

  /** Returns undefined if only a full scan can determine the extent. */
  extent(owner: Address, flushedUpTo: number): Extent | undefined {
    const collection = this.table.get(owner);
    const counted = collection?.visible.counted(this.table.flushesOf(owner));
    const reach = collection?.runs === undefined ? 0 : collection.runs.reach(collection.hidden, flushedUpTo);
    if (counted === undefined || reach === undefined) return undefined;
    const irregular = collection?.runs?.irregular.size ? { irregular: [...collection.runs.irregular] } : {};
    return { rows: counted.count, elements: counted.count + counted.extra, reach, ...irregular };
  }

  /** Estimates the size of the collection's visible rows. */
  bytesOf(owner: Address): number {
    const collection = this.table.get(owner);
    return collection?.bytesOf(this.summary(owner)?.count ?? this.count(owner) ?? 0) ?? 0;
  }

  /** Totals the hidden rows of all counted collections. */
  hiddenRows(): HiddenRows {
    let [rows, bytes] = [0, 0];
    for (const [collection, db] of this.table.hiding) {
      const hidden = collection.hiddenRows(this.table.flushesOf({ db }));
      if (hidden === undefined) continue;
      if (hidden <= 0) this.table.hiding.delete(collection);
      else {
        rows += hidden;
        bytes += collection.bytesOf(hidden);
      }
    }
    return { rows, bytes };
  }

  /** The collections that may have at least `rowsMin` live rows. */
  owners(rowsMin = 1): Address[] {
    return [...this.table.owners(rowsMin)];
  }

  /**
   * Returns the collections that lost their last element since the previous call; some may have been refilled. An empty
   * collection's clock stays available until the next call.
   */
  takeEmptied(): readonly Address[] {
    for (const owner of this.#taken) {
      const collection = this.table.get(owner);
      if (collection !== undefined) this.#dropIfEmpty(owner, collection);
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
    return this.table.get(owner)?.clock ?? new Map();
  }

  /** HOT PATH. Like `wrote`, for all versions in a row. */
  wroteRow(element: RowCursor, row: ObjectBytes, isLive: boolean, bytes = 0): void {
    this.wrote(element, newestDot(row), isLive, bytes);
    if (!isLive || siblingCount(row) === 1) return;
    for (const dot of liveDots(row)) this.wrote(element, dot, true);
  }

  /** HOT PATH. The dot by which a live row is counted. */
  dotOf(element: RowCursor, row: ObjectBytes): Dot {
    if (siblingCount(row) === 1) return newestDot(row);
    return countedDot(row, this.#collectionOf(this.#ownerOf(element)).hidden);
  }

  /** Whether the collection's header is known to hide this live row. */
  hides(element: RowCursor, row: ObjectBytes): boolean {
    const hidden = this.table.get(this.#ownerOf(element))?.hidden;
    return hidden !== undefined && isHidden(hidden, this.dotOf(element, row));
  }

  /** Records a write to an element. `isLive` is false for a deletion. `bytes` is the row size, if the row is new. */
  wrote(element: RowCursor, dot: Dot, isLive: boolean, bytes = 0): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(owner);
    if (collection.beginsAhead(dot))
      collection.beginAhead(dot, this.#isCounted(owner.partition), this.table.flushesOf(owner));
    collection.wrote(dot, isLive, bytes);
  }

  /** Call after `wrote` for a live row. */
  noteRun(element: RowCursor, dot: Dot, row: ObjectBytes): void {
    if (isPlain(row)) return;
    const collection = this.#collectionOf(this.#ownerOf(element));
    collection.runs ??= new RunStats();
    collection.runs.add(elementName(element), row, !isHidden(collection.hidden, dot));
  }

  /** Returns the known bounds on the names of live elements. */
  span(owner: Address): Readonly<Span> | undefined {
    const span = this.table.get(owner);
    // A flush during a scan can leave crossed bounds. A recount would then scan nothing, and be retried forever.
    return span?.first !== undefined && span.last !== undefined && span.first > span.last ? undefined : span;
  }

  /** Starts recording changed rows in `names`, replacing any earlier tracker with the same `isPreload`. */
  follow(owner: Address, names: ChangedRows, isPreload: boolean): void {
    const collection = this.#collectionOf(owner);
    if (collection.changedForPreload === names) collection.changedForPreload = undefined;
    if (isPreload) collection.changedForPreload = names;
    else collection.changed = names;
  }

  /** Whether `names` has all rows that have changed since `follow`. */
  isFollowed(owner: Address, names: ChangedRows): boolean {
    const collection = this.table.get(owner);
    return collection?.changed === names || collection?.changedForPreload === names;
  }

  /**
   * HOT PATH for elements. Counts an element as added (1) or removed (-1). `fingerprint` and `dot` identify its
   * version. For `extra`, see `Counted`. `row` is required if it has several versions.
   */
  add(element: RowCursor, change: 1 | -1, fingerprint: number, dot: Dot, extra = 0, row?: ObjectBytes): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(owner);
    const flushes = this.table.flushesOf(owner);
    const { visible } = collection;
    if (change === 1) this.writtenRows++;
    collection.add(element, change, checksumTerm(element, fingerprint), dot, extra, flushes, row);
    if (change === -1 && visible.count(flushes) === 0) {
      this.#emptied.set(owner.name, owner);
    }
    this.#dropIfEmpty(owner, collection);
  }

  /** HOT PATH. Calls the collection's `RowWatcher`. */
  notify(element: RowCursor, row: ObjectBytes, change: 1 | -1): void {
    if (this.watchers.size > 0) this.watchers.get(this.#ownerOf(element).name)?.(elementName(element), row, change);
  }

  /**
   * A tombstone is a change even if the row was absent, because it may have overtaken a batch's own write of the row.
   */
  addTombstone(element: RowCursor): void {
    const collection = this.table.get(this.#ownerOf(element));
    collection?.reportChange(element);
    if (collection?.runs?.irregular.size) collection.runs.irregular.delete(elementName(element));
  }

  /** Registers a scan. Call in the tick in which the snapshot is taken, and call `end` afterwards. */
  read(owner: Address): CollectionRead {
    return new CollectionRead(this.#collectionOf(owner), this.table.flushesOf(owner));
  }

  /**
   * Finishes a scan and applies the counts and name bounds found in its snapshot. Fields of `found` that the scan did
   * not determine are undefined.
   */
  end(owner: Address, read: CollectionRead, found: Found): void {
    read.end(found, this.table.flushesOf(owner));
    this.#dropIfEmpty(owner, read.collection);
  }

  /**
   * Invalidates the counts of a flushed database. They do not distinguish elements written after the flush, so each
   * collection must be recounted.
   */
  flushed(db: number): void {
    this.table.flushed(db);
  }

  /** Returns the counts of large collections, to save for the next start. All rows must already be persisted. */
  toSaved(flushedUpTo: (db: number) => number): SavedCollectionCount[] {
    const saved: SavedCollectionCount[] = [];
    for (const owner of this.table.owners(SAVED_ROWS_MIN)) {
      const counts = toSaved(this.#collectionOf(owner), this.table.flushesOf(owner));
      if (counts !== undefined) saved.push({ owner, flushedUpTo: flushedUpTo(owner.db), ...counts });
      if (saved.length === SAVED_COLLECTIONS_MAX) break;
    }
    return saved;
  }

  /** Restores a count from `toSaved`. Call before any row changes. */
  restore(saved: SavedCollectionCount): void {
    this.table.set(saved.owner, fromSaved(saved, this.table.flushesOf(saved.owner)));
  }

  /** Starts the warm-up count of a partition, like `RecordObserver.begin`. */
  begin(partition: Partition): void {
    this.#states[partition] = COUNTING;
    for (const owner of this.table.ownersIn(partition)) {
      const collection = this.#collectionOf(owner);
      collection.ahead = undefined;
      collection.warmUp = new WarmUpCount(collection, this.table.flushesOf(owner));
    }
  }

  /** Counts an element that was live at `begin`. */
  found(element: Address, fingerprint: number, extra = 0): void {
    const collection = this.#collectionOf(this.#ownerOf(element));
    collection.warmUp?.add(checksumTerm(element, fingerprint), extra);
  }

  complete(partition: Partition): void {
    this.#states[partition] = COUNTED;
    for (const owner of this.table.ownersIn(partition)) {
      this.table.get(owner)?.warmUp?.end();
      this.table.pack(owner);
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
    }
    return this.#lastOwner;
  }

  #collectionOf(owner: Address): Collection {
    const known = this.table.get(owner);
    if (known !== undefined) return known;
    const flushes = this.table.flushesOf(owner);
    const isCounted = this.#isCounted(owner.partition);
    const collection = new Collection(ElementTally.of(isCounted ? EMPTY : undefined, flushes));
    if (!isCounted) collection.warmUp = new WarmUpCount(collection, flushes);
    this.table.set(owner, collection);
    return collection;
  }

  /** Whether the partition is fully counted, in which case an untracked collection has no elements. */
  #isCounted(partition: Partition): boolean {
    return this.#states[partition] === COUNTED;
  }

  #dropIfEmpty(owner: Address, collection: Collection): void {
    if (collection.reads.size > 0 || !this.#isCounted(owner.partition)) return;
    if (collection.all.count(this.table.flushesOf(owner)) === 0) this.table.delete(owner, collection);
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
