/**
 * HOT PATH. For each term of a segment, the documents that have it, in ascending order. An entry is one integer:
 *
 * ```
 *   bit  30 … 17      16 … 7             6 … 0
 *        document     field's position   occurrences
 * ```
 *
 * A document has an entry for each field with the term, and further ones if the occurrences do not fit.
 */

import assert from 'node:assert/strict';
import { FIELDS_MAX } from '../limits.js';
import { ListColumn } from './columns.js';
import type { Meter } from './meter.js';

export const ID_SHIFT = 17;
export const FIELD_SHIFT = 7;
export const FIELD_MASK = 0x3ff;
export const OCCURRENCES_MASK = 0x7f;
/** How many documents a segment can have. */
export const IDS = 2 ** (31 - ID_SHIFT);
assert(FIELDS_MAX <= FIELD_MASK + 1);

const POOLED_MAX = 128;
const NO_BLOCK = -1;

/**
 * Most terms are rare, so a list's place depends on its length. One entry is kept in the term's header, up to
 * `POOLED_MAX` in a block of a shared pool, and more in an array of their own. A full list moves to twice the space.
 */
export class Postings {
  /** For each term, the length of its list, and then its only entry, its block or its number in `#arrays`. */
  readonly #headers: ListColumn<Int32Array>;
  readonly #pool: ListColumn<Int32Array>;
  /** The first unused block of each size, by its leading zeros. It holds the next one. */
  readonly #freeBlocks: number[] = Array.from({ length: 32 }, () => NO_BLOCK);
  readonly #arrays: Int32Array[] = [];

  constructor(private readonly meter: Meter) {
    this.#headers = new ListColumn(meter, new Int32Array(0));
    this.#pool = new ListColumn(meter, new Int32Array(0));
  }

  /** Adds an empty list for the next term. */
  addTerm(): void {
    this.#headers.extend(2);
  }

  lengthOf(term: number): number {
    return this.#headers.values[2 * term];
  }

  /** The array that holds the list, from `startOf` on. Both are valid until the next `add`. */
  arrayOf(term: number): Int32Array {
    const length = this.lengthOf(term);
    if (length <= 1) return this.#headers.values;
    return length <= POOLED_MAX ? this.#pool.values : this.#arrays[this.#headers.values[2 * term + 1]];
  }

  startOf(term: number): number {
    const length = this.lengthOf(term);
    if (length <= 1) return 2 * term + 1;
    return length <= POOLED_MAX ? this.#headers.values[2 * term + 1] : 0;
  }

  /** Counts one occurrence. Documents must be added in ascending order. */
  add(term: number, id: number, position: number): void {
    const entry = (id << ID_SHIFT) | (position << FIELD_SHIFT);
    const length = this.lengthOf(term);
    let array = this.arrayOf(term);
    let end = this.startOf(term) + length;
    if (length > 0) {
      const last = array[end - 1];
      if ((last & ~OCCURRENCES_MASK) === entry && (last & OCCURRENCES_MASK) < OCCURRENCES_MASK) {
        array[end - 1]++;
        return;
      }
    }
    const isFull = length > POOLED_MAX ? length === array.length : length > 0 && (length & (length - 1)) === 0;
    if (isFull) this.#move(term, length, array, end - length);
    this.#headers.values[2 * term]++;
    if (isFull) {
      array = this.arrayOf(term);
      end = this.startOf(term) + length;
    }
    array[end] = entry + 1;
  }

  #move(term: number, length: number, from: Int32Array, start: number): void {
    const headers = this.#headers.values;
    if (length > POOLED_MAX) {
      this.#arrays[headers[2 * term + 1]] = this.meter.grown(from, length + 1);
      return;
    }
    const block = length < POOLED_MAX ? this.#takeBlock(2 * length) : 0;
    const to = length < POOLED_MAX ? this.#pool.values : this.meter.count(new Int32Array(2 * length));
    for (let at = 0; at < length; at++) to[block + at] = from[start + at];
    headers[2 * term + 1] = length < POOLED_MAX ? block : this.#arrays.push(to) - 1;
    if (length === 1) return;
    this.#pool.values[start] = this.#freeBlocks[Math.clz32(length)];
    this.#freeBlocks[Math.clz32(length)] = start;
  }

  #takeBlock(length: number): number {
    const block = this.#freeBlocks[Math.clz32(length)];
    if (block === NO_BLOCK) return this.#pool.extend(length);
    this.#freeBlocks[Math.clz32(length)] = this.#pool.values[block];
    return block;
  }
}
