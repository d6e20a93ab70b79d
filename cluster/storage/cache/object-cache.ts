import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { siblingCount } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import type { Entry } from './entry.js';
import { EntryTable, NO_ENTRY } from './entry-table.js';
import { KeyFilter } from './key-filter.js';
import { KeyIndex } from './key-index.js';
import { NextEntries } from './keys-ahead.js';
import { ENTRIES_MAX, EVICTION_BYTES_A_STEP, EVICTION_STEPS_MAX, FILTER_SHARE_MAX, WARM_SHARE_MAX } from './limits.js';
import { EXPIRING, standingOf } from './record.js';
import { UnsettledElements } from './unsettled-elements.js';
import { Usage } from './usage.js';

/** Unique in the process, because the caches of simulated nodes share addresses. */
let lastStamp = 0;

/**
 * HOT PATH. The records in memory, bounded in bytes. Evicts by the CLOCK rule: the hand goes round the entries; one that
 * was looked up since it last came by gets a second chance. Only entries that the store holds too are evicted.
 *
 * A partition is *known* when each key that the store holds of it is here, or in the filter of those that are not: whatever is in neither
 * is absent in the store too, which then need not be asked.
 */
export class ObjectCache {
  /** The limit for everything in memory; others use shares of it. It may change at any time. */
  bytesMax: number;
  bytes = 0;
  evictions = 0;

  readonly table = new EntryTable();
  readonly usage = new Usage();
  /** No value in memory expires before this time, in ms since 1970. */
  firstExpiryMs = Number.POSITIVE_INFINITY;
  /** Is told each entry with expiring values that leaves memory. */
  leavesExpiring: (entry: Entry) => void = () => undefined;
  /** Is told each entry that leaves memory. */
  leaves: ((entry: Entry) => void) | undefined;
  /** Is told each entry that is dropped for lack of room. */
  spills: ((entry: Entry) => void) | undefined;
  readonly index: KeyIndex;
  readonly next = new NextEntries(this.table);
  readonly elements = new UnsettledElements(this.table);
  readonly #glimpsed = this.table.walker();
  /** Which keys are in the store alone. Beside `bytes`. */
  #elsewhere: KeyFilter;
  /** The next one, while it is made. */
  #renewed: KeyFilter | undefined;
  readonly #isKnown: Uint8Array;
  /** 1: nothing of the partition was dropped since `beginFill`. */
  readonly #unbroken: Uint8Array;
  /** Changes whenever an entry leaves. An address with this stamp has the right hash, and the right id if it has one. */
  #stamp = ++lastStamp;
  /** The id at which the hand continues. */
  #hand = 0;

  /** @param secret as for `KeyIndex`. */
  constructor(partitionCount: number, bytesMax: number, secret: string) {
    this.bytesMax = bytesMax;
    this.#elsewhere = this.#newFilter();
    this.#isKnown = new Uint8Array(partitionCount);
    this.#unbroken = new Uint8Array(partitionCount);
    this.index = new KeyIndex(this.table, secret);
  }

  get entries(): number {
    return this.index.size;
  }

  find(address: Address): Entry | undefined {
    const id = this.#idOf(address);
    return id === NO_ENTRY ? undefined : this.table.at(id);
  }

