/**
 * The elements of a list, stream or array, sorted by name and accessible by name or rank. Large collections
 * are packed into buffers.
 */

import { binarySearch } from '../../cluster/bytes/binary-search.js';
import { PackedElements, UNPACKED_MAX, unpackedBytes } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { ElementList, type Elements } from '../../cluster/versioning/element-list.js';

export class OrderedElements {
  #unpacked: ElementList;
  #packed: PackedElements | undefined;
  /** The first packed element, if it is decoded. Every capped `XADD` reads it. */
  #first: Element | undefined;

  /** `elements` must be sorted by name. */
  constructor(elements: Elements) {
    this.#unpacked = ElementList.of(elements);
    this.#packIfLarge();
  }

  get size(): number {
    return this.#packed?.size ?? this.#unpacked.length;
  }

  get bytes(): number {
    return this.#packed?.bytes ?? unpackedBytes(this.#unpacked);
  }

  /** Returns the element at a zero-based rank. */
  at(rank: number): Element | undefined {
    const packed = this.#packed;
    if (rank < 0 || rank >= this.size) return undefined;
    if (packed === undefined) return this.#unpacked.at(rank);
    if (rank > 0) return seekElement(packed, rank);
    this.#first ??= seekElement(packed, 0);
    return this.#first;
  }

  get(name: string): Element | undefined {
    if (this.#packed !== undefined) return this.#packed.get(name);
    const element = this.at(this.countBefore(name));
    return element?.name === name ? element : undefined;
  }

  countBefore(name: string): number {
    const unpacked = this.#unpacked;
    if (this.#packed === undefined) return binarySearch(unpacked.length, (rank) => unpacked.nameAt(rank) < name);
    this.#packed.has(name);
    return this.#packed.order.rank;
  }

  /** Inserts an element with a new name at `rank`, which must be its sorted position. */
  insert(rank: number, element: Element): void {
    const packed = this.#packed;
    if (packed !== undefined) {
      if (rank === 0) this.#first = undefined;
      packed.order.seekRank(rank);
      packed.order.insert(0, packed.records.add(element));
      return;
    }
    this.#unpacked.insert(rank, element);
    this.#packIfLarge();
  }

  /** Inserts an element, or replaces the one with the same name. */
  put(element: Element): void {
    if (this.#packed !== undefined) {
      this.#first = undefined;
      this.#packed.put(element);
      return;
    }
    const rank = this.countBefore(element.name);
    if (rank < this.size && this.#unpacked.nameAt(rank) === element.name) this.#unpacked.replace(rank, element);
    else this.insert(rank, element);
  }

  remove(rank: number): Element | undefined {
    if (rank < 0 || rank >= this.size) return undefined;
    const element = this.#packed === undefined ? this.#unpacked.at(rank) : seekElement(this.#packed, rank);
    this.#first = undefined;
    if (this.#packed !== undefined) this.#packed.deleteAtCursor(element.name);
    else this.#unpacked.remove(rank);
    return element;
  }

  /** Applies changes by name. An undefined element is a deletion. */
  applyChanges(changes: Iterable<readonly [string, Element | undefined]>): void {
    this.#first = undefined;
    for (const [name, element] of changes) {
      if (element !== undefined) this.put(element);
      else if (this.#packed !== undefined) this.#packed.delete(name);
      else if (this.get(name) !== undefined) this.remove(this.countBefore(name));
    }
  }

  /** Iterates forwards or backwards from `rank`. The collection must not be modified during iteration. */
  from(rank: number, isReverse = false): Iterable<Element> {
    return this.#packed?.from(rank, isReverse) ?? walk(this.#unpacked, rank, isReverse);
  }

  /** Returns `count` values starting at `rank`. The range must exist. */
  values(rank: number, count: number): readonly Buffer[] {
    const packed = this.#packed;
    if (packed === undefined) return this.#unpacked.values(rank, count);
    packed.order.seekRank(rank);
    return packed.order.values(count);
  }

  all(): Elements {
    return this.#packed === undefined ? this.#unpacked : [...this.#packed.from(0)];
  }

  #packIfLarge(): void {
    if (this.#unpacked.length <= UNPACKED_MAX) return;
    const unpacked = this.#unpacked;
    this.#packed = new PackedElements();
    this.#unpacked = ElementList.of([]);
    for (const element of unpacked) this.insert(this.size, element);
  }
}

function* walk(elements: ElementList, rank: number, isReverse: boolean): Generator<Element, void> {
  for (let at = rank; at >= 0 && at < elements.length; at += isReverse ? -1 : 1) yield elements.at(at);
}

/** Leaves the cursor at the element. */
function seekElement({ order, records }: PackedElements, rank: number): Element {
  order.seekRank(rank);
  return records.element(order.pointer);
}
