/** The array type: values at sparse 64-bit indexes, plus an insert cursor (`names.ts`). */

import type { Gap } from '../../../cluster/collections/data-type.js';
import type { ElementChanges, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { collectionType, type LoadedCollection } from '../../datatypes/key-type.js';
import { OrderedElements } from '../../datatypes/ordered-elements.js';
import { indexBytes, indexOfName, isArrayElement, nameOfIndex } from './names.js';

export class SparseArray implements LoadedCollection {
  /** The elements in index order, excluding the cursor. */
  readonly #elements: OrderedElements;
  readonly #log: RollbackLog;
  #unloadedCount = 0;
  #cursor: Element | undefined;

  constructor(elements: readonly Element[], log: RollbackLog) {
    const indexed = elements.filter(({ name }) => name !== ARRAY_CURSOR);
    this.#elements = new OrderedElements(indexed.sort((a, b) => (a.name < b.name ? -1 : 1)));
    this.#cursor = elements.find(({ name }) => name === ARRAY_CURSOR);
    this.#log = log;
  }

  get bytes(): number {
    return this.#elements.bytes;
  }

  /** How many indexes have a value. */
  get size(): number {
    return this.#elements.size + this.#unloadedCount;
  }

  /** The highest index plus one. */
  get length(): bigint {
    const last = this.#elements.at(this.#elements.size - 1);
    return last === undefined ? 0n : indexOfName(last.name) + 1n;
  }

  /** The index that the next `ARINSERT` uses. Exceeds `INDEX_MAX` when the indexes are exhausted. */
  get next(): bigint {
    return this.#cursor?.value.readBigUInt64BE() ?? 0n;
  }

  /** Moves the insert cursor. As in Redis, this is a write even if the position is unchanged. */
  seek(next: bigint): void {
    this.#cursor = this.#log.element(ARRAY_CURSOR, indexBytes(next), this.#cursor);
  }

  get(index: bigint): Buffer | undefined {
    return this.#elements.get(nameOfIndex(index))?.value;
  }

  set(index: bigint, value: Buffer): void {
    this.#put(nameOfIndex(index), value);
  }

  /** Deletes an element if it exists. Deleting the last one also deletes the cursor. */
  remove(name: string): void {
    const rank = this.#elements.countBefore(name);
    const element = this.#elements.at(rank);
    if (element?.name !== name) return;
    this.#log.deleted(element);
    this.#elements.remove(rank);
    if (this.size === 0 && this.#cursor !== undefined) {
      this.#log.deleted(this.#cursor);
      this.#cursor = undefined;
    }
  }

  /** Counts the elements in an inclusive index range. The bounds may be in either order. */
  countBetween(start: bigint, end: bigint): number {
    const [first, endRank] = this.#ranksOf(start, end);
    return endRank - first;
  }

  /** Returns up to `limit` elements from `start` to `end`, in reverse if `start` is greater. */
  between(start: bigint, end: bigint, limit = Number.POSITIVE_INFINITY): readonly Element[] {
    const [first, endRank] = this.#ranksOf(start, end);
    const count = Math.min(limit, endRank - first);
    const found: Element[] = [];
    for (const element of this.#elements.from(start <= end ? first : endRank - 1, start > end)) {
      if (found.length >= count) break;
      found.push(element);
    }
    return found;
  }

  /** The gap's count never includes the cursor, which is always loaded. */
  setGap(gap: Gap | undefined): void {
    this.#unloadedCount = gap?.count ?? 0;
  }

  applyChanges(changes: ElementChanges): void {
    if (changes.has(ARRAY_CURSOR)) this.#cursor = changes.get(ARRAY_CURSOR);
    this.#elements.applyChanges([...changes].filter(([name]) => name !== ARRAY_CURSOR));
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
    this.#elements.put(this.#log.element(name, value, this.#elements.get(name)));
  }

  #ranksOf(start: bigint, end: bigint): readonly [first: number, behind: number] {
    const [low, high] = start <= end ? [start, end] : [end, start];
    return [this.#elements.countBefore(nameOfIndex(low)), this.#elements.countBefore(nameOfIndex(high + 1n))];
  }
}

export const ARRAY = collectionType('array', (elements, log) => new SparseArray(elements.all(), log), isArrayElement);
