/**
 * HOT PATH. A *bulk write* adds or deletes many elements of a large collection. They are unlikely to be rewritten soon,
 * so journaling would save nothing and caching them would evict other keys. They are counted and then written directly
 * to their own rows (`bulk-write-store.ts`), while the writer waits.
 *
 * ```
 *   a row's previous record comes from   its cache entry, which is then dropped
 *                                        the Bloom filter, if it shows that there was none
 *                                        one store scan, if the rows are sorted (`read`)
 * ```
 */

import type { Failure } from '../../failure.js';
import { StoreError, type StoreRow, type StoreWrite } from '../../ports/store.js';
import { type Address, isElement, isElementOf, type RowCursor } from '../../ring/address.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { RowGroup } from '../../versioning/row-group.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, isLiveRecord, recordError } from '../cache/record.js';
import type { Space } from '../cache/space.js';
import { type Durability, FSYNC, PENDING, STORED, type StoreResult, type WriteWaiter } from '../cache/waiters.js';
import type { CollectionCounts } from '../counts/collection-counts.js';
import { dataKey, storedKey } from '../disk/layout.js';
import { type BulkWriteStore, overlap, type RowSpan, spanOf } from './bulk-write-store.js';
import { BULK_COLLECTION_MIN, BULK_ROWS_MIN, BULK_SCAN_FACTOR } from './limits.js';
import type { RecordWriter } from './record-writer.js';

/** The currently stored record for each row of a bulk write. */
export type StoredRows = readonly (Buffer | undefined)[];

interface Dependencies {
  readonly cache: ObjectCache;
  readonly collections: CollectionCounts;
  readonly space: Space;
  readonly store: BulkWriteStore;
  readonly writer: RecordWriter;
  /** Restores the row's journaled record to the cache after a crash. */
  readonly restore: (address: Address) => void;
  /** As `Replica.writeTogether`, for rows that stay in memory. */
  readonly writeCached: (
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    isFromLink: boolean,
  ) => StoreResult | undefined;
}

/** A row that bypasses the cache and journal, and the record it replaces. */
interface DirectRow {
  readonly address: Address;
  readonly object: Buffer;
  readonly before: Buffer | undefined;
  readonly isInMemory: boolean;
}

