/**
 * HOT PATH. The rows written since a sender's last batch. They are encoded at once, while they are in the CPU's cache,
 * which costs much less than looking them up later.
 */

import { FieldWriter } from '../bytes/byte-fields.js';
import { isTextOf } from '../bytes/short-bytes.js';
import { readU32 } from '../bytes/words.js';
import { GROUP_BYTES_MAX } from '../quorum/limits.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { WINDOW_ROWS } from './limits.js';
import { RowBatch, writeRow } from './row-batch.js';

/** The offset of the key in an encoded row, after the database and the key's length. */
const KEY_AT = 5;

export class RecentRows {
  /** The rows concern no write that was acknowledged before this hybrid time. */
  since = Number.POSITIVE_INFINITY;
  readonly #writer = new FieldWriter();
  readonly #offsets: number[] = [];
  /** The index of each key's latest row, by the key's hash. A collision only lets a duplicate through. */
  readonly #latest = new Map<number, number>();
  readonly #superseded: number[] = [];

  get isEmpty(): boolean {
    return this.#offsets.length === 0;
  }

  /** Returns false if the row does not fit. */
  add(address: Address, hash: number, record: ObjectBytes, since: number): boolean {
    const at = this.#writer.length;
    if (this.#offsets.length === WINDOW_ROWS || at + address.key.length + record.length > GROUP_BYTES_MAX) return false;
    const before = this.#latest.get(hash);
    if (before !== undefined && this.#isRowOf(address, this.#offsets[before])) this.#superseded.push(before);
    this.#latest.set(hash, this.#offsets.push(at) - 1);
    writeRow(this.#writer, address, record);
    if (since < this.since) this.since = since;
    return true;
  }

  /** Removes all rows, and returns the latest one of each key. */
  take(): RowBatch {
    const [bytes, offsets] = [this.#writer.finish(), this.#offsets];
    const count = offsets.push(bytes.length) - 1;
    const batch = new RowBatch(this.since, count - this.#superseded.length);
    let first = 0;
    for (const end of [...this.#superseded.sort((a, b) => a - b), count]) {
      if (end > first) batch.addEncoded(bytes.subarray(offsets[first], offsets[end]), end - first);
      first = end + 1;
    }
    this.#writer.truncate(0);
    this.#latest.clear();
    offsets.length = this.#superseded.length = 0;
    this.since = Number.POSITIVE_INFINITY;
    return batch;
  }

  #isRowOf({ db, key }: Address, at: number): boolean {
    const bytes = this.#writer.finish();
    return bytes[at] === db && isTextOf(key, bytes, at + KEY_AT, at + KEY_AT + readU32(bytes, at + 1));
  }
}
