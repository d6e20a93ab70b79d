/** HOT PATH. All record writes go through this module. */

import { copyBytes } from '../../bytes/short-bytes.js';
import type { Clock } from '../../ports/clock.js';
import { type Address, isElement, type KeyCursor, type RowCursor } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { siblingsIn, siblingValueBytes, type Written } from '../../versioning/codec.js';
import { tombstoneClock } from '../../versioning/collection.js';
import {
  clockHasActor,
  encodeReplacing,
  hasKind,
  joinBytes,
  newestDot,
  objectLength,
  replacingBytes,
  sameObject,
  siblingCount,
  siblingsOffset,
  storedValue,
  versionFingerprint,
  writeReplacing,
} from '../../versioning/encoded.js';
import { firstExpiryMs, withoutExpired } from '../../versioning/expired.js';
import { LARGE } from '../../versioning/kinds.js';
import { decodeHeader } from '../../versioning/large-collection.js';
import { isSameDot } from '../../versioning/object.js';
import type { RowGroup } from '../../versioning/row-group.js';
import type { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import { ENTRY_OVERHEAD_BYTES } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import {
  DEAD,
  EXPIRING,
  fillTrailer,
  isLiveRecord,
  type Liveness,
  livenessOf,
  RECORD_TRAILER_BYTES,
  resetTrailer,
} from '../cache/record.js';
import type { ChangeListener, ObservedKey, RecordObserver } from '../cache/record-observer.js';
import {
  BUFFER,
  type Durability,
  type HeldWrite,
  PENDING,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../cache/waiters.js';
import type { CollectionCounts } from '../counts/collection-counts.js';
import type { ExpiryStats } from '../counts/expiry-stats.js';
import type { KeyCounts } from '../counts/key-counts.js';
import { extraElementsIn } from '../counts/runs.js';
import type { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import type { Journal } from '../journal/journal.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { PINNED_SHARE_MAX } from './limits.js';

/** With `BUFFER` a write is acknowledged before the store has it. */
const NO_WAITER = { stored: (): void => undefined };

/** Called when a key is created on this node or becomes live again. */
export type KeyAdded = (address: Address) => void;

/** `fingerprint` identifies the row's new version. */
export type WrittenRow = KeyCursor & { readonly fingerprint: number };

/**
 * `isSameVersion` is true if there was no new write, only the removal of an expired value. `record` is valid only
 * during the call. `isFromLink` is true if the row comes from another site. `isCleanup` is true if no client can
 * notice the write.
 */
export type KeyWritten = (
  row: WrittenRow & RowCursor & { readonly address: Address; readonly keyHash: number },
  isSameVersion: boolean,
  record: Buffer,
  isFromLink: boolean,
  isCleanup: boolean,
) => void;

export interface WriterDependencies {
  readonly clock: Clock;
  readonly identity: Identity;
  readonly observer: RecordObserver;
  readonly cache: ObjectCache;
  readonly watermarks: Watermarks;
  readonly counts: KeyCounts;
  readonly collections: CollectionCounts;
  readonly size: DataSize;
  readonly expiry: ExpiryStats;
  readonly journal: Journal;
  readonly queue: WriteQueue;
}

/** Updates records: in memory immediately, and in the store according to the requested durability. */
export class RecordWriter {
  readonly #clock: Clock;
  readonly #identity: Identity;
  readonly #observer: RecordObserver;
  readonly #cache: ObjectCache;
  readonly #watermarks: Watermarks;
  readonly #counts: KeyCounts;
  readonly #collections: CollectionCounts;
  readonly #size: DataSize;
  readonly #expiry: ExpiryStats;
  readonly #journal: Journal;
  readonly #queue: WriteQueue;
  /**
   * Totals of the written records that will need cleanup, that have replaced a large collection, and that are a new
   * version of a key or a live element.
   */
  readonly written = { tombstones: 0, expiring: 0, overCollections: 0, changes: 0 };
  /** Called synchronously when a key that was absent or deleted is written. */
  keyAdded: KeyAdded = () => undefined;
  rowChanged: ChangeListener | undefined;
  /** Whether there is a listener for client-side caching, the only one that needs `isCleanup`. */
  isTracked = false;
  /** Called synchronously for each written row. Undefined if there are no listeners. */
  #keyWritten: KeyWritten | undefined;
  readonly #listeners = new Map<string, KeyWritten>();

  constructor(deps: WriterDependencies) {
    this.#clock = deps.clock;
    this.#identity = deps.identity;
    this.#observer = deps.observer;
    this.#cache = deps.cache;
    this.#watermarks = deps.watermarks;
    this.#counts = deps.counts;
    this.#collections = deps.collections;
    this.#size = deps.size;
    this.#expiry = deps.expiry;
    this.#journal = deps.journal;
    this.#queue = deps.queue;
  }

  /** Sets the write listener registered under `purpose`, or removes it if `written` is undefined. */
  setListener(purpose: string, written: KeyWritten | undefined): void {
    if (written === undefined) this.#listeners.delete(purpose);
    else this.#listeners.set(purpose, written);
    this.isTracked = this.#listeners.has('tracking');
    const [first, ...others] = this.#listeners.values();
    this.#keyWritten =
      first === undefined || others.length === 0
        ? first
        : (key, isSameVersion, record, isFromLink, isCleanup) => {
            for (const listener of this.#listeners.values())
              listener(key, isSameVersion, record, isFromLink, isCleanup);
          };
  }

  /** Whether a write may be acknowledged before it is stored. False while the store is backlogged or failing. */
  get canBuffer(): boolean {
    // An entry is counted twice if it was modified again after being journaled.
    const held = this.#queue.dirtyBytes + this.#journal.memoryBytes;
    return held < this.#cache.bytesMax * PINNED_SHARE_MAX && !this.#queue.isFailing;
  }

  /** Replaces the record of `entry` by a copy of `object`, without bytes past `length`. */
  install(entry: Entry, object: Buffer, length: number, durability: Durability, waiter: WriteWaiter): StoreResult {
    this.#put(entry, entry.record, object, length, false);
    return this.#store(entry, durability, waiter);
  }

  #store(entry: Entry, durability: Durability, waiter: WriteWaiter): StoreResult {
    if (durability === BUFFER) {
      if (this.canBuffer) {
        this.#queue.writeLater(entry);
        return STORED;
      }
      this.#queue.flushSoon();
    }
    this.#queue.writeNow(entry, durability, waiter);
    return PENDING;
  }

  /** Sets the record's trailer to `actor`, leaving the object unchanged. */
  resetTrailer(entry: Entry, actor: Buffer): void {
    const { record } = entry;
    if (record === undefined) return;
    this.storeAgain(entry);
    resetTrailer(entry.record ?? record, actor);
  }

  /** Writes the entry's record to the store again, unchanged. */
  storeAgain(entry: Entry): void {
    const { db, record } = entry;
    // Do not reinstall a flushed record, which would count it again.
    if (record !== undefined && !this.#watermarks.isFlushed(db, record)) this.#rewrite(entry, Buffer.from(record));
  }

  /**
   * Writes several keys in one step. `entries` are their entry ids. With `merges`, the objects are merged into the
   * existing records instead of replacing them. `isFromLink` goes to the listeners: the cached part of a bulk write
   * lacks that mark in `rows`, so that it is never split.
   */
  writeTogether(
    entries: readonly number[],
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
    isFromLink: boolean,
  ): StoreResult {
    const { objects, isAtomic } = rows;
    const isBuffered = durability === BUFFER && this.canBuffer;
    const changed: number[] = [];
    for (let index = 0; index < entries.length; index++) {
      const entry = this.#cache.table.at(entries[index]).withAddress(rows.addresses[index]);
      const { record } = entry;
      const object = merges ? this.#merged(entry, record, objects[index]) : objects[index];
      // The database was flushed after the object was created.
      if (object === undefined || this.#watermarks.isFlushed(entry.db, object)) continue;
      if (object === record && durability <= entry.durable) continue;
      if (object !== record) this.#put(entry, record, object, objectLength(object), isFromLink);
      if (isBuffered && !isAtomic) this.#queue.writeLater(entry);
      else changed.push(entry.id);
    }
    if (changed.length === 0) return STORED;
    // A link can deliver rows faster than they are checkpointed, and journaled rows cannot leave the cache.
    const maySplit = rows.isFromLink === true && this.#journal.fillsMemory();
    this.#queue.writeTogether(changed, durability, isBuffered ? undefined : waiter, maySplit);
    return isBuffered ? STORED : PENDING;
  }

  /**
   * Does the bookkeeping for one element of a bulk write, whose current record is `replaced`. Returns the new record
   * for the caller to store, or undefined if nothing changes. For `merges`, see `writeTogether`.
   */
  prepareBulkRow(
    address: Address,
    replaced: Buffer | undefined,
    given: Buffer,
    merges: boolean,
    isFromLink: boolean,
  ): Buffer | undefined {
    const { partition, db, key } = address;
    const object = merges ? this.#mergedElement(db, replaced, given) : given;
    if (object === undefined || object === replaced || this.#watermarks.isFlushed(db, object)) return undefined;
    const record = Buffer.allocUnsafe(objectLength(object) + RECORD_TRAILER_BYTES);
    this.#fill(record, replaced, object);
    const row = { address, partition, db, key, keyHash: 0, fingerprint: versionFingerprint(record) | 0 };
    const fingerprint = replaced === undefined ? 0 : versionFingerprint(replaced) | 0;
    const bytes = ENTRY_OVERHEAD_BYTES + key.length + record.length;
    const isCleanup = this.#isCleanup(address, replaced, record);
    this.#changed(row, fingerprint, row.fingerprint, record);
    if (replaced !== undefined) {
      const liveness = livenessOf(replaced);
      if (!this.#watermarks.isFlushed(db, replaced)) this.#counts.add(partition, db, liveness, -1);
      if (liveness === DEAD) this.#size.deadChanged(partition, record.length - replaced.length - bytes);
      this.#countElement(address, replaced, -1, 0);
    }
    const written = livenessOf(record);
    this.#countWritten(address, written, bytes);
    if (written !== DEAD) this.written.changes++;
    this.#countElement(address, record, 1, bytes);
    this.#size.changed(partition, replaced === undefined ? bytes : record.length - replaced.length);
    this.#keyWritten?.(row, fingerprint === row.fingerprint, record, isFromLink, isCleanup);
    return record;
  }

  /** `record` must be sized for `object` plus the trailer. */
  #fill(record: Buffer, replaced: Buffer | undefined, object: Buffer): void {
    const length = record.length - RECORD_TRAILER_BYTES;
    fillTrailer(record, replaced, this.#identity.actorBytes);
    copyBytes(object, 0, length, record, 0);
  }

  /** Replaces the entry's current record, `replaced`, in memory. The caller must queue the write. */
  #put(
    entry: Entry,
    replaced: Buffer | undefined,
    object: Buffer,
    length: number,
    isFromLink: boolean,
    isCleanup = this.#isCleanup(entry, replaced, object),
  ): void {
    const isHeld = replaced !== undefined && !this.#watermarks.isFlushed(entry.db, replaced);
    if (isHeld && entry.liveness === EXPIRING) this.#expiry.recordRemoval(entry, replaced, object);
    const fingerprint = fingerprintOf(entry, replaced);
    const bytesBefore = entry.bytes;
    this.#beforeReplace(entry, isHeld ? replaced : undefined, object);
    const record = entry.replaceRecord(length + RECORD_TRAILER_BYTES);
    this.#fill(record, replaced, object);
    this.#afterReplace(entry, record, fingerprint, bytesBefore, isFromLink, isCleanup);
  }

  /**
   * Replaces the entry's record with the result of `encodeReplacing`, and returns the new object. `current` is the old
   * record without flushed versions. Only for BUFFER writes while `canBuffer` is true.
   */
  replace(entry: Entry, current: Buffer | undefined, actor: Buffer, counter: number, written: Written): Buffer {
    const replaced = entry.record;
    const inPlace =
      replaced === undefined || (replaced === current && entry.liveness !== EXPIRING && clockHasActor(current, actor));
    if (!inPlace) {
      const object = encodeReplacing(current, actor, counter, written);
      this.install(entry, object, object.length, BUFFER, NO_WAITER);
      return object;
    }
    // Encode directly into the cache's memory to avoid a copy.
    const fingerprint = fingerprintOf(entry, replaced);
    const bytesBefore = entry.bytes;
    this.#beforeReplace(entry, replaced);
    const record = entry.replaceRecord(replacingBytes(replaced, actor, written) + RECORD_TRAILER_BYTES);
    fillTrailer(record, replaced, this.#identity.actorBytes);
    writeReplacing(record, replaced, actor, counter, written);
    this.#afterReplace(entry, record, fingerprint, bytesBefore, false, false);
    this.#queue.writeLater(entry);
    return record;
  }

  /** Merges `object` into the record of `entry` (Dynamo §4.4). */
  merge(entry: Entry, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreResult {
    const { record } = entry;
    const joined = this.#merged(entry, record, object);
    // The database was flushed while the write waited.
    if (joined === undefined) return STORED;
    if (joined === record) return this.#queue.whenDurable(entry, durability, waiter);
    return this.install(entry, joined, objectLength(joined), durability, waiter);
  }

  /** Applies a write that has waited for its key to be loaded. */
  applyHeld(entry: Entry, { kind, bytes, durability, waiter }: HeldWrite): StoreResult {
    if (kind === 'merge') return this.merge(entry, bytes, durability, waiter);
    // The database was flushed while the write waited.
    if (this.#watermarks.isFlushed(entry.db, bytes)) return STORED;
    return this.install(entry, bytes, bytes.length, durability, waiter);
  }

  /**
   * Merges `object` into `record`. Returns `record` itself if nothing changes, or undefined if `object` was flushed.
   */
  #merged(entry: Entry, record: Buffer | undefined, object: Buffer): Buffer | undefined {
    const { db } = entry;
    if (isElement(entry)) return this.#mergedElement(db, record, object);
    const survivors = this.#watermarks.survivorsOf(db, object);
    if (survivors === undefined) return undefined;
    // A replica that is behind must not bring back an expired value that this one has removed.
    const incoming = firstExpiryMs(survivors) === 0 ? survivors : this.#withoutExpired(entry, survivors);
    const local = record && this.#watermarks.survivorsOf(db, record);
    const joined = local === undefined ? incoming : joinBytes(local, incoming);
    // Another node's write may be late because it was long on its way, and may have been replaced there in time.
    const isOwn = incoming !== survivors && this.#identity.hasIssued(newestDot(survivors));
    if (isOwn && isExpiredOnArrival(survivors, joined)) {
      this.#cache.onRecord?.(entry, survivors);
      this.#expiry.recordLateArrival(entry.address, local, survivors);
    }
    return joined;
  }

  /** Like `#merged`. An element is stored even if it has expired, because only the key's leader deletes it. */
  #mergedElement(db: number, record: Buffer | undefined, object: Buffer): Buffer | undefined {
    const survivors = this.#watermarks.survivorsOf(db, object);
    const local = survivors && record && this.#watermarks.survivorsOf(db, record);
    return survivors === undefined || local === undefined ? survivors : joinBytes(local, survivors);
  }

  #withoutExpired(row: KeyCursor, object: Buffer): Buffer {
    const nowMs = this.#clock.nowMs();
    return firstExpiryMs(object) > nowMs ? object : withoutExpired(object, nowMs, this.#expiry.renewable(row));
  }

  /**
   * Replaces the entry's expired values with tombstones. Elements are skipped, because replicas would then disagree on
   * the count; the key's leader deletes them (`field-sweep.ts`).
   */
  dropExpired(entry: Entry): void {
    const { record } = entry;
    if (record === undefined || entry.loading) return;
    if (this.#watermarks.isFlushed(entry.db, record)) {
      // The flush sweep will remove the record, so expiry scans can skip it.
      entry.expiresMs = 0;
      return;
    }
    const left = isElement(entry) ? record : this.#withoutExpired(entry, record);
    if (left !== record) this.install(entry, left, objectLength(left), BUFFER, NO_WAITER);
  }

  /** See `Replica.shrink`. */
  shrink(entry: Entry, shrunk: (object: ObjectBytes) => ObjectBytes): void {
    const { record } = entry;
    if (record === undefined || entry.loading || this.#watermarks.isFlushed(entry.db, record)) return;
    const left = shrunk(record);
    if (left !== record) this.#rewrite(entry, left);
  }

  /** Stores another form of the entry's value. */
  #rewrite(entry: Entry, object: Buffer): void {
    this.#put(entry, entry.record, object, objectLength(object), false, true);
    this.#store(entry, BUFFER, NO_WAITER);
  }

  /** Whether the write repeats the record, or deletes an element that its collection's header already hides. */
  #isCleanup(row: RowCursor, replaced: Buffer | undefined, object: Buffer): boolean {
    if (replaced === undefined || !this.isTracked) return false;
    if (sameObject(replaced, object)) return true;
    return isElement(row) && !isLiveRecord(object) && isLiveRecord(replaced) && this.#collections.hides(row, replaced);
  }

  /**
   * Removes a fully flushed record. The entry must have no I/O pending. No new actor epoch is needed (see
   * `replicated-config/databases/`).
   */
  removeFlushed(entry: Entry, waiter: WriteWaiter): void {
    const { record } = entry;
    this.#recordRemoval(entry, record);
    this.#queue.remove(entry, waiter);
  }

  /** Removes a record even if it still holds data. The entry must have no I/O pending. */
  drop(entry: Entry, record: Buffer, waiter: WriteWaiter): void {
    this.#recordRemoval(entry, record);
    this.#counts.add(entry.partition, entry.db, entry.liveness, -1);
    if (isElement(entry)) this.#countElement(entry.address, entry.record, -1, 0, entry.fingerprint);
    else if (hasKind(record, LARGE)) this.#collections.headerChanged(entry.address);
    if (entry.liveness === EXPIRING) this.#expiry.recordRemoval(entry, record, undefined);
    this.#queue.remove(entry, waiter);
  }

  #countWritten({ partition, db }: Pick<Address, 'partition' | 'db'>, liveness: Liveness, bytes: number): void {
    this.#counts.add(partition, db, liveness, 1);
    if (liveness === DEAD) {
      this.written.tombstones++;
      this.#size.deadChanged(partition, bytes);
    } else if (liveness === EXPIRING) this.written.expiring++;
  }

  /** Removes the old record from the counts. `held` is that record, unless it was flushed. `object` is its successor, unless that is a plain value. */
  #beforeReplace(entry: Entry, held: Buffer | undefined, object?: Buffer): void {
    const isHeld = held !== undefined;
    if (isHeld) this.#counts.add(entry.partition, entry.db, entry.liveness, -1);
    if (isElement(entry)) this.#countElement(entry.address, entry.record, -1, 0, entry.fingerprint);
    else if (isHeld && hasKind(held, LARGE)) {
      this.#collections.headerChanged(entry.address);
      if (object === undefined || !hasKind(object, LARGE)) this.written.overCollections++;
    }
    if (entry.liveness === DEAD && entry.hasRecord) this.#size.deadChanged(entry.partition, -entry.bytes);
    if (!isHeld || entry.liveness === DEAD) this.keyAdded(entry.address);
  }

  /** Updates counts and listeners for the entry's new record. `fingerprint` is that of the previous record. */
  #afterReplace(
    entry: Entry,
    record: Buffer,
    fingerprint: number,
    bytesBefore: number,
    isFromLink: boolean,
    isCleanup: boolean,
  ): void {
    entry.fingerprint = versionFingerprint(record) | 0;
    this.#changed(entry, fingerprint, entry.fingerprint, record);
    this.#cache.wrote(entry, record, bytesBefore);
    this.#queue.changed(entry, bytesBefore);
    this.#countWritten(entry, entry.liveness, entry.bytes);
    if (fingerprint !== entry.fingerprint && (entry.liveness !== DEAD || !isElement(entry))) this.written.changes++;
    if (isElement(entry)) this.#countElement(entry.address, record, 1, entry.bytes, entry.fingerprint);
    else if (entry.liveness === DEAD) this.#hideElements(entry, record);
    else if (siblingCount(record) === 1 && hasKind(record, LARGE))
      this.#collections.hide(entry, decodeHeader(storedValue(record, siblingsOffset(record))).hidden);
    this.#size.changed(entry.partition, fingerprint === 0 ? entry.bytes : entry.bytes - bytesBefore);
    if (this.#keyWritten !== undefined)
      this.#keyWritten(entry, fingerprint === entry.fingerprint, record, isFromLink, isCleanup);
  }

  /**
   * Counts a record that is added (1), with its size in `bytes`, or removed (-1). `fingerprint` is that of the record,
   * or 0.
   */
  #countElement(row: Address, record: Buffer | undefined, change: 1 | -1, bytes: number, fingerprint = 0): void {
    const left = record && this.#watermarks.survivorsOf(row.db, record);
    if (left === undefined) return;
    const isLive = isLiveRecord(left);
    if (change === 1) this.#collections.wroteRow(row, left, isLive, bytes);
    if (!isLive && change === 1) this.#collections.addTombstone(row);
    if (!isLive) return;
    this.#collections.notify(row, left, change);
    const dot = this.#collections.dotOf(row, left);
    if (change === 1) this.#collections.noteRun(row, dot, left);
    this.#collections.add(
      row,
      change,
      (left === record && fingerprint) || versionFingerprint(left),
      dot,
      extraElementsIn(left),
      left,
    );
  }

  /**
   * A collection's tombstone carries a version vector of the writes it deletes. Hides the remaining elements that it
   * covers.
   */
  #hideElements(entry: Entry, record: Buffer): void {
    if (siblingCount(record) === 1 && siblingValueBytes(record, siblingsOffset(record)) === 0) return;
    const seen = tombstoneClock(siblingsIn(record));
    if (seen.size > 0) this.#collections.hide(entry, seen);
  }

  #changed(row: ObservedKey & { readonly address: Address }, before: number, after: number, record?: Buffer): void {
    this.#observer.changed(row, before, after);
    this.rowChanged?.(row, record);
  }

  #recordRemoval(entry: Entry, record: Buffer | undefined): void {
    this.#changed(entry, fingerprintOf(entry, record), 0);
    if (record !== undefined) this.#size.changed(entry.partition, -entry.bytes);
    if (record !== undefined && entry.liveness === DEAD) this.#size.deadChanged(entry.partition, -entry.bytes);
    entry.fingerprint = 0;
  }
}

/** Whether `object` is the newest version of the key, of which the merge has left only a tombstone. */
function isExpiredOnArrival(object: Buffer, joined: Buffer): boolean {
  return !isLiveRecord(joined) && isSameDot(newestDot(object), newestDot(joined));
}

/** The fingerprint of the entry's record, for the observer. Usually it is already known. */
function fingerprintOf(entry: Entry, record: Buffer | undefined): number {
  if (record === undefined) return 0;
  return entry.fingerprint || versionFingerprint(record) | 0;
}
