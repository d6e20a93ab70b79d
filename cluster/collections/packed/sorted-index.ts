/**
 * HOT PATH. An index of records, sorted by a numeric *key* and then by name. Lookup by key and name, or by rank, takes
 * O(log n).
 *
 * ```
 *   blocks:  [key pointer key pointer …] [key pointer …] …      up to 512 pairs each, off-heap
 *   sums:    a Fenwick tree over the block lengths, rebuilt lazily after blocks are added or removed
 * ```
 *
 * The `seek…` methods position a *cursor* at a record or past the last one. The other methods operate at the cursor.
 */

import { binarySearch } from '../../bytes/binary-search.js';
import { MalformedFields } from '../../bytes/byte-fields.js';
import type { Records } from './records.js';

const PAIRS_MAX = 512;
const PAIR_BYTES = 2 * Float64Array.BYTES_PER_ELEMENT;
const BLOCK_BYTES = PAIRS_MAX * PAIR_BYTES;

interface Block {
  readonly pairs: Float64Array;
  count: number;
}

export class SortedIndex {
  /** A block may be empty only if it is the only block. */
  readonly #blocks: Block[] = [newBlock()];
  /** The last key of each block, in one array, so that a search need not touch the blocks. */
  readonly #lastKeys: number[] = [0];
  #sums: Uint32Array | undefined;
  #index = 0;
  #at = 0;
  size = 0;

  constructor(private readonly records: Records) {}

  get bytes(): number {
    return this.#blocks.length * BLOCK_BYTES;
  }

  /** The key of the record at the cursor. */
  get key(): number {
    return this.#blocks[this.#index].pairs[2 * this.#at];
  }

  get pointer(): number {
    return this.#blocks[this.#index].pairs[2 * this.#at + 1];
  }

  set pointer(pointer: number) {
    this.#blocks[this.#index].pairs[2 * this.#at + 1] = pointer;
  }

