/** HOT PATH. One key in memory. */

import { copyBytes, textOf } from '../../bytes/short-bytes.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ENTRY_OVERHEAD_BYTES } from './limits.js';
import { DEAD, type Liveness } from './record.js';
import type { RecordMemory } from './record-memory.js';
import type { ObservedKey } from './record-observer.js';
import { BUFFER, type Durability, FSYNC } from './waiters.js';

/** The generation of an entry that is in no row of the journal. */
export const SETTLED = 0;

export const NOT_FLYING = -1;
/** Versions are small integers, which are only compared with that of the record on its way to the store. */
const VERSION_MASK = 0x3fffffff;

/** `queuedIn` of an entry that is in no batch. */
export const IN_NO_BATCH = 0;

/** The words of a row. There are as many as fit into a cache line. */
export const ROW_WORDS = 16;
/** The place of key and record, which follow each other: a slab of the record memory, and a position in it. */
export const SLAB = 0;
export const AT = 1;
export const KEY_BYTES = 2;
/** -1: there is no record. */
export const RECORD_BYTES = 3;
/** Partition, and the database above it. */
export const PLACE = 4;
export const FLAGS = 5;
const GENERATION = 6;
const VERSION = 7;
const FLYING_VERSION = 8;
const QUEUED_IN = 9;
const KEY_HASH = 10;
const FINGERPRINT = 11;
/** Only needed when the entry is removed. It is last, because a row may begin in the middle of a cache line. */
export const HASH = 12;
/** In whole seconds since 1970, unsigned. Only valid with its flag. */
const EXPIRY = 13;
const BACKLOG_INDEX = 14;
const EXPIRY_MAX = 2 ** 32 - 1;

const NO_RECORD = -1;

// Flags. A standing and a durability need two bits each.
const STANDING = 0b11;
const DURABLE_SHIFT = 2;
const DURABLE = 0b11 << DURABLE_SHIFT;
const REFERENCED = 1 << 4;
const PINNED = 1 << 5;
const LOADING = 1 << 6;
const FLUSH_LATER = 1 << 7;
const IN_FLUSH_LIST = 1 << 8;
/** The row is in use. */
export const TAKEN = 1 << 9;
const EXPIRES = 1 << 10;
const WAS_DEAD = 1 << 11;
const IN_UNSETTLED = 1 << 12;
/** The bits above all flags. */
const USAGE_SHIFT = 16;
const FLAGS_MASK = (1 << USAGE_SHIFT) - 1;

/**
 * All that the replica knows of one key: a look at its row in the `EntryTable`, cheap to make, and good until the entry leaves memory.
 *
 * Its record is *dirty* while `durable` is BUFFER: then it waits either for the next flush (`flushLater`) or in a batch (`queuedIn`), or
 * is on its way to the store (`flyingVersion`).
 */
export class Entry implements ObservedKey {
  private knownAddress: Address | undefined = undefined;

  constructor(
    public id: number,
    private row: Int32Array,
    private from: number,
    private readonly memory: RecordMemory,
  ) {}

  /** For the table: moves this object to another row. */
  moveTo(id: number, row: Int32Array, from: number): void {
    this.id = id;
    this.row = row;
    this.from = from;
    this.knownAddress = undefined;
  }

  /** Saves decoding the key. */
  withAddress(address: Address): this {
    this.knownAddress = address;
    return this;
  }

  get partition(): Partition {
    return (this.row[this.from + PLACE] & 0xffff) as Partition;
  }

  get db(): number {
    return this.row[this.from + PLACE] >>> 16;
  }

  get address(): Address {
    if (this.knownAddress !== undefined) return this.knownAddress;
    const { row, from } = this;
    const key = textOf(this.memory.bytesOf(row[from + SLAB]), row[from + AT], row[from + AT] + row[from + KEY_BYTES]);
    this.knownAddress = new Address(this.partition, this.db, key);
    return this.knownAddress;
  }

  /** A binary string. */
  get key(): string {
    return this.address.key;
  }

  /** The hash by which the key is found. */
  get hash(): number {
    return this.row[this.from + HASH];
  }

