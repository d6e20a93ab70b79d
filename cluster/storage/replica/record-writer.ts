/** HOT PATH: every write of a record passes here. */

import { copyBytes } from '../../bytes/short-bytes.js';
import type { Clock } from '../../ports/clock.js';
import { type Address, isElement, type KeyMark, type RowMark } from '../../ring/address.js';
import { decodeSeen } from '../../versioning/collection.js';
import {
  clockHasActor,
  encodeReplacing,
  joinBytes,
  newestDot,
  newestKind,
  objectLength,
  replacingBytes,
  siblingCount,
  siblingsOffset,
  siblingValue,
  storedValue,
  versionFingerprint,
  type Written,
  writeReplacing,
} from '../../versioning/encoded.js';
import { firstExpiryMs, withoutExpired } from '../../versioning/expired.js';
import { LARGE } from '../../versioning/kinds.js';
import { decodeHead } from '../../versioning/large-collection.js';
import type { RowGroup } from '../../versioning/row-group.js';
import type { DataSize } from '../cache/data-size.js';
import type { Entry } from '../cache/entry.js';
import { ENTRY_OVERHEAD_BYTES } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, EXPIRING, fillNote, isLiveRecord, RECORD_NOTE_BYTES, renewNote, standingOf } from '../cache/record.js';
import type { RecordObserver } from '../cache/record-observer.js';
import { BUFFER, type Durability, PENDING, STORED, type StoreAnswer, type WriteWaiter } from '../cache/waiters.js';
import type { Collections } from '../counts/collections.js';
import type { ExpiryFigures } from '../counts/expiry-figures.js';
import type { KeyCounts } from '../counts/key-counts.js';
import { moreIn } from '../counts/runs.js';
import type { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import type { Journal } from '../journal/journal.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { HELD_FAST_SHARE_MAX } from './limits.js';

/** With `BUFFER` a write is acknowledged before the store has it. */
const NOBODY_WAITS = { stored: (): void => undefined };

/** Is told when a key appears at this node, or is live again. */
export type KeyCame = (address: Address) => void;

/** `fingerprint`: that of its new record. */
export type WrittenRow = KeyMark & { readonly fingerprint: number };

/** `isSameVersion`: nobody has written it. A value that has expired has left it. `record` is good during the call. */
export type KeyWritten = (row: WrittenRow & RowMark, isSameVersion: boolean, record: Buffer) => void;

/** The parts that write records, and those that count them. */
export interface RecordKeepers {
  readonly clock: Clock;
  readonly identity: Identity;
  readonly observer: RecordObserver;
  readonly cache: ObjectCache;
  readonly watermarks: Watermarks;
  readonly counts: KeyCounts;
  readonly collections: Collections;
  readonly size: DataSize;
  readonly expiry: ExpiryFigures;
  readonly journal: Journal;
  readonly queue: WriteQueue;
}

/** Replaces records: in memory at once, and in the store as the durability asks. */
export class RecordWriter {
  readonly #clock: Clock;
  readonly #identity: Identity;
  readonly #observer: RecordObserver;
  readonly #cache: ObjectCache;
  readonly #watermarks: Watermarks;
  readonly #counts: KeyCounts;
  readonly #collections: Collections;
  readonly #size: DataSize;
  readonly #expiry: ExpiryFigures;
  readonly #journal: Journal;
  readonly #queue: WriteQueue;
  /** Is told each key that this node did not hold before, or only as dead, during the call that brings it. */
  keyCame: KeyCame = () => undefined;
  /** Is told each row that is written, during the call that writes it. Undefined: nobody wants to know. */
  #keyWritten: KeyWritten | undefined;
  readonly #hearers = new Map<string, KeyWritten>();

  constructor(keepers: RecordKeepers) {
    this.#clock = keepers.clock;
    this.#identity = keepers.identity;
    this.#observer = keepers.observer;
    this.#cache = keepers.cache;
    this.#watermarks = keepers.watermarks;
    this.#counts = keepers.counts;
    this.#collections = keepers.collections;
    this.#size = keepers.size;
    this.#expiry = keepers.expiry;
    this.#journal = keepers.journal;
    this.#queue = keepers.queue;
  }

  /** From now on `written` hears of each row that is written, for that purpose. Undefined: nobody does. */
  hear(purpose: string, written: KeyWritten | undefined): void {
    if (written === undefined) this.#hearers.delete(purpose);
    else this.#hearers.set(purpose, written);
    const [first, ...others] = this.#hearers.values();
    this.#keyWritten =
      first === undefined || others.length === 0
        ? first
        : (key, isSameVersion, record) => {
            for (const hearer of this.#hearers.values()) hearer(key, isSameVersion, record);
          };
  }

  isHeard(purpose: string): boolean {
    return this.#hearers.has(purpose);
  }

  /** Whether a write may be acknowledged before the store has it. Not while too much is being written. */
  get takesAtOnce(): boolean {
    // An entry may count twice: in the journal, and as dirty again.
    const held = this.#queue.dirtyBytes + this.#journal.memoryBytes;
    return held < this.#cache.bytesMax * HELD_FAST_SHARE_MAX && !this.#queue.isFailing;
  }

  /** Replaces the record of `entry` by a copy of `object`, without bytes past `length`. */
  install(entry: Entry, object: Buffer, length: number, durability: Durability, waiter: WriteWaiter): StoreAnswer {
    this.#put(entry, entry.record, object, length);
    if (durability === BUFFER) {
      if (this.takesAtOnce) {
        this.#queue.later(entry);
        return STORED;
      }
      this.#queue.hurry();
    }
    this.#queue.now(entry, durability, waiter);
    return PENDING;
  }

  /** Keeps the record as it is, but from now on it is this actor that has held the key. */
  renewNote(entry: Entry, actor: Buffer): void {
    const { record } = entry;
    if (record === undefined) return;
    // What was flushed is not counted any more.
    if (!this.#watermarks.isFlushed(entry.db, record)) {
      this.install(entry, Buffer.from(record), objectLength(record), BUFFER, NOBODY_WAITS);
    }
    renewNote(entry.record ?? record, actor);
  }

  /**
   * Writes objects of several keys in one step. `entries`: the ids of their entries. `merges`: they are merged into what is
   * held; otherwise they replace it.
   */
  writeTogether(
    entries: readonly number[],
    rows: RowGroup,
    merges: boolean,
    durability: Durability,
    waiter: WriteWaiter,
  ): StoreAnswer {
    const { objects, isWhole } = rows;
    const isAtOnce = durability === BUFFER && this.takesAtOnce;
    const changed: number[] = [];
    for (let index = 0; index < entries.length; index++) {
      const entry = this.#cache.table.at(entries[index]).withAddress(rows.addresses[index]);
      const { record } = entry;
      const object = merges ? this.#merged(entry, record, objects[index]) : objects[index];
      // It was flushed since it was made.
      if (object === undefined || this.#watermarks.isFlushed(entry.db, object)) continue;
      if (object === record && durability <= entry.durable) continue;
      if (object !== record) this.#put(entry, record, object, objectLength(object));
      if (isAtOnce && !isWhole) this.#queue.later(entry);
      else changed.push(entry.id);
    }
    if (changed.length === 0) return STORED;
    this.#queue.together(changed, durability, isAtOnce ? undefined : waiter);
    return isAtOnce ? STORED : PENDING;
  }

  /**
   * Counts an element of a lot in place of `replaced`, its record so far. Returns its new record, which the caller writes. Undefined: nothing
   * changes. `merges`: as for `writeTogether`.
   */
  pass(address: Address, replaced: Buffer | undefined, given: Buffer, merges: boolean): Buffer | undefined {
    const { partition, db, key } = address;
    const object = merges ? this.#merged(address, replaced, given) : given;
    if (object === undefined || object === replaced || this.#watermarks.isFlushed(db, object)) return undefined;
    const record = Buffer.allocUnsafe(objectLength(object) + RECORD_NOTE_BYTES);
    this.#fill(record, replaced, object);
    const row = { partition, db, key, keyHash: 0, fingerprint: versionFingerprint(record) | 0 };
    const fingerprint = replaced === undefined ? 0 : versionFingerprint(replaced) | 0;
    const bytes = ENTRY_OVERHEAD_BYTES + key.length + record.length;
    this.#observer.changed(row, fingerprint, row.fingerprint);
    if (replaced !== undefined) {
      if (!this.#watermarks.isFlushed(db, replaced)) this.#counts.add(partition, db, standingOf(replaced), -1);
      this.#countElement(address, replaced, -1, 0);
    }
    this.#counts.add(partition, db, standingOf(record), 1);
    this.#countElement(address, record, 1, bytes);
    this.#size.changed(partition, replaced === undefined ? bytes : record.length - replaced.length);
    this.#keyWritten?.(row, fingerprint === row.fingerprint, record);
    return record;
  }

  /** `record` has room for `object` and a note. */
  #fill(record: Buffer, replaced: Buffer | undefined, object: Buffer): void {
    const length = record.length - RECORD_NOTE_BYTES;
    fillNote(record, replaced, this.#identity.actorBytes);
    copyBytes(object, 0, length, record, 0);
  }

  /** Replaces the record in memory, which is `replaced`. The queue must be told to write it. */
  #put(entry: Entry, replaced: Buffer | undefined, object: Buffer, length: number): void {
    const isHeld = replaced !== undefined && !this.#watermarks.isFlushed(entry.db, replaced);
    if (isHeld && entry.standing === EXPIRING && !isElement(entry)) this.#expiry.leaves(entry, replaced, object);
    const fingerprint = fingerprintOf(entry, replaced);
    const bytesBefore = entry.bytes;
    this.#leaves(entry, isHeld);
    const record = entry.replaceRecord(length + RECORD_NOTE_BYTES);
    this.#fill(record, replaced, object);
    this.#came(entry, record, fingerprint, bytesBefore);
  }

  /**
   * Replaces the record of `entry` by the result of `encodeReplacing`. `current`: what flushes have left of it. Only
   * for a write with BUFFER, while `takesAtOnce`. Returns the object.
   */
  replace(entry: Entry, current: Buffer | undefined, actor: Buffer, counter: number, written: Written): Buffer {
    const replaced = entry.record;
    const inPlace =
      replaced === undefined || (replaced === current && entry.standing !== EXPIRING && clockHasActor(current, actor));
    if (!inPlace) {
      const object = encodeReplacing(current, actor, counter, written);
      this.install(entry, object, object.length, BUFFER, NOBODY_WAITS);
      return object;
    }
    // It is made in its final place, because copying it would take longer.
    const fingerprint = fingerprintOf(entry, replaced);
    const bytesBefore = entry.bytes;
    this.#leaves(entry, replaced !== undefined);
    const record = entry.replaceRecord(replacingBytes(replaced, actor, written) + RECORD_NOTE_BYTES);
    fillNote(record, replaced, this.#identity.actorBytes);
    writeReplacing(record, replaced, actor, counter, written);
    this.#came(entry, record, fingerprint, bytesBefore);
    this.#queue.later(entry);
    return record;
  }

  /** Merges `object` into the record of `entry` (Dynamo §4.4). */
  merge(entry: Entry, object: Buffer, durability: Durability, waiter: WriteWaiter): StoreAnswer {
    const { record } = entry;
    const joined = this.#merged(entry, record, object);
    // The database was flushed while the write waited.
    if (joined === undefined) return STORED;
    if (joined === record) return this.#queue.whenDurable(entry, durability, waiter);
    return this.install(entry, joined, objectLength(joined), durability, waiter);
  }

  /** `record`, the entry's, merged with `object`: the record itself if that adds nothing. Undefined: `object` was flushed. */
  #merged(entry: KeyMark, record: Buffer | undefined, object: Buffer): Buffer | undefined {
    const { db } = entry;
    const survivors = this.#watermarks.survivorsOf(db, object);
    if (survivors === undefined) return undefined;
    // A replica that is behind must not bring back an expired value that this one has removed.
    const stays = isElement(entry) || firstExpiryMs(survivors) === 0;
    const incoming = stays ? survivors : withoutExpired(survivors, this.#clock.nowMs());
    const local = record && this.#watermarks.survivorsOf(db, record);
    return local === undefined ? incoming : joinBytes(local, incoming);
  }

  /**
   * Removes the expired values of the entry, and keeps their tombstones. Not those of elements: replicas would differ in how many there are.
   * The lead of their key deletes them (`element-sweep.ts`).
   */
  letGoOfExpired(entry: Entry): void {
    const { record } = entry;
    if (record === undefined || entry.loading) return;
    if (this.#watermarks.isFlushed(entry.db, record)) {
      // It leaves as a whole, and need not be looked for again.
      entry.expiresMs = 0;
      return;
    }
    const left = isElement(entry) ? record : withoutExpired(record, this.#clock.nowMs());
    if (left !== record) this.install(entry, left, objectLength(left), BUFFER, NOBODY_WAITS);
  }

  /**
   * Removes a record of which flushes have left nothing, if nothing is under way. Its actor may continue: see
   * `replicated-config/databases/`.
   */
  leave(entry: Entry, waiter: WriteWaiter): void {
    const { record } = entry;
    this.#gone(entry, record);
    this.#queue.remove(entry, waiter);
  }

  /** Removes a record although it may hold something, if nothing is under way. */
  drop(entry: Entry, record: Buffer, waiter: WriteWaiter): void {
    this.#gone(entry, record);
    this.#counts.add(entry.partition, entry.db, entry.standing, -1);
    if (isElement(entry)) this.#countElement(entry.address, entry.record, -1, 0, entry.fingerprint);
    if (entry.standing === EXPIRING && !isElement(entry)) this.#expiry.leaves(entry, record, undefined);
    this.#queue.remove(entry, waiter);
  }

  /** `isHeld`: the key has a record that was not flushed. */
  #leaves(entry: Entry, isHeld: boolean): void {
    if (isHeld) this.#counts.add(entry.partition, entry.db, entry.standing, -1);
    if (isElement(entry)) this.#countElement(entry.address, entry.record, -1, 0, entry.fingerprint);
    if (!isHeld || entry.standing === DEAD) this.keyCame(entry.address);
  }

  /** The entry has a new record. The previous one had this fingerprint. */
  #came(entry: Entry, record: Buffer, fingerprint: number, bytesBefore: number): void {
    entry.fingerprint = versionFingerprint(record) | 0;
    this.#observer.changed(entry, fingerprint, entry.fingerprint);
    this.#cache.wrote(entry, record, bytesBefore);
    this.#queue.changed(entry, bytesBefore);
    this.#counts.add(entry.partition, entry.db, entry.standing, 1);
    if (isElement(entry)) this.#countElement(entry.address, record, 1, entry.bytes, entry.fingerprint);
    else if (entry.standing === DEAD) this.#hideElements(entry, record);
    else if (siblingCount(record) === 1 && newestKind(record) === LARGE)
      this.#collections.hide(entry, decodeHead(storedValue(record, siblingsOffset(record))).hidden);
    this.#size.changed(entry.partition, fingerprint === 0 ? entry.bytes : entry.bytes - bytesBefore);
    if (this.#keyWritten !== undefined) this.#keyWritten(entry, fingerprint === entry.fingerprint, record);
  }

  /** Counts a record that is added (1), with its size in `bytes`, or removed (-1). `fingerprint` is that of the record, or 0. */
  #countElement(row: Address, record: Buffer | undefined, change: 1 | -1, bytes: number, fingerprint = 0): void {
    const left = record && this.#watermarks.survivorsOf(row.db, record);
    if (left === undefined) return;
    const dot = newestDot(left);
    const lives = isLiveRecord(left);
    if (change === 1) this.#collections.wrote(row, dot, lives, bytes);
    if (!lives) return;
    if (change === 1) this.#collections.noteRun(row, dot, left);
    this.#collections.add(row, change, (left === record && fingerprint) || versionFingerprint(left), dot, moreIn(left));
  }

  /** The deletion of a collection says what it has seen. The elements that are left of it do not count any more. */
  #hideElements(entry: Entry, record: Buffer): void {
    const seen = siblingCount(record) === 0 ? record.subarray(0, 0) : siblingValue(record, siblingsOffset(record));
    if (seen.length > 0) this.#collections.hide(entry, decodeSeen(seen));
  }

  #gone(entry: Entry, record: Buffer | undefined): void {
    this.#observer.changed(entry, fingerprintOf(entry, record), 0);
    if (record !== undefined) this.#size.changed(entry.partition, -entry.bytes);
    entry.fingerprint = 0;
  }
}

/** The fingerprint of the entry's record, for the observer. Usually it is already known. */
function fingerprintOf(entry: Entry, record: Buffer | undefined): number {
  if (record === undefined) return 0;
  return entry.fingerprint || versionFingerprint(record) | 0;
}
