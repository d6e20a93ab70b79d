/** Arrays: values at indexes of 64 bits, with holes between them, and a cursor (`array-names.ts`). */

import type { Gap } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import { ARRAY_CURSOR, type Element } from '../../cluster/versioning/collection.js';
import { indexBytes, indexOfName, nameOfIndex } from './array-names.js';
import { InOrder } from './in-order.js';
import { collectionType, type Open } from './key-type.js';

export class SparseArray implements Open {
  /** By index, without the cursor. */
  readonly #elements: InOrder;
  readonly #writing: ElementLog;
  /** How many elements are not loaded. */
  #others = 0;
  #cursor: Element | undefined;

  constructor(elements: readonly Element[], writing: ElementLog) {
    const indexed = elements.filter(({ name }) => name !== ARRAY_CURSOR);
    this.#elements = new InOrder(indexed.sort((a, b) => (a.name < b.name ? -1 : 1)));
    this.#cursor = elements.find(({ name }) => name === ARRAY_CURSOR);
    this.#writing = writing;
  }

  /** How many indexes have a value. */
  get size(): number {
    return this.#elements.size + this.#others;
  }

  /** The highest index, and one. */
  get length(): bigint {
    const last = this.#elements.at(this.#elements.size - 1);
    return last === undefined ? 0n : indexOfName(last.name) + 1n;
  }

  /** The index that `ARINSERT` takes next. Above `INDEX_MAX`: none is left. */
  get next(): bigint {
    return this.#cursor?.value.readBigUInt64BE() ?? 0n;
  }

  /** It counts as a write also where the cursor stays, as in Redis. */
  seek(next: bigint): void {
    this.#cursor = this.#writing.element(ARRAY_CURSOR, indexBytes(next), 0, undefined, this.#cursor);
  }

  get(index: bigint): Buffer | undefined {
    return this.#elements.get(nameOfIndex(index))?.value;
  }

  set(index: bigint, value: Buffer): void {
    this.#put(nameOfIndex(index), value);
  }

  /** Deletes the element of this name, if there is one. The cursor goes with the last one. */
  remove(name: string): void {
    const rank = this.#elements.countBefore(name);
    const element = this.#elements.at(rank);
    if (element?.name !== name) return;
    this.#writing.deleted(element);
    this.#elements.remove(rank);
    if (this.size === 0 && this.#cursor !== undefined) {
      this.#writing.deleted(this.#cursor);
      this.#cursor = undefined;
    }
  }

  /** How many elements there are from one index to the other, in either order. */
  countBetween(start: bigint, end: bigint): number {
    const [first, behind] = this.#ranksOf(start, end);
    return behind - first;
  }

  /** The first `limit` elements from one index to the other: backwards if `start` is the higher one. */
  between(start: bigint, end: bigint, limit = Number.POSITIVE_INFINITY): readonly Element[] {
    const [first, behind] = this.#ranksOf(start, end);
    const count = Math.min(limit, behind - first);
    const found: Element[] = [];
    for (const element of this.#elements.from(start <= end ? first : behind - 1, start > end)) {
      if (found.length >= count) break;
      found.push(element);
    }
    return found;
  }

  /** The cursor is never among the elements that are not loaded. */
  lacks(gap: Gap | undefined): void {
    this.#others = gap?.count ?? 0;
  }

  take(changes: ElementChanges): void {
    if (changes.has(ARRAY_CURSOR)) this.#cursor = changes.get(ARRAY_CURSOR);
    this.#elements.take([...changes].filter(([name]) => name !== ARRAY_CURSOR));
  }

  elements(): readonly Element[] {
    return [...this.each()];
  }

  *each(): Iterable<Element> {
    yield* this.#elements.from(0);
    if (this.#cursor !== undefined && this.size > 0) yield this.#cursor;
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value } of elements) {
      if (name === ARRAY_CURSOR) this.seek(value.readBigUInt64BE());
      else this.#put(name, value);
    }
  }

  #put(name: string, value: Buffer): void {
    this.#elements.put(this.#writing.element(name, value, 0, undefined, this.#elements.get(name)));
  }

  #ranksOf(start: bigint, end: bigint): readonly [first: number, behind: number] {
    const [low, high] = start <= end ? [start, end] : [end, start];
    return [this.#elements.countBefore(nameOfIndex(low)), this.#elements.countBefore(nameOfIndex(high + 1n))];
  }
}

export const ARRAY = collectionType('array', (...given) => new SparseArray(...given));
