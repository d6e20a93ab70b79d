/** HOT PATH. The cache entry of one key. */

import { copyBytes, textOf } from '../../bytes/short-bytes.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ENTRY_OVERHEAD_BYTES } from './limits.js';
import { DEAD, type Liveness } from './record.js';
import type { RecordMemory } from './record-memory.js';
import type { ObservedKey } from './record-observer.js';
import { BUFFER, type Durability, FSYNC } from './waiters.js';

/** The `generation` of an entry that has no record in the journal. */
export const CHECKPOINTED = 0;

export const NOT_IN_FLIGHT = -1;
/** Versions wrap to stay small integers. They are only compared with the version being written to the store. */
const VERSION_MASK = 0x3fffffff;

/** `queuedIn` of an entry that is in no batch. */
export const IN_NO_BATCH = 0;

/** Number of 32-bit words per row: exactly one CPU cache line. */
export const ROW_WORDS = 16;
/** Location of the key and the record that follows it: a `RecordMemory` slab and an offset in it. */
export const SLAB = 0;
export const AT = 1;
export const KEY_BYTES = 2;
/** Holds -1 if there is no record. */
export const RECORD_BYTES = 3;
/** The partition in the low 16 bits, the database in the high 16. */
export const PARTITION_DB = 4;
export const FLAGS = 5;
const GENERATION = 6;
const VERSION = 7;
const IN_FLIGHT_VERSION = 8;
const QUEUED_IN = 9;
const KEY_HASH = 10;
const FINGERPRINT = 11;
/** Placed near the end because it is needed mainly on removal, and a row may straddle two cache lines. */
export const HASH = 12;
/** Unix time in seconds, unsigned. Valid only if the `EXPIRES` flag is set. */
const EXPIRY = 13;
const BACKLOG_INDEX = 14;
const EXPIRY_MAX = 2 ** 32 - 1;

const NO_RECORD = -1;

// Flags. Liveness and durability take two bits each.
const LIVENESS = 0b11;
const DURABLE_SHIFT = 2;
const DURABLE = 0b11 << DURABLE_SHIFT;
const REFERENCED = 1 << 4;
const PINNED = 1 << 5;
const LOADING = 1 << 6;
const FLUSH_LATER = 1 << 7;
const IN_FLUSH_LIST = 1 << 8;
export const IN_USE = 1 << 9;
const EXPIRES = 1 << 10;
const WAS_DEAD = 1 << 11;
const IN_PENDING = 1 << 12;
const FROZEN = 1 << 13;
/** The LRU/LFU value is stored in the bits above the flags. */
const USAGE_SHIFT = 16;
const FLAGS_MASK = (1 << USAGE_SHIFT) - 1;

/**
 * A lightweight view of one key's row in the `EntryTable`, valid until the entry is removed from the cache.
 *
 * The record is dirty while `durable` is BUFFER. It is then waiting for the next flush (`flushLater`), queued in a
 * batch (`queuedIn`), or being written to the store (`inFlightVersion`).
 */
export class Entry implements ObservedKey {
  #knownAddress: Address | undefined = undefined;

  constructor(
    public id: number,
    private row: Int32Array,
    private from: number,
    private readonly memory: RecordMemory,
  ) {}

  /** For `EntryTable` only. Points this view at another row. */
  moveTo(id: number, row: Int32Array, from: number): void {
    this.id = id;
    this.row = row;
    this.from = from;
    this.#knownAddress = undefined;
  }

  /** Supplies the address, to avoid decoding the key later. */
  withAddress(address: Address): this {
    this.#knownAddress = address;
    return this;
  }

  get partition(): Partition {
    return (this.row[this.from + PARTITION_DB] & 0xffff) as Partition;
  }

  get db(): number {
    return this.row[this.from + PARTITION_DB] >>> 16;
  }

