/**
 * HOT PATH. A *lot*: many elements of a long collection that come or go together. Hardly anybody will write them again soon, so the journal
 * would save nothing, and they would push other keys out of memory. They *pass*: they are counted, and go straight to their own rows
 * (`passing-rows.ts`). Their writer waits for that.
 *
 * ```
 *   what a row had before is known   from its entry in memory, which goes
 *                                    from the filter of keys: it had nothing
 *                                    from one scan of the store, if the lot is in the order of its rows (`read`)
 * ```
 */

import type { Failure } from '../../failure.js';
import { StoreError, type StoreRow, type StoreWrite } from '../../ports/store.js';
import { type Address, isElement, isElementOf, type RowMark } from '../../ring/address.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { RowGroup } from '../../versioning/row-group.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, isLiveRecord, recordFault } from '../cache/record.js';
import type { Space } from '../cache/space.js';
import { type Durability, FSYNC, PENDING, STORED, type StoreAnswer, type WriteWaiter } from '../cache/waiters.js';
import type { Collections } from '../counts/collections.js';
import { dataKey, storedKey } from '../disk/layout.js';
import { LOT_COLLECTION_MIN, LOT_ROWS_MIN, LOT_SCANNED_TIMES } from './limits.js';
import { overlap, type PassingRows, type RowSpan, spanOf } from './passing-rows.js';
import type { RecordWriter } from './record-writer.js';

/** What the store has of each row of a lot. */
export type StoredRows = readonly (Buffer | undefined)[];

interface Parts {
  readonly cache: ObjectCache;
  readonly collections: Collections;
  readonly space: Space;
  readonly store: PassingRows;
  readonly writer: RecordWriter;
  /** Has in memory what a crash has left of the row in the journal. */
  readonly bringIn: (address: Address) => void;
  /** As `Replica.writeTogether`, for rows that stay in memory. */
  readonly keep: (rows: RowGroup, merges: boolean, safety: Durability, waiter: WriteWaiter) => StoreAnswer | undefined;
}

/** A row of a lot, and the record that it replaces. */
interface Passing {
  readonly address: Address;
  readonly object: Buffer;
  readonly before: Buffer | undefined;
  readonly isInMemory: boolean;
}

