/**
 * HOT PATH. Consecutive rows in one buffer outside V8's heap. Rows are packed in key order from the front, and their
 * end offsets from the back:
 *
 * ```
 *   | key length u32 | key | value | key length u32 | key | value | ... free ... | end 1 u32 | end 0 u32 |
 * ```
 */
import type { StoreRow } from '../../ports/store.js';

/** The size of a page with several rows. A page with one row has that row's size, which may be larger. */
export const PAGE_BYTES: number = 16 * 1024;
const U32 = 4;

export class Page {
  /** Number of open scans that may read this page. It must not change while there are any. */
  readers = 0;
  count = 0;
  readonly #bytes: Buffer;

  /** Copies sorted rows into pages of similar fill. */
  static pack(rows: readonly StoreRow[]): Page[] {
    if (rows.length === 0) return [];
    const bytes = rows.reduce((sum, { key, value }) => sum + rowBytes(key, value), 0);
    if (rows.length === 1) return [new Page(rows, bytes)];
    if (bytes <= PAGE_BYTES) return [new Page(rows, PAGE_BYTES)];
    let middle = 0;
    for (let leftBytes = 0; leftBytes < bytes / 2 && middle < rows.length - 1; middle++)
      leftBytes += rowBytes(rows[middle].key, rows[middle].value);
    return [...Page.pack(rows.slice(0, middle)), ...Page.pack(rows.slice(middle))];
  }

  private constructor(rows: readonly StoreRow[], capacity: number) {
    this.#bytes = Buffer.allocUnsafeSlow(capacity);
    for (const { key, value } of rows) this.insert(this.count, key, value);
  }

  get capacity(): number {
    return this.#bytes.length;
  }

  get usedBytes(): number {
    return this.#start(this.count) + this.count * U32;
  }

  /** Negative if the key of row `at` sorts before `key`, zero if they are equal. */
  compare(at: number, key: Buffer): number {
    const bytes = this.#bytes;
    const start = this.#start(at);
    const length = bytes.readUInt32LE(start);
    for (let index = 0, end = Math.min(length, key.length); index < end; index++) {
      const difference = bytes[start + U32 + index] - key[index];
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /** The number of rows that sort before `key`. */
  rank(key: Buffer): number {
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.compare(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  hasAt(at: number, key: Buffer): boolean {
    return at < this.count && this.compare(at, key) === 0;
  }

  /** Valid until the page changes. */
  row(at: number): StoreRow {
    const start = this.#start(at);
    const keyEnd = start + U32 + this.#bytes.readUInt32LE(start);
    return { key: this.#bytes.subarray(start + U32, keyEnd), value: this.#bytes.subarray(keyEnd, this.#start(at + 1)) };
  }

  /** Valid until the page changes. */
  rows(): StoreRow[] {
    return Array.from({ length: this.count }, (_, at) => this.row(at));
  }

  /** Returns false, and changes nothing, if the row does not fit. */
  insert(at: number, key: Buffer, value: Buffer): boolean {
    if (this.usedBytes + rowBytes(key, value) > this.capacity) return false;
    const start = this.#start(at);
    const length = U32 + key.length + value.length;
    this.#bytes.copyWithin(start + length, start, this.#start(this.count));
    for (let row = this.count++; row >= at; row--) this.#setEnd(row, this.#start(row) + length);
    this.#bytes.writeUInt32LE(key.length, start);
    this.#bytes.set(key, start + U32);
    this.#bytes.set(value, start + U32 + key.length);
    return true;
  }

  remove(at: number): void {
    const start = this.#start(at);
    const length = this.#start(at + 1) - start;
    this.#bytes.copyWithin(start, start + length, this.#start(this.count));
    this.count--;
    for (let row = at; row < this.count; row++) this.#setEnd(row, this.#start(row + 2) - length);
  }

  #start(at: number): number {
    return at === 0 ? 0 : this.#bytes.readUInt32LE(this.capacity - at * U32);
  }

  #setEnd(at: number, end: number): void {
    this.#bytes.writeUInt32LE(end, this.capacity - (at + 1) * U32);
  }
}

function rowBytes(key: Buffer, value: Buffer): number {
  return key.length + value.length + 2 * U32;
}
