/**
 * HOT PATH. Stores all cache entries as rows of integers in typed arrays, so the garbage collector need not trace
 * millions of objects. An entry's fields share one CPU cache line; its key and record are in another.
 */
import type { Address, RowCursor } from '../../ring/address.js';
import { AT, Entry, FLAGS, HASH, IN_USE, KEY_BYTES, PARTITION_DB, RECORD_BYTES, ROW_WORDS, SLAB } from './entry.js';
import { ENTRY_BLOCK_SHIFT, PREFETCH_ROWS_MAX } from './limits.js';
import { type ChunkOwner, RecordMemory } from './record-memory.js';

export const NO_ENTRY = -1;
/** Extracts from an entry id the row index within its block. */
const ID_MASK = (1 << ENTRY_BLOCK_SHIFT) - 1;
const NO_ROWS = new Int32Array(0);
const BLOCK_WORDS = (ID_MASK + 1) * ROW_WORDS;
/** Shared placeholder for released blocks. All its rows read as free. */
const RELEASED_BLOCK = new Int32Array(BLOCK_WORDS);
/** Keys longer than this are compared as strings rather than byte by byte. */
const COMPARED_MAX = 64;

export class EntryTable implements ChunkOwner {
  /** All ids are below this. */
  end = 0;
  readonly memory = new RecordMemory(this);
  readonly #blocks: Int32Array[] = [];
  /** Per block: the head of its free list, and the number of rows in use. Each free row stores the id of the next. */
  readonly #free: number[] = [];
  readonly #used: number[] = [];
  /** No earlier block has a free row. Early blocks are filled first, so that later ones can drain and be released. */
  #firstFreeBlock = 0;
  /** See `prefetch`. */
  #prefetchSink = 0;