  /** Undefined: the key does not exist, unless it is being loaded. The next record may overwrite its bytes. */
  get record(): Buffer | undefined {
    const bytes = this.row[this.from + RECORD_BYTES];
    return bytes === NO_RECORD ? undefined : this.look(bytes);
  }

  get hasRecord(): boolean {
    return this.row[this.from + RECORD_BYTES] !== NO_RECORD;
  }

  /** 0: there is no record, or it is empty. */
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

  /** Writes the key and, behind it, the record. */
  copyTo(target: Buffer, at: number): void {
    const { row, from } = this;
    const start = row[from + AT];
    const bytes = this.keyBytes + this.recordBytes;
    const source = this.memory.bytesOf(row[from + SLAB]);
    copyBytes(source, start, start + bytes, target, at);
  }

  get standing(): Liveness {
    return (this.row[this.from + FLAGS] & STANDING) as Liveness;
  }

  /** Belongs to an earlier record. */
  set standing(standing: Liveness) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & ~(STANDING | WAS_DEAD)) | standing;
  }

  /** When the first of its values expires, in whole seconds and at most in 2106. 0: never. */
  get expiresMs(): number {
    return this.is(EXPIRES) ? (this.row[this.from + EXPIRY] >>> 0) * 1000 : 0;
  }

  set expiresMs(ms: number) {
    this.mark(EXPIRES, ms !== 0);
    if (ms !== 0) this.row[this.from + EXPIRY] = Math.min(Math.max(1, Math.floor(ms / 1000)), EXPIRY_MAX);
  }

  /** Marks that the present record was found dead. */
  get wasDead(): boolean {
    return this.is(WAS_DEAD);
  }

  set wasDead(is: boolean) {
    this.mark(WAS_DEAD, is);
  }

  /** When or how often the key was used: 16 bits that `Usage` reads. */
  get usage(): number {
    return this.row[this.from + FLAGS] >>> USAGE_SHIFT;
  }

  set usage(usage: number) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & FLAGS_MASK) | (usage << USAGE_SHIFT);
  }

  /** How safe the record is in the store, in the journal or in its own row. */
  get durable(): Durability {
    return ((this.row[this.from + FLAGS] & DURABLE) >> DURABLE_SHIFT) as Durability;
  }

  set durable(durability: Durability) {
    this.row[this.from + FLAGS] = (this.row[this.from + FLAGS] & ~DURABLE) | (durability << DURABLE_SHIFT);
  }

  /** For the CLOCK rule: whether the key was looked up since the hand last passed. */
  get referenced(): boolean {
    return this.is(REFERENCED);
  }

  set referenced(is: boolean) {
    this.mark(REFERENCED, is);
  }

  /** Keeps the entry in memory while callbacks that rely on it run. */
  get pinned(): boolean {
    return this.is(PINNED);
  }

  set pinned(is: boolean) {
    this.mark(PINNED, is);
  }

  /** The record is being read from the store. */
  get loading(): boolean {
    return this.is(LOADING);
  }

  set loading(is: boolean) {
    this.mark(LOADING, is);
  }

  get flushLater(): boolean {
    return this.is(FLUSH_LATER);
  }

  set flushLater(is: boolean) {
    this.mark(FLUSH_LATER, is);
  }

  get inFlushList(): boolean {
    return this.is(IN_FLUSH_LIST);
  }

  set inFlushList(is: boolean) {
    this.mark(IN_FLUSH_LIST, is);
  }

  /** Whether `UnsettledElements` lists it. */
  get inUnsettled(): boolean {
    return this.is(IN_UNSETTLED);
  }

  set inUnsettled(is: boolean) {
    this.mark(IN_UNSETTLED, is);
  }

  /** While `inUnsettled`: its index among the elements that are not sorted yet, or -1. */
  get backlogIndex(): number {
    return this.row[this.from + BACKLOG_INDEX];
  }

  set backlogIndex(index: number) {
    this.row[this.from + BACKLOG_INDEX] = index;
  }

  /** The generation of the journal with its latest journaled record. SETTLED: only its own row in the store exists. */
  get generation(): number {
    return this.row[this.from + GENERATION];
  }

  set generation(generation: number) {
    this.row[this.from + GENERATION] = generation;
  }

  /** The number of the batch in which it waits, or IN_NO_BATCH. */
  get queuedIn(): number {
    return this.row[this.from + QUEUED_IN];
  }

  set queuedIn(batch: number) {
    this.row[this.from + QUEUED_IN] = batch;
  }

  /** Rises with each record. */
  get version(): number {
    return this.row[this.from + VERSION];
  }

  /** The version that is being written to the store; a later one has to wait for its own batch. NOT_FLYING: none. */
  get flyingVersion(): number {
    return this.row[this.from + FLYING_VERSION];
  }

  set flyingVersion(version: number) {
    this.row[this.from + FLYING_VERSION] = version;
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

  /** For the table: the row is this entry's from now on. */
  begin({ partition, db }: Address, hash: number, slab: number, at: number, keyBytes: number): void {
    const { row, from } = this;
    for (let word = from; word < from + ROW_WORDS; word++) row[word] = 0;
    row[from + SLAB] = slab;
    row[from + AT] = at;
    row[from + KEY_BYTES] = keyBytes;
    row[from + RECORD_BYTES] = NO_RECORD;
    row[from + PLACE] = partition | (db << 16);
    row[from + FLAGS] = TAKEN | (FSYNC << DURABLE_SHIFT);
    row[from + HASH] = hash;
    row[from + FLYING_VERSION] = NOT_FLYING;
  }

  /**
   * Memory for the next record, to be filled at once. If the length is the same, it is the memory of the previous
   * record, so that overwriting makes no garbage. So nobody may use a record after the turn in which they got it.
   */
  replaceRecord(bytes: number): Buffer {
    const { row, from, memory } = this;
    this.row[this.from + VERSION] = (this.version + 1) & VERSION_MASK;
    const before = row[from + RECORD_BYTES];
    const keyBytes = row[from + KEY_BYTES];
    if (before !== bytes) {
      // A new key needs no second piece, because it was the last thing that was written.
      if (before !== NO_RECORD || !memory.extend(row[from + SLAB], row[from + AT], keyBytes + bytes)) {
        this.moveKey(keyBytes + bytes);
      }
      row[from + RECORD_BYTES] = bytes;
    }
    return this.look(bytes);
  }

  /** The key no longer exists, and the memory of its record is free. */
  clearRecord(): void {
    this.row[this.from + VERSION] = (this.version + 1) & VERSION_MASK;
    if (this.hasRecord) this.moveKey(this.keyBytes);
    this.row[this.from + RECORD_BYTES] = NO_RECORD;
    this.standing = DEAD;
    this.expiresMs = 0;
  }

  /** Moves the key to another piece of this length, and frees the previous one. */
  private moveKey(bytes: number): void {
    const { row, from, memory } = this;
    const at = memory.allocate(this.id, bytes);
    const { slab } = memory;
    const [slabBefore, atBefore] = [row[from + SLAB], row[from + AT]];
    copyBytes(memory.bytesOf(slabBefore), atBefore, atBefore + this.keyBytes, memory.bytesOf(slab), at);
    row[from + SLAB] = slab;
    row[from + AT] = at;
    memory.release(slabBefore, atBefore);
  }

  /** Whether the entry may be removed from memory. */
  isEvictable(): boolean {
    // A list that contains its id would find another entry there.
    return this.generation === SETTLED && !this.pinned && !this.inFlushList && this.isAtRest();
  }

  /** Whether the store has the record, in the journal or in its own row, and nothing is under way. */
  isAtRest(): boolean {
    return (
      this.durable !== BUFFER && !this.loading && this.queuedIn === IN_NO_BATCH && this.flyingVersion === NOT_FLYING
    );
  }

  /** At the record, of so many bytes. */
  private look(bytes: number): Buffer {
    const { row, from } = this;
    return this.memory.look(row[from + SLAB], row[from + AT] + row[from + KEY_BYTES], bytes);
  }

  private is(flag: number): boolean {
    return (this.row[this.from + FLAGS] & flag) !== 0;
  }

  private mark(flag: number, is: boolean): void {
    const at = this.from + FLAGS;
    this.row[at] = is ? this.row[at] | flag : this.row[at] & ~flag;
  }
}
