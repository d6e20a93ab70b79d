/**
 * HOT PATH. A journal row: the records of one batch in one row of the store, in the order in which they were written.
 *
 * ```
 *   row      | record | record | ...
 *   record   | partition u16 | db u8 | key bytes u32 | record bytes u32 | key | record |      little-endian
 * ```
 *
 * An empty record says that the key was removed from the node. The storage key of a row is its number, which rises by
 * one from row to row.
 */

import { partOf } from '../../bytes/short-bytes.js';
import { readU16, readU32, writeU32 } from '../../bytes/words.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';

const RECORD_HEADER_BYTES = 11;
/** Minimum size of a journal record: an empty key with an empty value. */
export const JOURNALED_BYTES_MIN = RECORD_HEADER_BYTES;
const FIRST_SIZE = 64 * 1024;
/** Maximum buffer size kept for reuse. Only batches with a record of many MiB need more. */
const SIZE_KEPT = 8 * 1024 * 1024;

/** Collects the records of one row. The bytes are valid until the next `begin`. */
export class JournalRowWriter {
  #bytes = Buffer.allocUnsafeSlow(FIRST_SIZE);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  begin(): void {
    this.#length = 0;
    if (this.#bytes.length > SIZE_KEPT) this.#bytes = Buffer.allocUnsafeSlow(FIRST_SIZE);
  }

  append(entry: Entry): void {
    const { partition, keyBytes, recordBytes } = entry;
    const at = this.#length;
    const end = at + RECORD_HEADER_BYTES + keyBytes + recordBytes;
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    bytes[at] = partition;
    bytes[at + 1] = partition >>> 8;
    bytes[at + 2] = entry.db;
    writeU32(bytes, at + 3, keyBytes);
    writeU32(bytes, at + 7, recordBytes);
    entry.copyTo(bytes, at + RECORD_HEADER_BYTES);
    this.#length = end;
  }

  /** The row so far, as a slice of the writer's buffer. */
  bytes(): Buffer {
    return partOf(this.#bytes, 0, this.#length);
  }

  #grow(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
  }
}

/** Receives a record of a row. `record` is a slice of the row. */
export type VisitRecord = (address: Address, record: Buffer) => void;

/** Calls `visit` for each record of a row, in order. If the row is damaged from some point on, returns the reason. */
export function readJournalRow(row: Buffer, visit: VisitRecord): string | undefined {
  return findJournalRecords(row, (_partition, _db, at) => readJournalRecord(row, at, visit));
}

/**
 * Calls `found` with the positions of each record and its key, in order, without reading them. If the row is damaged
 * from some point on, returns the reason.
 */
export function findJournalRecords(
  row: Buffer,
  found: (partition: number, db: number, at: number, keyAt: number, keyEnd: number) => void,
): string | undefined {
  const { length } = row;
  let at = 0;
  while (at < length) {
    if (length - at < RECORD_HEADER_BYTES) return 'a record without its header';
    const keyAt = at + RECORD_HEADER_BYTES;
    const keyEnd = keyAt + readU32(row, at + 3);
    const end = keyEnd + readU32(row, at + 7);
    if (end > length) return 'a truncated record';
    found(readU16(row, at), row[at + 2], at, keyAt, keyEnd);
    at = end;
  }
  return undefined;
}

/** Calls `visit` for the record at `at`, a position from `findJournalRecords`. */
export function readJournalRecord(row: Buffer, at: number, visit: VisitRecord): void {
  const keyAt = at + RECORD_HEADER_BYTES;
  const recordAt = keyAt + readU32(row, at + 3);
  visit(
    new Address(readU16(row, at) as Partition, row[at + 2], row.toString('latin1', keyAt, recordAt)),
    row.subarray(recordAt, recordAt + readU32(row, at + 7)),
  );
}