  /** As `find`, but the returned entry is valid only until the next call. It needs no memory. */
  glimpse(address: Address): Entry | undefined {
    const id = this.#idOf(address);
    return id === NO_ENTRY ? undefined : this.table.moveTo(id, this.#glimpsed).withAddress(address);
  }

  /** A new entry without a record; the key must not have one. `recordBytes`: as for `EntryTable.add`. */
  add(address: Address, recordBytes = 0): Entry {
    const hash = this.#hashOf(address);
    const entry = this.table.add(address, hash, recordBytes);
    entry.usage = this.usage.first;
    this.index.add(entry.id, hash);
    this.#resized(entry, 0);
    this.#note(address, entry.id, hash);
    return entry;
  }

  /** Replaces the record of the entry by a copy of `record`. */
  setRecord(entry: Entry, record: Buffer): void {
    const bytesBefore = entry.bytes;
    const room = entry.replaceRecord(record.length);
    record.copy(room);
    this.wrote(entry, room, bytesBefore);
  }

  /** The entry has a new record, in the memory from `replaceRecord`. It counted `bytesBefore` until now. */
  wrote(entry: Entry, record: Buffer, bytesBefore: number): void {
    const standing = standingOf(record);
    entry.standing = standing;
    // If there are several siblings, only the newest decides how the key counts.
    if (standing === EXPIRING || siblingCount(record) > 1) this.#expires(entry, record);
    else entry.expiresMs = 0;
    this.#resized(entry, bytesBefore);
  }

  /** The key no longer exists. The entry stays until the store knows. */
  clearRecord(entry: Entry): void {
    const bytesBefore = entry.bytes;
    entry.clearRecord();
    this.#resized(entry, bytesBefore);
  }

  /** Drops an entry of a key that is absent in the store too. */
  forget(entry: Entry): void {
    this.leaves?.(entry);
    this.index.remove(entry.id, entry.hash);
    this.#stamp = ++lastStamp;
    this.next.forget();
    this.bytes -= entry.bytes;
    this.#unbroken[entry.partition] = 0;
    this.table.remove(entry);
  }

  /** Drops an entry of a key that the store holds, or may hold. */
  remove(entry: Entry): void {
    if (entry.expiresMs !== 0) this.leavesExpiring(entry);
    this.#isElsewhere(entry.hash);
    this.forget(entry);
  }

  /** The store holds the key, and the key does not come into memory. */
  leaveOut(address: Address): void {
    this.#isElsewhere(this.#hashOf(address));
  }

  /** The key has no entry, and its row in the store has changed. `isNew`: it had none. */
  passed(address: Address, isNew: boolean): void {
    if (isNew) this.leaveOut(address);
    this.#unbroken[address.partition] = 0;
  }

  /** Whether any key counts as being in the store, because too many have been there since the start. */
  get isBlind(): boolean {
    return this.#elsewhere.isFull;
  }

  /**
   * Begins to find out anew which keys are in the store alone. `leaveOut` must follow for all keys that a later snapshot of the store has, and then
   * `endRenewal`.
   */
  beginRenewal(): KeyFilter {
    this.#renewed = this.#newFilter();
    return this.#renewed;
  }

  /** `isWhole`: each key was found. Returns whether it was of use. */
  endRenewal(isWhole: boolean): boolean {
    const renewed = this.#renewed;
    this.#renewed = undefined;
    if (!isWhole || renewed === undefined || renewed.isFull) return false;
    this.#elsewhere = renewed;
    return true;
  }

  /** Whether a key that has no entry here is known to be absent in the store too. */
  isAbsent(address: Address): boolean {
    return this.#isKnown[address.partition] === 1 && !this.#elsewhere.mayHave(this.#hashOf(address));
  }

  /** From now on `isUnbroken` tells whether anything of the partition was dropped. */
  beginFill(partition: Partition): void {
    this.#unbroken[partition] = 1;
  }

  isUnbroken(partition: Partition): boolean {
    return this.#unbroken[partition] === 1;
  }

  /** Each row that a scan since `beginFill` saw is here, was here, or was left out. */
  endFill(partition: Partition): void {
    this.#isKnown[partition] = 1;
  }

  get isOverfull(): boolean {
    return this.bytes > this.bytesMax || this.entries > ENTRIES_MAX;
  }

  hasRoomToWarm(): boolean {
    return this.bytes < this.bytesMax * WARM_SHARE_MAX && this.entries < ENTRIES_MAX;
  }

  /** All that is in memory of a database; entries may come and go meanwhile. */
  *entriesOf(db: number): Generator<Entry, undefined> {
    for (let id = 0; id < this.table.end; id++) {
      if (!this.table.isTaken(id)) continue;
      const entry = this.table.at(id);
      if (entry.db === db) yield entry;
    }
    return undefined;
  }

  #newFilter(): KeyFilter {
    return new KeyFilter(() => this.bytesMax * FILTER_SHARE_MAX);
  }

  #isElsewhere(hash: number): void {
    this.#elsewhere.add(hash);
    this.#renewed?.add(hash);
  }

  #expires(entry: Entry, record: Buffer): void {
    entry.expiresMs = firstExpiryMs(record);
    if (entry.expiresMs !== 0 && entry.expiresMs < this.firstExpiryMs) this.firstExpiryMs = entry.expiresMs;
  }

  #idOf(address: Address): number {
    if (address.cacheStamp === this.#stamp && address.entryId !== NO_ENTRY) return address.entryId;
    const expected = this.next.take(address);
    const hash = expected === NO_ENTRY ? this.#hashOf(address) : this.table.hashOf(expected);
    this.#note(address, expected === NO_ENTRY ? this.index.get(address, hash) : expected, hash);
    return address.entryId;
  }

  #hashOf(address: Address): number {
    return address.cacheStamp === this.#stamp ? address.entryHash : this.index.hashOfAddress(address);
  }

  #note(address: Address, id: number, hash: number): void {
    address.entryId = id;
    address.entryHash = hash;
    address.cacheStamp = this.#stamp;
  }

  #resized(entry: Entry, bytesBefore: number): void {
    const grown = entry.bytes - bytesBefore;
    this.bytes += grown;
    if (grown > 0 && this.isOverfull)
      this.evict(entry.id, EVICTION_STEPS_MAX + Math.ceil(grown / EVICTION_BYTES_A_STEP));
  }

  /** Checks this many entries for some to drop. The next call continues where this one ended. */
  evict(keep: number, steps: number): void {
    while (steps-- > 0 && this.isOverfull) {
      const id = this.#hand;
      this.#hand = id + 1 < this.table.end ? id + 1 : 0;
      if (id === keep || !this.table.isTaken(id)) continue;
      const entry = this.table.at(id);
      if (entry.referenced) {
        entry.referenced = false;
      } else if (entry.isEvictable()) {
        this.spills?.(entry);
        this.remove(entry);
        this.evictions++;
      }
    }
  }
}