export class Lots {
  readonly #parts: Parts;
  /** The scans of `read` whose snapshots still hold for all rows that are not in memory. */
  readonly #scans = new Set<RowSpan>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  isLot({ addresses, objects, isWhole }: RowGroup): boolean {
    const { collections, space, store } = this.#parts;
    if (addresses.length < LOT_ROWS_MIN || isWhole || !store.takesMore) return false;
    // Dead versions and what expires are looked for in memory.
    if (space.bytesMax !== Number.POSITIVE_INFINITY || store.room.isShort) return false;
    const { owner } = addresses[addresses.length - 1];
    if ((collections.count(owner) ?? 0) < LOT_COLLECTION_MIN) return false;
    // The head may be written with them.
    return addresses.every((address, at) =>
      isElementOf(address, owner) ? firstExpiryMs(objects[at]) === 0 : at === 0 && !isElement(address),
    );
  }

  /** As `Replica.writeTogether`. */
  write(
    { addresses, objects }: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    stored: StoredRows | undefined,
  ): StoreAnswer | undefined {
    const { bringIn, cache, keep } = this.#parts;
    const kept = { addresses: [] as Address[], objects: [] as Buffer[], isWhole: false };
    const passing: Passing[] = [];
    for (let at = 0; at < addresses.length; at++) {
      const address = addresses[at];
      const object = objects[at];
      bringIn(address);
      const entry = cache.glimpse(address);
      if (!isElement(address) || (entry !== undefined && stays(entry, object))) {
        kept.addresses.push(address);
        kept.objects.push(object);
      } else if (entry !== undefined) {
        const { record } = entry;
        passing.push({ address, object, before: record && Buffer.from(record), isInMemory: true });
      } else if (stored === undefined && !cache.isAbsent(address)) return undefined;
      else passing.push({ address, object, before: stored?.[at], isInMemory: false });
    }
    const both = new BothParts(waiter);
    const ofKept = kept.addresses.length === 0 ? STORED : keep(kept, merges, durability, both);
    if (ofKept !== STORED && ofKept !== PENDING) return ofKept;
    if (!this.#pass(passing, merges, durability, both)) return ofKept;
    if (ofKept === PENDING) both.missing++;
    return PENDING;
  }

  /** Returns whether `waiter` will be called. */
  #pass(rows: readonly Passing[], merges: boolean, durability: Durability, waiter: WriteWaiter): boolean {
    const { cache, store, writer } = this.#parts;
    const writes: StoreWrite[] = [];
    for (const { address, object, before, isInMemory } of rows) {
      const record = writer.pass(address, before, object, merges) ?? (durability === FSYNC ? before : undefined);
      if (record === undefined) continue;
      const entry = isInMemory ? cache.glimpse(address) : undefined;
      if (entry !== undefined) cache.remove(entry);
      else cache.passed(address, before === undefined);
      writes.push({ key: dataKey(address), value: record });
    }
    if (writes.length === 0) return false;
    const span = spanOf(rows.map(({ address }) => address));
    this.#spoil(span);
    store.pass(span, writes, durability === FSYNC, waiter);
    return true;
  }

  /** These rows were loaded for one look. If they are as many as a lot, they leave memory again. */
  letGo(addresses: readonly Address[]): void {
    const { cache, space } = this.#parts;
    if (addresses.length < LOT_ROWS_MIN || space.bytesMax !== Number.POSITIVE_INFINITY) return;
    for (const address of addresses) {
      const entry = cache.glimpse(address);
      if (entry?.isEvictable() === true) cache.remove(entry);
    }
  }

  /**
   * Finds what the store has of a lot by one scan. `use` is called later, and has to write the lot within that call. It gets undefined if
   * each row has to be loaded after all. False: that is so from the beginning, and `use` is not called.
   */
  read(rows: RowGroup, use: (stored: StoredRows | undefined) => void): boolean {
    const { addresses } = rows;
    const isInOrder = addresses.every(({ key }, at) => at === 0 || addresses[at - 1].key < key);
    if (!isInOrder || !isElement(addresses[0]) || !this.isLot(rows)) return false;
    const span = spanOf(addresses);
    if (this.#parts.store.isWriting(span)) return false;
    void this.#read(addresses, span, use);
    return true;
  }

  async #read(
    addresses: readonly Address[],
    span: RowSpan,
    use: (stored: StoredRows | undefined) => void,
  ): Promise<void> {
    const { cache, store } = this.#parts;
    const most = LOT_SCANNED_TIMES * addresses.length;
    const scan = store.scanOf(span);
    this.#scans.add(span);
    cache.leaves = this.#leaves;
    const found = await scan.next(most).catch(nothingIfUnread);
    const holds = this.#scans.delete(span) && found !== undefined && found.length < most;
    if (this.#scans.size === 0) cache.leaves = undefined;
    use(holds ? placed(found, addresses) : undefined);
    await scan.close();
  }

  /** It may have been newer than what a scan has of it. */
  readonly #leaves = ({ partition, db, key }: RowMark): void => this.#spoil({ partition, db, first: key, last: key });

  #spoil(changed: RowSpan): void {
    for (const span of this.#scans) if (overlap(span, changed)) this.#scans.delete(span);
  }
}

/** A row that is in the journal has to be written there again. An element that lives and changes will probably change again. */
function stays(entry: Entry, object: Buffer): boolean {
  return !entry.isEvictable() || (entry.hasRecord && entry.standing !== DEAD && isLiveRecord(object));
}

/** Both are in the same order. Undefined: a row is damaged. */
function placed(found: readonly StoreRow[], addresses: readonly Address[]): StoredRows | undefined {
  const stored = new Array<Buffer | undefined>(addresses.length).fill(undefined);
  let at = 0;
  for (const { key, value } of found) {
    if (recordFault(value) !== undefined) return undefined;
    const name = storedKey(key);
    while (at < addresses.length - 1 && addresses[at].key < name) at++;
    if (addresses[at].key === name) stored[at] = value;
  }
  return stored;
}

function nothingIfUnread(error: unknown): undefined {
  if (!(error instanceof StoreError)) throw error;
  return undefined;
}

/** Waits for the rows that pass, for those that stay, or for both. */
class BothParts implements WriteWaiter {
  missing = 1;
  #failure: Failure | undefined;

  constructor(private readonly waiter: WriteWaiter) {}

  stored(failure: Failure | undefined): void {
    this.#failure ??= failure;
    if (--this.missing === 0) this.waiter.stored(this.#failure);
  }
}
