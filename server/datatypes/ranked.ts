/** A sequence indexed by rank. Items are stored in blocks, so that inserts stay cheap even with millions of items. */
import { binarySearch } from '../../cluster/bytes/binary-search.js';

const BLOCK_ITEMS_MAX = 1_024;

export class Ranked<T> implements Iterable<T> {
  /** Blocks are never empty. */
  readonly #blocks: T[][] = [];
  #size = 0;

  /** `items` must already be in order. */
  constructor(items: readonly T[] = []) {
    const each = BLOCK_ITEMS_MAX / 2;
    if (items.length <= BLOCK_ITEMS_MAX) {
      if (items.length > 0) this.#blocks.push([...items]);
    } else {
      for (let at = 0; at < items.length; at += each) this.#blocks.push(items.slice(at, at + each));
    }
    this.#size = items.length;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the item at a zero-based rank. */
  at(rank: number): T | undefined {
    if (rank < 0 || rank >= this.#size) return undefined;
    const [block, offset] = this.#find(rank);
    return this.#blocks[block]?.[offset];
  }

  insert(rank: number, item: T): void {
    const [index, offset] = rank === this.#size ? [this.#blocks.length - 1, Number.MAX_SAFE_INTEGER] : this.#find(rank);
    const block = this.#blocks[index];
    const isFull = block === undefined || block.length === BLOCK_ITEMS_MAX;
    // At either end, start a new block instead of splitting a full one.
    if (isFull && (rank === 0 || rank === this.#size)) {
      if (rank === 0) this.#blocks.unshift([item]);
      else this.#blocks.push([item]);
      this.#size++;
      return;
    }
    this.#size++;
    if (block === undefined) return;
    if (offset >= block.length) block.push(item);
    else if (offset === 0) block.unshift(item);
    else block.splice(offset, 0, item);
    if (block.length > BLOCK_ITEMS_MAX) this.#blocks.splice(index + 1, 0, block.splice(block.length / 2));
  }

  replace(rank: number, item: T): void {
    const [index, offset] = this.#find(rank);
    const block = this.#blocks[index];
    if (block !== undefined) block[offset] = item;
  }

  remove(rank: number): T | undefined {
    if (rank < 0 || rank >= this.#size) return undefined;
    const [index, offset] = this.#find(rank);
    const block = this.#blocks[index];
    if (block === undefined) return undefined;
    const item = offset === 0 ? block.shift() : block.splice(offset, 1)[0];
    if (block.length === 0) this.#blocks.splice(index, 1);
    this.#size--;
    return item;
  }

  /** Counts the items that satisfy `isBefore`, by binary search. Those items must form a prefix of the sequence. */
  rankOf(isBefore: (item: T) => boolean): number {
    const blocks = this.#blocks;
    // Fast path: most new items are appended.
    const last = blocks.at(-1)?.at(-1);
    if (last !== undefined && isBefore(last)) return this.#size;
    const index = binarySearch(blocks.length, (at) => isBefore(blocks[at]?.at(-1) as T));
    let rank = 0;
    for (let at = 0; at < index; at++) rank += blocks[at]?.length ?? 0;
    const block = blocks[index];
    return block === undefined ? rank : rank + binarySearch(block.length, (at) => isBefore(block[at] as T));
  }

  [Symbol.iterator](): Generator<T, void> {
    return this.from(0);
  }

  /** Iterates forwards or backwards from `rank`. Items must not be added or removed during iteration. */
  *from(rank: number, isReverse = false): Generator<T, void> {
    if (rank < 0 || rank >= this.#size) return;
    let [index, offset] = this.#find(rank);
    for (let block = this.#blocks[index]; block !== undefined; block = this.#blocks[index]) {
      if (isReverse) for (; offset >= 0; offset--) yield block[offset] as T;
      else for (; offset < block.length; offset++) yield block[offset] as T;
      index += isReverse ? -1 : 1;
      offset = isReverse ? (this.#blocks[index]?.length ?? 0) - 1 : 0;
    }
  }

  /** Returns the block index and offset of an existing rank. */
  #find(rank: number): [block: number, place: number] {
    const isNearEnd = rank > this.#size / 2;
    if (isNearEnd) {
      let before = this.#size;
      for (let index = this.#blocks.length - 1; index >= 0; index--) {
        before -= this.#blocks[index]?.length ?? 0;
        if (rank >= before) return [index, rank - before];
      }
    }
    let left = rank;
    for (const [index, { length }] of this.#blocks.entries()) {
      if (left < length) return [index, left];
      left -= length;
    }
    return [this.#blocks.length - 1, left];
  }
}
