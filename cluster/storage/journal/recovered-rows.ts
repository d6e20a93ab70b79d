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
 * The least number of lists of records over all partitions. A power of two, like the number of partitions. With a
 * million records, a request then has to wait for only a few.
 */
const LISTS_MIN = 262_144;
/** How many last bytes of a key determine its list. Shorter keys are all in the first list of their partition. */
const TELLING_BYTES = 3;

/**
 * The journal rows that are left in the store after a crash, and the positions of each key's records in them. The
 * records of a partition are in several lists, by key. Records are not read before they are taken, because the start of
 * the node waits for this.
 */
export class RecoveredRows {
  /** The numbers of the rows, in ascending order. */
  readonly numbers: readonly number[];
  readonly bytes: number;
  readonly #listsAPartition: number;
  /** How many of the first records are still to be taken in order. */
  #left = 0;
  /** Undefined: all records of that row were taken. */
  readonly #rows: (RecoveredRow | undefined)[];
  /**
   * Records are numbered from 1 in the order in which they were written. `#last` has the last untaken record of each
   * list. For each record the others have the previous one in the same list, its row, and its position. 0: there is
   * none.
   */
  #last: Uint32Array;
  #before: Uint32Array;
  #row: Uint32Array;
  #at: Uint32Array;

  /** `rows` in ascending order. Damaged parts are logged and left out. */
  constructor(partitionCount: number, rows: readonly RecoveredRow[], log: Log) {
    this.numbers = rows.map(({ number }) => number);
    this.bytes = rows.reduce((sum, row) => sum + row.bytes.length, 0);
    this.#rows = [...rows];
    this.#listsAPartition = Math.ceil(LISTS_MIN / partitionCount);
    this.#last = new Uint32Array(rows.length === 0 ? 0 : partitionCount * this.#listsAPartition);
    // The most that can be there. Untouched memory costs nothing.
    const room = 1 + Math.ceil(this.bytes / JOURNALED_BYTES_MIN);
    this.#before = new Uint32Array(room);
    this.#row = new Uint32Array(room);
    this.#at = new Uint32Array(room);
    let count = 0;
    for (const [index, row] of rows.entries()) {
      const { bytes } = row;
      const fault = findJournalRecords(bytes, (partition, _db, at, keyAt, keyEnd) => {
        if (partition >= partitionCount) {
          log.error({ row: row.number, partition, fault: 'no such place' }, 'a journaled record is damaged');
          return;
        }
        const list = this.#listOf(partition, sumOfBytes(bytes, keyAt, keyEnd));
        count++;
        this.#before[count] = this.#last[list];
        this.#row[count] = index;
        this.#at[count] = at;
        this.#last[list] = count;
      });
      if (fault !== undefined) log.error({ row: row.number, fault }, 'a journal row is damaged');
    }
    this.#left = count;
  }

  /** Whether there are rows. */
  get isEmpty(): boolean {
    return this.numbers.length === 0;
  }

  /** HOT PATH. Whether all records were taken. */
  get isTaken(): boolean {
    return this.#left === 0;
  }

  /**
   * Passes on the records of a key, the latest first, and some of other keys. Returns whether there were any.
   * `takeNext` may pass them on once more, this function not.
   */
  takeKey({ partition, key }: Address, visit: VisitRecord): boolean {
    return !this.isTaken && this.#take(this.#listOf(partition, sumOfText(key)), visit);
  }

  /**
   * Passes on the records of a partition, and stops after about `count`. For each key the latest comes first, as in `takeKey`. Returns whether none is
   * left.
   */
  takePartition(partition: Partition, visit: VisitRecord, count = Number.POSITIVE_INFINITY): boolean {
    if (this.isTaken) return true;
    let taken = 0;
    const counting: VisitRecord = (address, record) => {
      taken++;
      visit(address, record);
    };
    const first = this.#listOf(partition, 0);
    for (let list = first; list < first + this.#listsAPartition; list++) {
      if (taken >= count) return false;
      this.#take(list, counting);
    }
    return true;
  }

  /**
   * Passes on up to `count` of the latest records, of any keys, and forgets them. In the order of memory this is many
   * times faster.
   */
  takeNext(count: number, visit: VisitRecord): void {
    for (let taken = 0; taken < count && this.#left > 0; taken++) {
      const at = this.#row[this.#left];
      const row = this.#rows[at];
      if (row !== undefined) readJournalRecord(row.bytes, this.#at[this.#left], visit);
      this.#left--;
      if (this.#row[this.#left] !== at) this.#rows[at] = undefined;
    }
    if (this.isTaken) this.#letGo();
  }

  /** The lists of a partition are next to each other. */
  #listOf(partition: number, sum: number): number {
    return partition * this.#listsAPartition + (sum & (this.#listsAPartition - 1));
  }

  #take(list: number, visit: VisitRecord): boolean {
    let record = this.#last[list];
    if (record === 0) return false;
    this.#last[list] = 0;
    for (; record !== 0; record = this.#before[record]) {
      const row = this.#rows[this.#row[record]];
      if (row !== undefined) readJournalRecord(row.bytes, this.#at[record], visit);
    }
    return true;
  }

  #letGo(): void {
    this.#rows.length = 0;
    this.#last = this.#before = this.#row = this.#at = new Uint32Array(0);
  }
}

/** Combines the bytes in which keys often differ: the last ones, and one from the middle. */
function sumOf(last: number, before: number, beforeThat: number, middle: number): number {
  return Math.imul(last | (before << 8) | (beforeThat << 16) | (middle << 24), 0x9e3779b1) >>> 16;
}

function sumOfBytes(bytes: Buffer, at: number, end: number): number {
  const length = end - at;
  if (length < TELLING_BYTES) return 0;
  return sumOf(bytes[end - 1], bytes[end - 2], bytes[end - 3], bytes[at + (length >>> 1)]);
}

/** As `sumOf`, for a key as a binary string. */
function sumOfText(key: string): number {
  const { length } = key;
  if (length < TELLING_BYTES) return 0;
  const middle = key.charCodeAt(length >>> 1);
  return sumOf(key.charCodeAt(length - 1), key.charCodeAt(length - 2), key.charCodeAt(length - 3), middle);
}
