/**
 * Items in an order, found by their rank. They lie in blocks, so that one more costs the same among a hundred as among a million.
 */
import { countFirst } from '../../cluster/bytes/count-first.js';

const BLOCK_ITEMS_MAX = 1_024;

export class Ranked<T> implements Iterable<T> {
  /** None is empty. */
  readonly #blocks: T[][] = [];
  #size = 0;

  /** The items are in order already. */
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

  /** The item with this rank, from 0 on. */
  at(rank: number): T | undefined {
    if (rank < 0 || rank >= this.#size) return undefined;
    const [block, place] = this.#find(rank);
    return this.#blocks[block]?.[place];
  }

  /** Puts an item before the one with this rank. */
  insert(rank: number, item: T): void {
    const [index, place] = rank === this.#size ? [this.#blocks.length - 1, Number.MAX_SAFE_INTEGER] : this.#find(rank);
    const block = this.#blocks[index];
    const isFull = block === undefined || block.length === BLOCK_ITEMS_MAX;
    // What grows at an end is not split.
    if (isFull && (rank === 0 || rank === this.#size)) {
      if (rank === 0) this.#blocks.unshift([item]);
      else this.#blocks.push([item]);
      this.#size++;
      return;
    }
    this.#size++;
    if (block === undefined) return;
    if (place >= block.length) block.push(item);
    else if (place === 0) block.unshift(item);
    else block.splice(place, 0, item);
    if (block.length > BLOCK_ITEMS_MAX) this.#blocks.splice(index + 1, 0, block.splice(block.length / 2));
  }

  replace(rank: number, item: T): void {
    const [index, place] = this.#find(rank);
    const block = this.#blocks[index];
    if (block !== undefined) block[place] = item;
  }

  remove(rank: number): T | undefined {
    if (rank < 0 || rank >= this.#size) return undefined;
    const [index, place] = this.#find(rank);
    const block = this.#blocks[index];
    if (block === undefined) return undefined;
    const item = place === 0 ? block.shift() : block.splice(place, 1)[0];
    if (block.length === 0) this.#blocks.splice(index, 1);
    this.#size--;
    return item;
  }

  /** How many items `isBefore`. It must hold for the first ones, up to some rank, and for none after that. */
  rankOf(isBefore: (item: T) => boolean): number {
    const blocks = this.#blocks;
    // Most new items come behind all others.
    const last = blocks.at(-1)?.at(-1);
    if (last !== undefined && isBefore(last)) return this.#size;
    const index = countFirst(blocks.length, (at) => isBefore(blocks[at]?.at(-1) as T));
    let rank = 0;
    for (let at = 0; at < index; at++) rank += blocks[at]?.length ?? 0;
    const block = blocks[index];
    return block === undefined ? rank : rank + countFirst(block.length, (at) => isBefore(block[at] as T));
  }

  [Symbol.iterator](): Generator<T, void> {
    return this.from(0);
  }

  /** The items from this rank on, or back from it. None may come or go meanwhile. */
  *from(rank: number, isBack = false): Generator<T, void> {
    if (rank < 0 || rank >= this.#size) return;
    let [index, place] = this.#find(rank);
    for (let block = this.#blocks[index]; block !== undefined; block = this.#blocks[index]) {
      if (isBack) for (; place >= 0; place--) yield block[place] as T;
      else for (; place < block.length; place++) yield block[place] as T;
      index += isBack ? -1 : 1;
      place = isBack ? (this.#blocks[index]?.length ?? 0) - 1 : 0;
    }
  }

  /** Block and place of a rank that exists. */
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