  get address(): Address {
    if (this.#knownAddress !== undefined) return this.#knownAddress;
    const { row, from } = this;
    const key = textOf(this.memory.bytesOf(row[from + SLAB]), row[from + AT], row[from + AT] + row[from + KEY_BYTES]);
    this.#knownAddress = new Address(this.partition, this.db, key);
    return this.#knownAddress;
  }

  /** A binary string. */
  get key(): string {
    return this.address.key;
  }

  /** The key's hash in the `KeyIndex`. */
  get hash(): number {
    return this.row[this.from + HASH];
  }

  /** Undefined if the key does not exist or is still loading. The next write may overwrite the returned bytes. */
  get record(): Buffer | undefined {
    const bytes = this.row[this.from + RECORD_BYTES];
    return bytes === NO_RECORD ? undefined : this.#recordView(bytes);
  }

  get hasRecord(): boolean {
    return this.row[this.from + RECORD_BYTES] !== NO_RECORD;
  }

  /** 0 if the record is missing or empty. */
  get recordBytes(): number {
    return Math.max(0, this.row[this.from + RECORD_BYTES]);
  }

  /** Whether `bytes` is the record itself, and not a copy. */
  isRecord(bytes: Buffer): boolean {
    return bytes === this.record;
  }

  get keyBytes(): number {
    return this.row[this.from + KEY_BYTES];
  }

  copyKeyTo(target: Buffer, at: number): void {
    const { row, from } = this;
    copyBytes(this.memory.bytesOf(row[from + SLAB]), row[from + AT], row[from + AT] + this.keyBytes, target, at);
  }

  /** Copies the key, followed by the record. */
  copyTo(target: Buffer, at: number): void {
    const { row, from } = this;
    const start = row[from + AT];
    const bytes = this.keyBytes + this.recordBytes;
    const source = this.memory.bytesOf(row[from + SLAB]);
    copyBytes(source, start, start + bytes, target, at);
  }

  get liveness(): Liveness {
    return (this.row[this.from + FLAGS] & LIVENESS) as Liveness;
  }

  /** Also clears `wasDead`, which described the previous record. */
  set liveness(liveness: Liveness) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & ~(LIVENESS | WAS_DEAD)) | liveness;
  }

  /** Earliest expiry of the key's values, rounded down to seconds and capped at the year 2106. 0 if none expires. */
  get expiresMs(): number {
    return this.#hasFlag(EXPIRES) ? (this.row[this.from + EXPIRY] >>> 0) * 1000 : 0;
  }

  set expiresMs(ms: number) {
    this.#setFlag(EXPIRES, ms !== 0);
    if (ms !== 0) this.row[this.from + EXPIRY] = Math.min(Math.max(1, Math.floor(ms / 1000)), EXPIRY_MAX);
  }

  /** Whether a tombstone scan has already seen the current record. */
  get wasDead(): boolean {
    return this.#hasFlag(WAS_DEAD);
  }

  set wasDead(value: boolean) {
    this.#setFlag(WAS_DEAD, value);
  }

  /** The 16-bit LRU or LFU value, interpreted by `Usage`. */
  get usage(): number {
    return this.row[this.from + FLAGS] >>> USAGE_SHIFT;
  }

  set usage(usage: number) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & FLAGS_MASK) | (usage << USAGE_SHIFT);
  }

  /** The durability level that the record has reached, in the journal or in its own store row. */
  get durable(): Durability {
    return ((this.row[this.from + FLAGS] & DURABLE) >> DURABLE_SHIFT) as Durability;
  }

  set durable(durability: Durability) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & ~DURABLE) | (durability << DURABLE_SHIFT);
  }

  /** The reference bit of CLOCK eviction: whether the key was accessed since the clock hand last passed. */
  get referenced(): boolean {
    return this.#hasFlag(REFERENCED);
  }

  set referenced(value: boolean) {
    this.#setFlag(REFERENCED, value);
  }

  /** Keeps the entry in memory while callbacks that rely on it run. */
  get pinned(): boolean {
    return this.#hasFlag(PINNED);
  }

  set pinned(value: boolean) {
    this.#setFlag(PINNED, value);
  }

  /** The record is being read from the store. */
  get loading(): boolean {
    return this.#hasFlag(LOADING);
  }

  set loading(value: boolean) {
    this.#setFlag(LOADING, value);
  }

  get flushLater(): boolean {
    return this.#hasFlag(FLUSH_LATER);
  }

  set flushLater(value: boolean) {
    this.#setFlag(FLUSH_LATER, value);
  }

  get inFlushList(): boolean {
    return this.#hasFlag(IN_FLUSH_LIST);
  }

  set inFlushList(value: boolean) {
    this.#setFlag(IN_FLUSH_LIST, value);
  }

  /** Whether the entry is listed in `PendingElements`. */
  get inPending(): boolean {
    return this.#hasFlag(IN_PENDING);
  }

  set inPending(value: boolean) {
    this.#setFlag(IN_PENDING, value);
  }

  /** While `inPending` is set: the entry's index in the unsorted backlog, or -1 once sorted. */
  get backlogIndex(): number {
    return this.row[this.from + BACKLOG_INDEX];
  }

  set backlogIndex(index: number) {
    this.row[this.from + BACKLOG_INDEX] = index;
  }

  /**
   * The journal generation that holds the key's latest journaled record, or CHECKPOINTED if the key is only in its own
   * store row.
   */
  get generation(): number {
    return this.row[this.from + GENERATION];
  }

  set generation(generation: number) {
    this.row[this.from + GENERATION] = generation;
  }

  /** Number of the write batch that the entry is queued in, or IN_NO_BATCH. */
  get queuedIn(): number {
    return this.row[this.from + QUEUED_IN];
  }

  set queuedIn(batch: number) {
    this.row[this.from + QUEUED_IN] = batch;
  }

  /** Incremented whenever the record changes. */
  get version(): number {
    return this.row[this.from + VERSION];
  }

  /** The version being written to the store, or NOT_IN_FLIGHT. A newer version must wait for a later batch. */
  get inFlightVersion(): number {
    return this.row[this.from + IN_FLIGHT_VERSION];
  }

  set inFlightVersion(version: number) {
    this.row[this.from + IN_FLIGHT_VERSION] = version;
  }

  get keyHash(): number {
    return this.row[this.from + KEY_HASH];
  }

  set keyHash(hash: number) {
    this.row[this.from + KEY_HASH] = hash;
  }

  get fingerprint(): number {
    return this.row[this.from + FINGERPRINT];
  }

  set fingerprint(fingerprint: number) {
    this.row[this.from + FINGERPRINT] = fingerprint;
  }

  /** The memory that the cache counts for this entry. */
  get bytes(): number {
    return ENTRY_OVERHEAD_BYTES + this.keyBytes + this.recordBytes;
  }

  /** For `EntryTable` only. Initializes the row for a new entry. */
  init({ partition, db }: Address, hash: number, slab: number, at: number, keyBytes: number): void {
    const { row, from } = this;
    for (let word = from; word < from + ROW_WORDS; word++) row[word] = 0;
    row[from + SLAB] = slab;
    row[from + AT] = at;
    row[from + KEY_BYTES] = keyBytes;
    row[from + RECORD_BYTES] = NO_RECORD;
    row[from + PARTITION_DB] = partition | (db << 16);
    row[from + FLAGS] = IN_USE | (FSYNC << DURABLE_SHIFT);
    row[from + HASH] = hash;
    row[from + IN_FLIGHT_VERSION] = NOT_IN_FLIGHT;
  }

  /**
   * Returns the buffer for a new record, which the caller must fill immediately. A record of the same length is
   * overwritten in place to avoid garbage, so a view that outlives its tick may show a later record, but always a whole
   * one.
   */
  replaceRecord(bytes: number): Buffer {
    const { row, from, memory } = this;
    this.row[this.from + VERSION] = (this.version + 1) & VERSION_MASK;
    const before = row[from + RECORD_BYTES];
    const keyBytes = row[from + KEY_BYTES];
    if (before !== bytes || this.#hasFlag(FROZEN)) {
      this.#setFlag(FROZEN, false);
      // A new key is usually the latest allocation, so its chunk can be extended in place.
      if (before !== NO_RECORD || !memory.extend(row[from + SLAB], row[from + AT], keyBytes + bytes)) {
        this.#moveKey(keyBytes + bytes);
      }
      row[from + RECORD_BYTES] = bytes;
    }
    return this.#recordView(bytes);
  }

  /** Keeps the current record from being overwritten in place. */
  freeze(): void {
    this.#setFlag(FROZEN, true);
  }

  /** Marks the key as absent and frees its record. */
  clearRecord(): void {
    this.row[this.from + VERSION] = (this.version + 1) & VERSION_MASK;
    if (this.hasRecord) this.#moveKey(this.keyBytes);
    this.row[this.from + RECORD_BYTES] = NO_RECORD;
    this.liveness = DEAD;
    this.expiresMs = 0;
  }

  /** Moves the key to a new chunk of the given size and frees the old one. */
  #moveKey(bytes: number): void {
    const { row, from, memory } = this;
    const at = memory.allocate(this.id, bytes);
    const { slab } = memory;
    const slabBefore = row[from + SLAB];
    const atBefore = row[from + AT];
    copyBytes(memory.bytesOf(slabBefore), atBefore, atBefore + this.keyBytes, memory.bytesOf(slab), at);
    row[from + SLAB] = slab;
    row[from + AT] = at;
    memory.release(slabBefore, atBefore);
  }

  /** Whether the entry may be removed from memory. */
  isEvictable(): boolean {
    // Ids are reused, so a list that still holds this id would end up pointing at a different entry.
    return this.generation === CHECKPOINTED && !this.pinned && !this.inFlushList && this.isAtRest();
  }

  /** Whether the record is persisted, in the journal or its own row, with no read or write pending. */
  isAtRest(): boolean {
    return (
      this.durable !== BUFFER &&
      !this.loading &&
      this.queuedIn === IN_NO_BATCH &&
      this.inFlightVersion === NOT_IN_FLIGHT
    );
  }

  #recordView(bytes: number): Buffer {
    const { row, from } = this;
    return this.memory.view(row[from + SLAB], row[from + AT] + row[from + KEY_BYTES], bytes);
  }

  #hasFlag(flag: number): boolean {
    return (this.row[this.from + FLAGS] & flag) !== 0;
  }

  #setFlag(flag: number, value: boolean): void {
    const at = this.from + FLAGS;
    this.row[at] = value ? this.row[at] | flag : this.row[at] & ~flag;
  }
}
