/**
 * HOT PATH. The request of a `merge` call. Rows are encoded straight from the cache, which may reuse their memory
 * afterwards.
 */

import { FieldWriter } from '../bytes/byte-fields.js';
import { GROUP_BYTES_MAX, GROUP_ROWS_MAX } from '../quorum/limits.js';
import type { KeyCursor } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import { MERGE_CODE } from './calls.js';

const USUAL_ROW_BYTES = 192;

export function writeRow(to: FieldWriter, { db, key }: KeyCursor, record: ObjectBytes): void {
  const length = objectLength(record);
  to.u8(db).text(key).u32(length).raw(record, length);
}

export class RowBatch {
  count = 0;
  readonly #writer: FieldWriter;

  /** The batch concerns no write that was acknowledged before the hybrid time `since`. */
  constructor(
    public since: number,
    expectedRows: number,
  ) {
    this.#writer = new FieldWriter(expectedRows * USUAL_ROW_BYTES).u8(MERGE_CODE);
  }

  get byteLength(): number {
    return this.#writer.length;
  }

  get bytes(): Buffer {
    return this.#writer.finish();
  }

  /** The request without its code. */
  get rows(): Buffer {
    return this.bytes.subarray(1);
  }

  /** Returns false if the row does not fit. The first row always does. */
  add(row: KeyCursor, record: ObjectBytes): boolean {
    if (this.count > 0 && this.byteLength + row.key.length + record.length > GROUP_BYTES_MAX) return false;
    writeRow(this.#writer, row, record);
    this.count++;
    return true;
  }

  addEncoded(rows: Buffer, count: number): void {
    this.#writer.raw(rows);
    this.count += count;
  }

  /** Returns false if the other batch does not fit. */
  append(other: RowBatch): boolean {
    if (this.count + other.count > GROUP_ROWS_MAX || this.byteLength + other.byteLength > GROUP_BYTES_MAX) return false;
    this.addEncoded(other.rows, other.count);
    this.since = Math.min(this.since, other.since);
    return true;
  }
}
