/** Range reads and counts of a replica's collection elements. Merges the store's rows with newer records in memory. */

import { GAP, type Store, StoreError, type StoreRow, type StoreScan, type StoreWrite } from '../../ports/store.js';
import { type Address, compareCursors, elementName, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import {
  dotAt,
  newestDot,
  objectLength,
  siblingsOffset,
  versionFingerprint,
  withoutTrailer,
} from '../../versioning/encoded.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { isHidden } from '../../versioning/staged-rows.js';
import type { Entry } from '../cache/entry.js';
import { ENTRY_OVERHEAD_BYTES } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { isLiveRecord } from '../cache/record.js';
import type { RecordObserver } from '../cache/record-observer.js';
import type { ChangedRows } from '../counts/changed-rows.js';
import {
  type CollectionCounts,
  checksumTerm,
  type Extent,
  type HiddenRows,
  type RowWatcher,
} from '../counts/collection-counts.js';
import type { CollectionUpkeep } from '../counts/collection-table.js';
import { countedDot } from '../counts/counted-dot.js';
import { extraElementsIn, isPlain } from '../counts/runs.js';
import { countIn, type Summary } from '../counts/tally.js';
import type { Watermarks } from '../counts/watermarks.js';
import { dataKey, STORAGE_KIND, storageKey, storedAddress, storedDb } from '../disk/layout.js';
import { withOverlay } from '../disk/merged-scans.js';
import { ELEMENTS_PER_READ_MIN, PAGE_ROWS_MAX, PENDING_ELEMENTS_MAX, SCAN_BYTES, SCAN_ROWS } from './limits.js';
import type { StoreDamage } from './store-damage.js';
import type { WarmUpObserver } from './warm-up.js';

/** A range of elements, by name. */
export interface ElementRange {
  /** Inclusive lower bound; unbounded if absent. */
  readonly from?: string;
  /** Exclusive upper bound; unbounded if absent. */
  readonly to?: string;
  readonly isReverse?: boolean;
  /** Whether to skip hidden elements. */
  readonly visibleOnly?: boolean;
  /** Whether to read forwards through all rows, including hidden ones and tombstones. */
  readonly withAbsent?: boolean;
  /** Maximum number of elements; at least 1. */
  readonly limit: number;
  /** The read also ends with the element that brings the objects to this size. See `isCutShort`. */
  readonly bytesMax?: number;
}

export interface Element {
  readonly name: string;
  /** May include the record trailer. */
  readonly object: ObjectBytes;
}

/** The rows of a collection as they were at one moment. */
export interface ElementScan {
  /** Returns the next rows, which may include dead and hidden ones, or none at the end. Rejects with `StoreError`. */
  next(): Promise<Element[]>;
  close(): Promise<void>;
}

/** Whether a read has stopped at a limit, so that its range may have more elements. */
export function isCutShort(elements: readonly Element[], { limit, bytesMax }: ElementRange): boolean {
  if (elements.length >= limit || bytesMax === undefined) return elements.length >= limit;
  return elements.reduce((bytes, { object }) => bytes + objectLength(object), 0) >= bytesMax;
}

interface Dependencies {
  readonly store: Store;
  readonly cache: ObjectCache;
  readonly watermarks: Watermarks;
  readonly collections: CollectionCounts;
  readonly damage: StoreDamage;
  /** Restores the partition's journaled records to the cache after a crash. */
  readonly restore: (partition: Partition) => void;
  /**
   * Like `restore`, but spread over several ticks, and also sorts the pending elements. Returns undefined if there is
   * nothing to wait for.
   */
  readonly whenRestored: (partition: Partition) => Promise<void> | undefined;
}

/**
 * When only counting, a live plain row in memory is copied as a stub: its fingerprint and the dot of its last write.
 */
const FINGERPRINT_BYTES = 4;
const STUB_BYTES = 20;

export class Elements {
  readonly #deps: Dependencies;
  readonly #walker: Entry;
  /** Counts in progress, by the owner's address name. */
  readonly #counts = new Map<string, Promise<void>>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#walker = deps.cache.table.walker();
  }

  /**
   * Reads a range of elements from a snapshot, omitting any that are flushed during the read. If many rows are not
   * checkpointed yet, it continues in a new snapshot. Rejects with `StoreError`.
   *
   * Expired rows are included until they are swept. Only the caller knows the instant at which it sees the collection.
   */
  async read(owner: Address, range: ElementRange): Promise<Element[]> {
    const elements: Element[] = [];
    await this.#visit(owner, range, (name, object) => elements.push({ name, object }));
    return elements;
  }

  /** Like `read`, but keeps only each element's `versionFingerprint`. */
  async fingerprints(owner: Address, range: ElementRange): Promise<{ name: string; fingerprint: number }[]> {
    const found: { name: string; fingerprint: number }[] = [];
    await this.#visit(owner, range, (name, object) => found.push({ name, fingerprint: versionFingerprint(object) }));
    return found;
  }

  /** Opens `count` scans of the same snapshot. Each must be closed. */
  async snapshot(owner: Address, count: number): Promise<ElementScan[]> {
    await this.#deps.whenRestored(owner.partition);
    return this.#scansOf(owner, {}, count, true).map((scan) => ({
      next: async () =>
        (await scan.next(SCAN_ROWS, SCAN_BYTES)).map((row) => elementOf(row.key, this.#recordOf(owner, row))),
      close: () => scan.close(),
    }));
  }

  /** Like `read`, but stops early after many tombstones. `next` is the name to resume at, or undefined at the end. */
  async page(owner: Address, from: string, limit: number): Promise<{ elements: Element[]; next: string | undefined }> {
    const elements: Element[] = [];
    await this.#deps.whenRestored(owner.partition);
    const range = { from, limit, bytesMax: SCAN_BYTES };
    const take = limited(range, (name, object) => elements.push({ name, object }));
    const rest = await this.#walk(owner, range, Buffer.from, take.row, PAGE_ROWS_MAX);
    return { elements, next: take.isFull() ? `${elements[elements.length - 1].name}\0` : rest?.from };
  }

  /** Hides the elements whose last write is covered by `hidden`, which comes from the key's own row. */
  hide(owner: Address, hidden: VersionVector): void {
    this.#deps.collections.hideByHeader(owner, hidden);
  }

  /**
   * Returns the number of visible live elements, including those that expired in the last few seconds. Scans the
   * collection once if the count is unknown, as after a start or flush. Rejects with `StoreError`.
   */
  async count(owner: Address): Promise<number> {
    return (await this.summary(owner)).count;
  }

  /** Like `count`, plus the checksum used to compare replicas. */
  async summary(owner: Address): Promise<Summary> {
    for (;;) {
      const known = this.#deps.collections.summary(owner);
      if (known !== undefined) return known;
      const count = this.#counts.get(owner.name) ?? this.#count(owner).finally(() => this.#counts.delete(owner.name));
      this.#counts.set(owner.name, count);
      await count;
    }
  }

  async #count(owner: Address): Promise<void> {
    const whenRestored = this.#deps.whenRestored(owner.partition);
    if (whenRestored !== undefined) await whenRestored;
    await this.#walk(owner, { limit: Number.POSITIVE_INFINITY }, stubOf, () => true);
  }

  /** The collections that may have at least `rowsMin` live rows here. */
  owners(rowsMin = 1): Address[] {
    return this.#deps.collections.owners(rowsMin);
  }

  /** Packs counts, and tracks which collections the sweep must visit. */
  get upkeep(): CollectionUpkeep {
    return this.#deps.collections.table;
  }

  /** The number of live rows written since startup. */
  get writtenRows(): number {
    return this.#deps.collections.writtenRows;
  }

  /** Returns the number of live rows, including hidden ones, or undefined if it is not known yet. */
  knownRows(owner: Address): number | undefined {
    return this.#deps.collections.count(owner);
  }

  /** The collections that have lost their last element here since the last call. */
  takeEmptied(): readonly Address[] {
    return this.#deps.collections.takeEmptied();
  }

  /**
   * Whether the collection may have hidden elements: rows that its header has logically deleted but that are
   * still stored.
   */
  hasHidden(owner: Address): boolean {
    const { collections } = this.#deps;
    return collections.count(owner) !== collections.summary(owner)?.count;
  }

  /** Returns the totals of the rows that deleted collections have left on this replica. */
  hiddenRows(): HiddenRows {
    return this.#deps.collections.hiddenRows();
  }

  /** Returns the approximate size of a collection's rows in bytes, excluding logically deleted rows. */
  bytesOf(owner: Address): number {
    return this.#deps.collections.bytesOf(owner);
  }

  /** Returns the collection's current element count and checksum, or undefined if they are not known yet. */
  knownSummary(owner: Address): Summary | undefined {
    return this.#deps.collections.summary(owner);
  }

  /** Returns the current extent of a list or stream, or undefined if only a full scan can determine it. */
  extent(owner: Address, flushedUpTo: number): Extent | undefined {
    return this.#deps.collections.extent(owner, flushedUpTo);
  }

  /**
   * Starts recording the collection's changed rows in `names`, replacing any earlier tracker with the same `isPreload`.
   */
  follow(owner: Address, names: ChangedRows, isPreload = false): void {
    this.#deps.collections.follow(owner, names, isPreload);
  }

  /** Sets or removes the collection's only watcher. */
  watch({ name }: Address, watcher: RowWatcher | undefined): void {
    const { watchers } = this.#deps.collections;
    if (watcher === undefined) watchers.delete(name);
    else watchers.set(name, watcher);
  }

  /** Whether `names` has all rows that have changed since `follow`. */
  isFollowed(owner: Address, names: ChangedRows): boolean {
    return this.#deps.collections.isFollowed(owner, names);
  }

  /**
   * Returns the highest write counter, by actor, of elements that are live or were written since startup. Complete once
   * the summary is known.
   */
  clock(owner: Address): VersionVector {
    return this.#deps.collections.clock(owner);
  }

  /** Wraps `observer` so that the warm-up scan also counts collection elements. */
  counting(observer: RecordObserver): WarmUpObserver {
    const { collections } = this.#deps;
    return {
      begin: (partition) => {
        observer.begin(partition);
        collections.begin(partition);
      },
      found: (address, record) => {
        observer.found(address, record);
        if (!isElement(address)) return;
        const live = this.#liveRecord(address.db, record);
        collections.wroteRow(address, record, live !== undefined, rowBytes(address, record));
        if (live === undefined) return;
        collections.noteRun(address, newestDot(live), live);
        collections.found(address, versionFingerprint(live), extraElementsIn(live));
      },
      complete: (partition, hasAllElements) => {
        observer.complete(partition);
        // A collection whose rows were skipped must not count as empty, so each is then counted on first use.
        if (hasAllElements) collections.complete(partition);
        else collections.suspend(partition);
      },
      suspend: (partition) => {
        observer.suspend(partition);
        collections.suspend(partition);
      },
    };
  }

  async #visit(owner: Address, range: ElementRange, visit: (name: string, object: ObjectBytes) => void): Promise<void> {
    const whenRestored = this.#deps.whenRestored(owner.partition);
    if (whenRestored !== undefined) await whenRestored;
    const take = limited(range, visit);
    if (range.withAbsent === true) return this.#visitAll(owner, range, take.row);
    for (let rest: ElementRange | undefined = range; rest !== undefined && !take.isFull();)
      rest = await this.#walk(owner, { ...rest, ...take.left }, Buffer.from, take.row);
  }

  async #visitAll(owner: Address, range: ElementRange, take: (name: string, record: Buffer) => boolean): Promise<void> {
    const [scan] = this.#scansOf(owner, range, 1, false);
    const size = Math.min(range.limit, SCAN_ROWS);
    try {
      for (let found = await scan.next(size, SCAN_BYTES); found.length > 0; found = await scan.next(size, SCAN_BYTES)) {
        for (const row of found) {
          const record = this.#deps.watermarks.survivorsOf(owner.db, this.#recordOf(owner, row));
          if (record !== undefined && !take(elementName(storedAddress(row.key)), record)) return;
        }
      }
    } finally {
      await scan.close();
    }
  }

  #scansOf(
    owner: Address,
    { from = '', to }: Partial<ElementRange>,
    count: number,
    skipsTombstones: boolean,
  ): StoreScan[] {
    const { cache, restore, store } = this.#deps;
    restore(owner.partition);
    const [low, high] = [owner.element(from), to === undefined ? owner.afterElements() : owner.element(to)];
    const writes: StoreWrite[] = [];
    for (const id of cache.elements.between(low, high, false)) {
      const { db, key, partition, record } = cache.table.moveTo(id, this.#walker);
      writes.push({ key: storageKey(STORAGE_KIND.data, partition, db, key), value: record && Buffer.from(record) });
    }
    return Array.from({ length: count }, () =>
      withOverlay(store.scan(dataKey(low), dataKey(high), false, skipsTombstones), writes),
    );
  }

  /**
   * Calls `take` for each live element in the range, until it returns false. Cached records are
   * snapshotted up front with `copy`. Updates the collection's counts and bounds from what it finds. Resolves to the
   * remaining range if it was cut short. `rowsMax` roughly limits the rows examined by a forward scan.
   */
  async #walk(
    owner: Address,
    range: ElementRange,
    copy: (record: Buffer) => Buffer,
    take: (name: string, record: Buffer) => boolean,
    rowsMax = Number.POSITIVE_INFINITY,
  ): Promise<ElementRange | undefined> {
    const { from = '', to, isReverse = false, visibleOnly = false, limit, bytesMax = SCAN_BYTES } = range;
    const { restore, collections, store } = this.#deps;
    restore(owner.partition);
    if (collections.count(owner) === 0) return undefined;
    const { first, last } = collections.span(owner) ?? {};
    const isFromFirst = from === '' || (first !== undefined && from <= first);
    const isToLast = to === undefined || (last !== undefined && to > last);
    const low = owner.element(isFromFirst ? (first ?? '') : from);
    const afterLast = last === undefined ? owner.afterElements() : owner.element(`${last}\0`);
    const high = isToLast ? afterLast : owner.element(to);
    if (compareCursors(low, high) >= 0) return undefined;
    // Do not yield to the event loop between here and the store snapshot.
    const read = collections.read(owner);
    // A known summary implies that the elements' clock is complete too.
    const isCounted = collections.summary(owner) !== undefined;
    const wants = (dot: Dot): boolean => !visibleOnly || !isHidden(read.hidden, dot);
    const { writes, end, cutAt } = this.#pending(low, high, range, wants, copy);
    const stored = store.scan(
      isReverse && end ? end : dataKey(low),
      !isReverse && end ? keyAfter(end) : dataKey(high),
      isReverse,
      true,
    );
    const scan = withOverlay(stored, writes, isReverse);
    const all = { count: 0, sum: 0, extra: 0 };
    const visible = { ...all };
    let nearest: string | undefined;
    let farthest: string | undefined;
    let isRead = false;
    try {
      let size = Math.min(SCAN_ROWS, Math.max(ELEMENTS_PER_READ_MIN, limit));
      for (let examined = 0; !isRead;) {
        const found = await scan.next(size, Math.min(bytesMax, SCAN_BYTES));
        for (const row of found) {
          const { key, value } = row;
          const isStub = value.length === STUB_BYTES;
          const record = isStub ? value : this.#liveRecord(storedDb(key), this.#recordOf(owner, row));
          if (record === undefined) continue;
          const address = storedAddress(key);
          const name = elementName(address);
          const dot = isStub ? dotAt(record, FINGERPRINT_BYTES) : countedDot(record, read.hidden);
          if (!isCounted) {
            const term = checksumTerm(address, isStub ? record.readUInt32LE(0) : versionFingerprint(record));
            if (!isStub) collections.wroteRow(address, record, true, rowBytes(address, record));
            if (!isStub) collections.noteRun(address, dot, record);
            const extra = isStub ? 0 : extraElementsIn(record);
            countIn(all, term, extra);
            if (!isHidden(read.hidden, dot)) countIn(visible, term, extra);
          }
          nearest ??= name;
          farthest = name;
          if (wants(dot) && !take(name, record)) return undefined;
        }
        isRead = found.length === 0;
        examined += found.length;
        if (!isRead && examined >= rowsMax)
          return { ...range, from: `${elementName(storedAddress(found[found.length - 1].key))}\0` };
        size = Math.min(SCAN_ROWS, 2 * size);
      }
    } catch (error) {
      // A reverse scan fails at a corrupt block, instead of returning a damaged row.
      if (error instanceof StoreError && error.isCorruption)
        this.#deps.damage.inspect(owner.partition, { key: dataKey(high), value: GAP });
      throw error;
    } finally {
      await scan.close();
      const isAll = isRead && end === undefined;
      // If no live element was found, the bound can move to where the scan ended.
      const reached = isRead ? (cutAt ?? (isReverse ? from : to)) : undefined;
      const [least, greatest] = isReverse ? [farthest, nearest ?? reached] : [nearest ?? reached, farthest];
      collections.end(owner, read, {
        all: !isCounted && isAll && isFromFirst && isToLast ? all : undefined,
        visible,
        first: isFromFirst && (isAll || !isReverse) ? least : undefined,
        last: isToLast && (isAll || isReverse) ? greatest : undefined,
      });
    }
    if (cutAt === undefined) return undefined;
    // If no live element was found, resume at `cutAt` inclusive, which is now the collection's bound. Otherwise resume
    // just past it.
    const isAfter = isReverse === (nearest === undefined);
    const next = isAfter ? `${cutAt}\0` : cutAt;
    return isReverse ? { ...range, to: next } : { ...range, from: next };
  }

  /**
   * Collects the cached elements that may be newer than the store. If it stops early, `end` is the last storage key
   * collected. If the reason was too many rows rather than reaching `limit`, `cutAt` is that element's name.
   */
  #pending(
    low: Address,
    high: Address,
    { isReverse = false, limit, bytesMax = Number.POSITIVE_INFINITY }: ElementRange,
    wants: (dot: Dot) => boolean,
    copy: (record: Buffer) => Buffer,
  ): { writes: StoreWrite[]; end?: Buffer; cutAt?: string } {
    const { cache, collections } = this.#deps;
    const writes: StoreWrite[] = [];
    let [left, bytesLeft] = [limit, bytesMax];
    for (const id of cache.elements.between(low, high, isReverse)) {
      const { db, key: rowKey, partition, record } = cache.table.moveTo(id, this.#walker);
      const live = this.#liveRecord(db, record);
      const key = storageKey(STORAGE_KIND.data, partition, db, rowKey);
      writes.push({ key, value: live && copy(live) });
      if (live !== undefined) {
        const element = { partition, db, key: rowKey };
        collections.wroteRow(element, live, true);
        if (wants(collections.dotOf(element, live))) {
          bytesLeft -= objectLength(live);
          if (--left === 0 || bytesLeft <= 0) return { writes, end: key };
        }
      }
      if (writes.length === PENDING_ELEMENTS_MAX && limit < Number.POSITIVE_INFINITY) {
        return { writes, end: key, cutAt: elementName(storedAddress(key)) };
      }
    }
    return { writes };
  }

  /** Throws `StoreError` for a damaged row, because skipping it would return a wrong range. */
  #recordOf({ partition }: Address, row: StoreRow): Buffer {
    const fault = this.#deps.damage.inspect(partition, row);
    if (fault !== undefined) throw new StoreError(fault);
    return row.value;
  }

  /** Returns the record without its flushed versions, or undefined if the result is not live. */
  #liveRecord(db: number, record: Buffer | undefined): Buffer | undefined {
    const left = record && this.#deps.watermarks.survivorsOf(db, record);
    return left !== undefined && isLiveRecord(left) ? left : undefined;
  }
}

/** Passes rows to `visit` until a limit of the range is reached. */
function limited(
  { limit, bytesMax = Number.POSITIVE_INFINITY }: ElementRange,
  visit: (name: string, object: ObjectBytes) => void,
) {
  const left = { limit, bytesMax };
  const isFull = (): boolean => left.limit <= 0 || left.bytesMax <= 0;
  const row = (name: string, record: Buffer): boolean => {
    const object = withoutTrailer(record);
    visit(name, object);
    left.limit--;
    left.bytesMax -= object.length;
    return !isFull();
  };
  return { left, isFull, row };
}

function elementOf(key: Buffer, record: Buffer): Element {
  return { name: elementName(storedAddress(key)), object: withoutTrailer(record) };
}

function rowBytes({ key }: Address, record: Buffer): number {
  return ENTRY_OVERHEAD_BYTES + key.length + record.length;
}

function stubOf(record: Buffer): Buffer {
  if (!isPlain(record)) return Buffer.from(record);
  const stub = Buffer.alloc(STUB_BYTES);
  stub.writeUInt32LE(versionFingerprint(record), 0);
  record.copy(stub, FINGERPRINT_BYTES, siblingsOffset(record));
  return stub;
}

function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}