  /** How many records are before the cursor. */
  get rank(): number {
    const index = this.#index;
    if (index === this.#blocks.length - 1) return this.size - this.#blocks[index].count + this.#at;
    let rank = this.#at;
    for (let node = index; node > 0; node -= node & -node) rank += this.#tree()[node];
    return rank;
  }

  /** Moves the cursor to the first record at or after this key and name. Returns whether it is an exact match. */
  seek(key: number, name: string): boolean {
    const blocks = this.#blocks;
    // Fast path: a write usually follows a lookup of the same name.
    const current = blocks[this.#index];
    if (this.#at < current.count && this.#compare(current.pairs, this.#at, key, name) === 0) return true;
    let low = 0;
    let high = blocks.length - 1;
    // Most seeks land near the previous one or at the end.
    if (this.#index < high && !this.#endsBefore(this.#index, key, name)) high = this.#index;
    if (high > 0 && this.#endsBefore(high - 1, key, name)) low = high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#endsBefore(middle, key, name)) low = middle + 1;
      else high = middle;
    }
    this.#index = low;
    return this.#seekInBlock(key, name);
  }

  /**
   * Galloping search from an interpolated guess. It touches few cache lines, because hashes are evenly spread and
   * queues are accessed next to the cursor.
   */
  #seekInBlock(key: number, name: string): boolean {
    const { pairs, count } = this.#blocks[this.#index];
    const least = this.#index === 0 ? pairs[0] : this.#lastKeys[this.#index - 1];
    const share = (key - least) / (this.#lastKeys[this.#index] - least);
    let at = Math.min(count - 1, share >= 0 ? (Math.min(share, 1) * count) | 0 : this.#at);
    let low = 0;
    let high = count;
    for (let step = 1; low < high; step *= 3) {
      const order = this.#compare(pairs, at, key, name);
      this.#at = at;
      if (order === 0) return true;
      if (order < 0) low = at + 1;
      else high = at;
      const middle = (low + high) >>> 1;
      at = order < 0 ? Math.min(at + step, middle) : Math.max(at - step, middle);
    }
    this.#at = low;
    return false;
  }

  /**
   * Moves the cursor to the first record for which `isBefore` is false. It must also be false for all later records.
   */
  seekBy(isBefore: (key: number, pointer: number) => boolean): void {
    const blocks = this.#blocks;
    const holds = ({ pairs }: Block, at: number): boolean => isBefore(pairs[2 * at], pairs[2 * at + 1]);
    this.#index = binarySearch(blocks.length - 1, (index) => holds(blocks[index], blocks[index].count - 1));
    const block = blocks[this.#index];
    this.#at = binarySearch(block.count, (at) => holds(block, at));
  }

  /** Moves the cursor to `rank`, which ranges from 0 to `size`. */
  seekRank(rank: number): void {
    const blocks = this.#blocks;
    const beforeLast = this.size - blocks[blocks.length - 1].count;
    if (rank >= beforeLast || rank < blocks[0].count) {
      this.#index = rank >= beforeLast ? blocks.length - 1 : 0;
      this.#at = rank >= beforeLast ? rank - beforeLast : rank;
      return;
    }
    const sums = this.#tree();
    let index = 0;
    let left = rank;
    for (let step = 1 << (31 - Math.clz32(blocks.length)); step > 0; step >>>= 1) {
      if (index + step >= sums.length || sums[index + step] > left) continue;
      index += step;
      left -= sums[index];
    }
    this.#index = index;
    this.#at = left;
  }

  /** Puts a record before the cursor. */
  insert(key: number, pointer: number): void {
    if (this.#blocks[this.#index].count === PAIRS_MAX) this.#split();
    const block = this.#blocks[this.#index];
    const at = 2 * this.#at;
    if (this.#at < block.count) block.pairs.copyWithin(at + 2, at, 2 * block.count);
    block.pairs[at] = key;
    block.pairs[at + 1] = pointer;
    this.#count(block, 1);
  }

  /** Removes the record at the cursor, which invalidates the cursor. */
  remove(): void {
    const block = this.#blocks[this.#index];
    block.pairs.copyWithin(2 * this.#at, 2 * this.#at + 2, 2 * block.count);
    this.#count(block, -1);
    if (block.count <= PAIRS_MAX / 4 && this.#blocks.length > 1) this.#join();
  }

  /**
   * Yields `read` of each record, forwards or in reverse from `rank`. Records must not be added or removed during the
   * iteration.
   */
  *from<T>(rank: number, isReverse: boolean, read: (pointer: number, key: number) => T): Generator<T, void> {
    if (rank < 0 || rank >= this.size) return;
    this.seekRank(rank);
    const step = isReverse ? -1 : 1;
    const blocks = this.#blocks;
    for (let index = this.#index, at = this.#at; index >= 0 && index < blocks.length;) {
      const { pairs, count } = blocks[index];
      for (; at >= 0 && at < count; at += step) yield read(pairs[2 * at + 1], pairs[2 * at]);
      index += step;
      at = isReverse && index >= 0 ? blocks[index].count - 1 : 0;
    }
  }

  /** Returns the values of up to `limit` records, starting at the cursor. Much faster than `from`. */
  values(limit: number): Buffer[] {
    const values: Buffer[] = [];
    for (
      let index = this.#index, at = this.#at;
      index < this.#blocks.length && values.length < limit;
      index++, at = 0
    ) {
      const { pairs, count } = this.#blocks[index];
      for (; at < count && values.length < limit; at++) values.push(this.records.value(pairs[2 * at + 1]));
    }
    return values;
  }

  /** Serializes the index in native byte order, for `restore`. The index must not change during the iteration. */
  *parts(): Generator<Buffer, void> {
    for (const { pairs, count } of this.#blocks) if (count > 0) yield Buffer.from(pairs.buffer, 0, count * PAIR_BYTES);
  }

  /** Appends the next part produced by `parts`. Restoring must start with an empty index. Throws `MalformedFields`. */
  restore(part: Buffer): void {
    const count = part.length / PAIR_BYTES;
    if (!Number.isInteger(count) || count === 0 || count > PAIRS_MAX) throw new MalformedFields('invalid index block');
    const block = { ...newBlock(), count };
    new Uint8Array(block.pairs.buffer).set(part);
    this.#blocks[this.size === 0 ? 0 : this.#blocks.length] = block;
    this.size += count;
    this.#updateLastKey(this.#blocks.length - 1);
    this.#sums = undefined;
  }

  #compare(pairs: Float64Array, at: number, key: number, name: string): number {
    const own = pairs[2 * at];
    return own === key ? this.records.compare(pairs[2 * at + 1], name) : own < key ? -1 : 1;
  }

  #endsBefore(index: number, key: number, name: string): boolean {
    if (this.#lastKeys[index] !== key) return this.#lastKeys[index] < key;
    const { pairs, count } = this.#blocks[index];
    return this.#compare(pairs, count - 1, key, name) < 0;
  }

  #updateLastKey(index: number): void {
    const { pairs, count } = this.#blocks[index];
    this.#lastKeys[index] = count === 0 ? 0 : pairs[2 * count - 2];
  }

  #count(block: Block, change: 1 | -1): void {
    block.count += change;
    this.size += change;
    this.#updateLastKey(this.#index);
    const sums = this.#sums;
    if (sums === undefined) return;
    for (let node = this.#index + 1; node < sums.length; node += node & -node) sums[node] += change;
  }

  /**
   * Splits the full block at the cursor. An insert at an end starts an empty block, so that sequential inserts leave
   * full blocks.
   */
  #split(): void {
    const full = this.#blocks[this.#index];
    const isAtEnd = this.#at === PAIRS_MAX || (this.#at === 0 && this.#index === 0);
    const staying = isAtEnd ? this.#at : PAIRS_MAX / 2;
    const next = newBlock();
    next.pairs.set(full.pairs.subarray(2 * staying));
    next.count = PAIRS_MAX - staying;
    full.count = staying;
    this.#blocks.splice(this.#index + 1, 0, next);
    this.#lastKeys.splice(this.#index, 0, 0);
    this.#updateLastKey(this.#index);
    this.#sums = undefined;
    if (this.#at <= staying && staying < PAIRS_MAX) return;
    this.#index++;
    this.#at -= staying;
  }

  /** Merges the cursor's block with a neighbour if the result is at most 75 % full, or removes it if it is empty. */
  #join(): void {
    const blocks = this.#blocks;
    const isEmpty = blocks[this.#index].count === 0;
    const fits = (first: number): boolean =>
      first >= 0 && first + 1 < blocks.length && blocks[first].count + blocks[first + 1].count <= PAIRS_MAX * 0.75;
    const first = fits(this.#index) ? this.#index : this.#index - 1;
    if (!isEmpty && !fits(first)) return;
    if (!isEmpty) {
      const [kept, next] = [blocks[first], blocks[first + 1]];
      kept.pairs.set(next.pairs.subarray(0, 2 * next.count), 2 * kept.count);
      kept.count += next.count;
    }
    blocks.splice(isEmpty ? this.#index : first + 1, 1);
    this.#lastKeys.splice(isEmpty ? this.#index : first, 1);
    this.#index = Math.min(this.#index, blocks.length - 1);
    this.#sums = undefined;
  }

  #tree(): Uint32Array {
    if (this.#sums !== undefined) return this.#sums;
    const sums = new Uint32Array(this.#blocks.length + 1);
    for (let node = 1; node < sums.length; node++) {
      sums[node] += this.#blocks[node - 1].count;
      const above = node + (node & -node);
      if (above < sums.length) sums[above] += sums[node];
    }
    this.#sums = sums;
    return sums;
  }
}

function newBlock(): Block {
  return { pairs: new Float64Array(2 * PAIRS_MAX), count: 0 };
}