  /**
   * Adds an entry without a record. `recordBytes` reserves space for the record, in case other entries are added before
   * it is written.
   */
  add(address: Address, hash: number, recordBytes = 0): Entry {
    const { key } = address;
    const entry = this.at(this.#allocateRow());
    const { length } = key;
    const at = this.memory.allocate(entry.id, length + recordBytes);
    const bytes = this.memory.bytesOf(this.memory.slab);
    if (length > COMPARED_MAX) bytes.write(key, at, 'latin1');
    else for (let i = 0; i < length; i++) bytes[at + i] = key.charCodeAt(i);
    entry.init(address, hash, this.memory.slab, at, length);
    return entry.withAddress(address);
  }

  /** Removes an entry. Its id may be reused at once. */
  remove({ id }: Entry): void {
    const row = this.#blockOf(id);
    const at = offsetOf(id);
    this.memory.release(row[at + SLAB], row[at + AT]);
    row[at + FLAGS] = 0;
    const block = id >>> ENTRY_BLOCK_SHIFT;
    row[at + SLAB] = this.#free[block];
    this.#free[block] = id;
    this.#used[block]--;
    if (block < this.#firstFreeBlock) this.#firstFreeBlock = block;
  }

  /** Memory used by the rows, excluding keys and records. */
  get bytes(): number {
    return this.#blocks.filter((block) => block !== RELEASED_BLOCK).length * RELEASED_BLOCK.byteLength;
  }

  /** Releases empty blocks, except the last one, which is still growing. */
  shrink(): void {
    for (let block = 0; block < this.end >>> ENTRY_BLOCK_SHIFT; block++) {
      if (this.#used[block] === 0) this.#blocks[block] = RELEASED_BLOCK;
    }
  }

  hashOf(id: number): number {
    return this.#blockOf(id)[offsetOf(id) + HASH];
  }

  isUsed(id: number): boolean {
    return (this.#blockOf(id)[offsetOf(id) + FLAGS] & IN_USE) !== 0;
  }

  at(id: number): Entry {
    return new Entry(id, this.#blockOf(id), offsetOf(id), this.memory);
  }

  /** Like `at`, but reuses `entry` to avoid allocating in loops. No other code may hold a reference to `entry`. */
  moveTo(id: number, entry: Entry): Entry {
    entry.moveTo(id, this.#blockOf(id), offsetOf(id));
    return entry;
  }

  /** Returns an unbound entry object for use with `moveTo`. */
  walker(): Entry {
    return new Entry(NO_ENTRY, NO_ROWS, 0, this.memory);
  }

  matches(id: number, { db, key }: Address): boolean {
    const row = this.#blockOf(id);
    const at = offsetOf(id);
    const { length } = key;
    if (row[at + KEY_BYTES] !== length || row[at + PARTITION_DB] >>> 16 !== db) return false;
    const bytes = this.memory.bytesOf(row[at + SLAB]);
    const from = row[at + AT];
    if (length > COMPARED_MAX) return bytes.toString('latin1', from, from + length) === key;
    // Compare from the end, because keys often share a prefix.
    for (let i = length - 1; i >= 0; i--) if (key.charCodeAt(i) !== bytes[from + i]) return false;
    return true;
  }

  /** Returns a negative number if the entry sorts before the given address. */
  compare(id: number, { partition, db, key }: RowCursor): number {
    const row = this.#blockOf(id);
    const at = offsetOf(id);
    const prefixOrder = (row[at + PARTITION_DB] & 0xffff) - partition || (row[at + PARTITION_DB] >>> 16) - db;
    if (prefixOrder !== 0) return prefixOrder;
    const bytes = this.memory.bytesOf(row[at + SLAB]);
    const from = row[at + AT];
    const length = Math.min(row[at + KEY_BYTES], key.length);
    for (let i = 0; i < length; i++) {
      const byteOrder = bytes[from + i] - key.charCodeAt(i);
      if (byteOrder !== 0) return byteOrder;
    }
    return row[at + KEY_BYTES] - key.length;
  }

  /**
   * Prefetches the rows of `ids[from .. to)`, then their keys and records. Memory that was not used lately is slow, but
   * the processor can wait for many reads at the same time. The returned value depends on everything that was read, so
   * that V8 does not remove the reads.
   */
  prefetch(ids: ArrayLike<number>, from: number, to: number): number {
    let seen = this.#prefetchRows(ids, from, to);
    for (let i = from; i < to; i++) {
      const id = ids[i];
      if (id === NO_ENTRY) continue;
      const row = this.#blockOf(id);
      const at = offsetOf(id);
      seen ^= this.memory.prefetch(row[at + SLAB], row[at + AT], row[at + KEY_BYTES] + row[at + RECORD_BYTES]);
    }
    return seen;
  }

  /** Like `prefetch`, for a loop that needs only the rows. Call on every iteration. */
  prefetchInLoop(ids: ArrayLike<number>, index: number): void {
    if (index % PREFETCH_ROWS_MAX !== 0) return;
    this.#prefetchSink ^= this.#prefetchRows(ids, index, Math.min(index + PREFETCH_ROWS_MAX, ids.length));
  }

  isAt(id: number, slab: number, at: number): boolean {
    const row = this.#blockOf(id);
    const from = offsetOf(id);
    return (row[from + FLAGS] & IN_USE) !== 0 && row[from + SLAB] === slab && row[from + AT] === at;
  }

  moved(id: number, slab: number, at: number): void {
    const row = this.#blockOf(id);
    row[offsetOf(id) + SLAB] = slab;
    row[offsetOf(id) + AT] = at;
  }

  #prefetchRows(ids: ArrayLike<number>, from: number, to: number): number {
    let seen = 0;
    for (let i = from; i < to; i++) {
      const id = ids[i];
      if (id !== NO_ENTRY) seen ^= this.#blockOf(id)[offsetOf(id)];
    }
    return seen;
  }

  #allocateRow(): number {
    const free = this.#free;
    let block = this.#firstFreeBlock;
    while (block < free.length && free[block] === NO_ENTRY) block++;
    this.#firstFreeBlock = block;
    if (block === free.length) return this.#newRow();
    if (this.#blocks[block] === RELEASED_BLOCK) this.#reallocate(block);
    const id = free[block];
    free[block] = this.#blocks[block][offsetOf(id) + SLAB];
    this.#used[block]++;
    return id;
  }

  #newRow(): number {
    if ((this.end & ID_MASK) === 0) {
      this.#blocks.push(new Int32Array(BLOCK_WORDS));
      this.#free.push(NO_ENTRY);
      this.#used.push(0);
    }
    this.#used[this.end >>> ENTRY_BLOCK_SHIFT]++;
    return this.end++;
  }

  #reallocate(block: number): void {
    const rows = new Int32Array(BLOCK_WORDS);
    const first = block << ENTRY_BLOCK_SHIFT;
    for (let row = 0; row <= ID_MASK; row++) rows[offsetOf(row) + SLAB] = row < ID_MASK ? first + row + 1 : NO_ENTRY;
    this.#blocks[block] = rows;
    this.#free[block] = first;
  }

  #blockOf(id: number): Int32Array {
    return this.#blocks[id >>> ENTRY_BLOCK_SHIFT];
  }
}

function offsetOf(id: number): number {
  return (id & ID_MASK) * ROW_WORDS;
}