export class BulkWrites {
  readonly #deps: Dependencies;
  /** Running `read` scans whose snapshots are still valid for all uncached rows. */
  readonly #scans = new Set<RowSpan>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  isBulk({ addresses, objects, isAtomic }: RowGroup): boolean {
    const { collections, space, store } = this.#deps;
    if (addresses.length < BULK_ROWS_MIN || isAtomic || !store.hasCapacity) return false;
    // Tombstones to reap early, and values that expire, are found by scanning the cache, so they must not bypass it.
    if (space.bytesMax !== Number.POSITIVE_INFINITY || store.diskSpace.isLow) return false;
    const { owner } = addresses[addresses.length - 1];
    if ((collections.count(owner) ?? 0) < BULK_COLLECTION_MIN) return false;
    // The first row may be the collection header.
    return addresses.every((address, at) =>
      isElementOf(address, owner) ? firstExpiryMs(objects[at]) === 0 : at === 0 && !isElement(address),
    );
  }

  /** Whether a bulk write would store all the element rows in one batch, of which a crash leaves all or none. */
  isOneBatch(rows: RowGroup): boolean {
    const isDirect = (address: Address, at: number): boolean => {
      const entry = isElement(address) ? this.#deps.cache.peek(address) : undefined;
      return entry === undefined || !staysCached(entry, rows.objects[at]);
    };
    return this.isBulk(rows) && rows.addresses.every(isDirect);
  }

  /** As `Replica.writeTogether`. */
  write(
    { addresses, objects, isFromLink = false }: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    stored: StoredRows | undefined,
  ): StoreResult | undefined {
    const { restore, cache, writeCached } = this.#deps;
    const cached = { addresses: [] as Address[], objects: [] as Buffer[], isAtomic: false };
    const direct: DirectRow[] = [];
    for (let at = 0; at < addresses.length; at++) {
      const address = addresses[at];
      const object = objects[at];
      restore(address);
      const entry = cache.peek(address);
      if (!isElement(address) || (entry !== undefined && staysCached(entry, object))) {
        cached.addresses.push(address);
        cached.objects.push(object);
      } else if (entry !== undefined) {
        const { record } = entry;
        direct.push({ address, object, before: record && Buffer.from(record), isInMemory: true });
      } else if (stored === undefined && !cache.isAbsent(address)) return undefined;
      else direct.push({ address, object, before: stored?.[at], isInMemory: false });
    }
    const both = new JoinedWaiter(waiter);
    const cachedResult =
      cached.addresses.length === 0 ? STORED : writeCached(cached, merges, durability, both, isFromLink);
    if (cachedResult !== STORED && cachedResult !== PENDING) return cachedResult;
    if (!this.#writeDirect(direct, merges, durability, both, isFromLink)) return cachedResult;
    if (cachedResult === PENDING) both.missing++;
    return PENDING;
  }

  /** Returns whether `waiter` will be called. */
  #writeDirect(
    rows: readonly DirectRow[],
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    isFromLink: boolean,
  ): boolean {
    const { cache, store, writer } = this.#deps;
    const writes: StoreWrite[] = [];
    for (const { address, object, before, isInMemory } of rows) {
      const record =
        writer.prepareBulkRow(address, before, object, merges, isFromLink) ??
        (durability === FSYNC ? before : undefined);
      if (record === undefined) continue;
      const entry = isInMemory ? cache.peek(address) : undefined;
      if (entry !== undefined) cache.remove(entry);
      else cache.wroteUncached(address, before === undefined);
      writes.push({ key: dataKey(address), value: record });
    }
    if (writes.length === 0) return false;
    const span = spanOf(rows.map(({ address }) => address));
    this.#invalidateScans(span);
    store.writeBulk(span, writes, durability === FSYNC, waiter);
    return true;
  }

  /** Drops rows that were loaded for a single read from the cache, if there are at least `BULK_ROWS_MIN`. */
  uncache(addresses: readonly Address[]): void {
    const { cache, space } = this.#deps;
    if (addresses.length < BULK_ROWS_MIN || space.bytesMax !== Number.POSITIVE_INFINITY) return;
    for (const address of addresses) {
      const entry = cache.peek(address);
      if (entry?.isEvictable() === true) cache.remove(entry);
    }
  }

  /**
   * Reads the stored records for a bulk write with one scan. `use` is called later and must perform the write
   * synchronously; it receives undefined if the rows have to be loaded individually. Returns false, without calling
   * `use`, if a scan is not applicable.
   */
  read(rows: RowGroup, use: (stored: StoredRows | undefined) => void): boolean {
    const { addresses } = rows;
    const isInOrder = addresses.every(({ key }, at) => at === 0 || addresses[at - 1].key < key);
    if (!isInOrder || !isElement(addresses[0]) || !this.isBulk(rows)) return false;
    const span = spanOf(addresses);
    if (this.#deps.store.isWriting(span)) return false;
    void this.#read(addresses, span, use);
    return true;
  }

  async #read(
    addresses: readonly Address[],
    span: RowSpan,
    use: (stored: StoredRows | undefined) => void,
  ): Promise<void> {
    const { cache, store } = this.#deps;
    const limit = BULK_SCAN_FACTOR * addresses.length;
    const scan = store.scanOf(span);
    this.#scans.add(span);
    cache.onRemoved = this.#onEntryRemoved;
    const found = await scan.next(limit).catch(ignoreStoreError);
    const isValid = this.#scans.delete(span) && found !== undefined && found.length < limit;
    if (this.#scans.size === 0) cache.onRemoved = undefined;
    use(isValid ? alignRows(found, addresses) : undefined);
    await scan.close();
  }

  /** The removed entry may have been newer than a running scan's snapshot. */
  readonly #onEntryRemoved = ({ partition, db, key }: RowCursor): void =>
    this.#invalidateScans({ partition, db, first: key, last: key });

  #invalidateScans(changed: RowSpan): void {
    for (const span of this.#scans) if (overlap(span, changed)) this.#scans.delete(span);
  }
}

/** A journaled row must go through the journal again. A live element that is updated will probably be updated again. */
function staysCached(entry: Entry, object: Buffer): boolean {
  return !entry.isEvictable() || (entry.hasRecord && entry.liveness !== DEAD && isLiveRecord(object));
}

/** Matches scanned rows to addresses; both must be sorted. Returns undefined if a row is corrupt. */
function alignRows(found: readonly StoreRow[], addresses: readonly Address[]): StoredRows | undefined {
  const stored = new Array<Buffer | undefined>(addresses.length).fill(undefined);
  let at = 0;
  for (const { key, value } of found) {
    if (recordError(value) !== undefined) return undefined;
    const name = storedKey(key);
    while (at < addresses.length - 1 && addresses[at].key < name) at++;
    if (addresses[at].key === name) stored[at] = value;
  }
  return stored;
}

function ignoreStoreError(error: unknown): undefined {
  if (!(error instanceof StoreError)) throw error;
  return undefined;
}

/** Notifies the waiter once both the direct and the cached part of a write have finished. */
class JoinedWaiter implements WriteWaiter {
  missing = 1;
  #failure: Failure | undefined;

  constructor(private readonly waiter: WriteWaiter) {}

  stored(failure: Failure | undefined): void {
    this.#failure ??= failure;
    if (--this.missing === 0) this.waiter.stored(this.#failure);
  }
}
