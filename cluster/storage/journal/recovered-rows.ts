import type { Log } from '../../ports/log.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { findJournalRecords, JOURNALED_BYTES_MIN, readJournalRecord, type VisitRecord } from './journal-row.js';

/** A row of the journal after a crash. */
export interface RecoveredRow {
  readonly number: number;
  readonly bytes: Buffer;
}

/**
 * Minimum number of hash chains over all partitions; a power of two, like the partition count. Even with a million
 * records, a request then restores only a few.
 */
const LISTS_MIN = 262_144;
/** Number of trailing key bytes that are hashed. Shorter keys all go in their partition's first chain. */
const HASHED_BYTES = 3;

/**
 * The journal rows found after a crash, with a chained hash index from keys to their records. Records are decoded only
 * when taken, because building the index delays startup.
 */
export class RecoveredRows {
  /** The numbers of the rows, in ascending order. */
  readonly numbers: readonly number[];
  readonly bytes: number;
  readonly #listsPerPartition: number;
  /** Number of records that `takeNext` has yet to visit. */
  #remaining = 0;
  /** A row is set to undefined once all its records are taken. */
  readonly #rows: (RecoveredRow | undefined)[];
  /**
   * Records are numbered from 1 in write order; 0 means none. `#last` holds the newest untaken record of each chain.
   * The other arrays hold each record's predecessor in the chain, its row and its offset.
   */
  #last: Uint32Array;
  #previous: Uint32Array;
  #row: Uint32Array;
  #at: Uint32Array;

  /** `rows` in ascending order. Damaged parts are logged and left out. */
  constructor(partitionCount: number, rows: readonly RecoveredRow[], log: Log) {
    this.numbers = rows.map(({ number }) => number);
    this.bytes = rows.reduce((sum, row) => sum + row.bytes.length, 0);
    this.#rows = [...rows];
    this.#listsPerPartition = Math.ceil(LISTS_MIN / partitionCount);
    this.#last = new Uint32Array(rows.length === 0 ? 0 : partitionCount * this.#listsPerPartition);
    // Allocate for the worst case. Untouched pages cost nothing.
    const capacity = 1 + Math.ceil(this.bytes / JOURNALED_BYTES_MIN);
    this.#previous = new Uint32Array(capacity);
    this.#row = new Uint32Array(capacity);
    this.#at = new Uint32Array(capacity);
    let count = 0;
    for (const [index, row] of rows.entries()) {
      const { bytes } = row;
      const fault = findJournalRecords(bytes, (partition, _db, at, keyAt, keyEnd) => {
        if (partition >= partitionCount) {
          log.error({ row: row.number, partition, fault: 'no such partition' }, 'a journaled record is damaged');
          return;
        }
        const list = this.#listOf(partition, hashOfBytes(bytes, keyAt, keyEnd));
        count++;
        this.#previous[count] = this.#last[list];
        this.#row[count] = index;
        this.#at[count] = at;
        this.#last[list] = count;
      });
      if (fault !== undefined) log.error({ row: row.number, fault }, 'a journal row is damaged');
    }
    this.#remaining = count;
  }

  get isEmpty(): boolean {
    return this.numbers.length === 0;
  }

  /** HOT PATH. Whether all records were taken. */
  get isDrained(): boolean {
    return this.#remaining === 0;
  }

  /**
   * Visits all records in the key's hash chain, newest first, and empties the chain. Returns whether there were any.
   * `takeNext` may visit them again.
   */
  takeKey({ partition, key }: Address, visit: VisitRecord): boolean {
    return !this.isDrained && this.#take(this.#listOf(partition, hashOfText(key)), visit);
  }

  /**
   * Visits a partition's records, newest first for each key, stopping after about `count`. Returns true if none remain.
   */
  takePartition(partition: Partition, visit: VisitRecord, count = Number.POSITIVE_INFINITY): boolean {
    if (this.isDrained) return true;
    let taken = 0;
    const counting: VisitRecord = (address, record) => {
      taken++;
      visit(address, record);
    };
    const first = this.#listOf(partition, 0);
    for (let list = first; list < first + this.#listsPerPartition; list++) {
      if (taken >= count) return false;
      this.#take(list, counting);
    }
    return true;
  }

  /**
   * Visits and drops up to `count` of the newest records. This sequential order is much faster than following chains.
   */
  takeNext(count: number, visit: VisitRecord): void {
    for (let taken = 0; taken < count && this.#remaining > 0; taken++) {
      const at = this.#row[this.#remaining];
      const row = this.#rows[at];
      if (row !== undefined) readJournalRecord(row.bytes, this.#at[this.#remaining], visit);
      this.#remaining--;
      if (this.#row[this.#remaining] !== at) this.#rows[at] = undefined;
    }
    if (this.isDrained) this.#free();
  }

  /** Returns the index of the hash bucket. The buckets of a partition are contiguous. */
  #listOf(partition: number, sum: number): number {
    return partition * this.#listsPerPartition + (sum & (this.#listsPerPartition - 1));
  }

  #take(list: number, visit: VisitRecord): boolean {
    let record = this.#last[list];
    if (record === 0) return false;
    this.#last[list] = 0;
    for (; record !== 0; record = this.#previous[record]) {
      const row = this.#rows[this.#row[record]];
      if (row !== undefined) readJournalRecord(row.bytes, this.#at[record], visit);
    }
    return true;
  }

  #free(): void {
    this.#rows.length = 0;
    this.#last = this.#previous = this.#row = this.#at = new Uint32Array(0);
  }
}

/** Combines the bytes in which keys often differ: the last ones, and one from the middle. */
function hashOf(last: number, before: number, beforeThat: number, middle: number): number {
  return Math.imul(last | (before << 8) | (beforeThat << 16) | (middle << 24), 0x9e3779b1) >>> 16;
}

function hashOfBytes(bytes: Buffer, at: number, end: number): number {
  const length = end - at;
  if (length < HASHED_BYTES) return 0;
  return hashOf(bytes[end - 1], bytes[end - 2], bytes[end - 3], bytes[at + (length >>> 1)]);
}

/** Like `hashOfBytes`, for a binary string. */
function hashOfText(key: string): number {
  const { length } = key;
  if (length < HASHED_BYTES) return 0;
  const middle = key.charCodeAt(length >>> 1);
  return hashOf(key.charCodeAt(length - 1), key.charCodeAt(length - 2), key.charCodeAt(length - 3), middle);
}
