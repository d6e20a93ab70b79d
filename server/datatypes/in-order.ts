/** The elements of a list, a stream or an array: in the order of their names, found by these or by their rank. Few are objects, many are packed. */
import { countFirst } from '../../cluster/bytes/count-first.js';
import { PackedElements, UNPACKED_MAX } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';

export class InOrder {
  #few: Element[];
  #packed: PackedElements | undefined;

  /** The elements are in order already. */
  constructor(elements: readonly Element[]) {
    this.#few = [...elements];
    this.#packIfMany();
  }

  get size(): number {
    return this.#packed?.size ?? this.#few.length;
  }

  /** The element with this rank, from 0 on. */
  at(rank: number): Element | undefined {
    const packed = this.#packed;
    if (rank < 0 || rank >= this.size) return undefined;
    if (packed === undefined) return this.#few[rank];
    packed.order.seekRank(rank);
    return packed.records.element(packed.order.place);
  }

  get(name: string): Element | undefined {
    if (this.#packed !== undefined) return this.#packed.get(name);
    const element = this.#few[this.countBefore(name)];
    return element?.name === name ? element : undefined;
  }

  countBefore(name: string): number {
    const few = this.#few;
    if (this.#packed === undefined) return countFirst(few.length, (rank) => few[rank].name < name);
    this.#packed.has(name);
    return this.#packed.order.rank;
  }

  /** Puts an element with a new name before the one with this rank, where it belongs. */
  insert(rank: number, element: Element): void {
    const packed = this.#packed;
    if (packed !== undefined) {
      packed.order.seekRank(rank);
      packed.order.insert(0, packed.records.add(element));
      return;
    }
    if (rank === this.#few.length) this.#few.push(element);
    else this.#few.splice(rank, 0, element);
    this.#packIfMany();
  }

  /** In place of one with its name. */
  put(element: Element): void {
    if (this.#packed !== undefined) {
      this.#packed.put(element);
      return;
    }
    const rank = this.countBefore(element.name);
    if (this.#few[rank]?.name === element.name) this.#few[rank] = element;
    else this.insert(rank, element);
  }

  remove(rank: number): Element | undefined {
    const element = this.at(rank);
    if (element === undefined) return undefined;
    if (this.#packed !== undefined) this.#packed.deleteAtCursor(element.name);
    else if (rank === 0) this.#few.shift();
    else this.#few.splice(rank, 1);
    return element;
  }

  /** Undefined ones are removed. */
  take(changes: Iterable<readonly [string, Element | undefined]>): void {
    for (const [name, element] of changes) {
      if (element !== undefined) this.put(element);
      else if (this.#packed !== undefined) this.#packed.delete(name);
      else if (this.get(name) !== undefined) this.remove(this.countBefore(name));
    }
  }

  /** The elements from this rank on, or back from it. None may be written meanwhile. */
  from(rank: number, isBack = false): Iterable<Element> {
    return this.#packed?.from(rank, isBack) ?? walk(this.#few, rank, isBack);
  }

  /** The values of so many elements from this rank on, which must exist. */
  values(rank: number, count: number): readonly Buffer[] {
    const packed = this.#packed;
    if (packed === undefined) return this.#few.slice(rank, rank + count).map(({ value }) => value);
    packed.order.seekRank(rank);
    return packed.order.values(count);
  }

  all(): readonly Element[] {
    return [...(this.#packed?.from(0) ?? this.#few)];
  }

  #packIfMany(): void {
    if (this.#few.length <= UNPACKED_MAX) return;
    const few = this.#few;
    this.#packed = new PackedElements();
    this.#few = [];
    for (const element of few) this.insert(this.size, element);
  }
}

function* walk(elements: readonly Element[], rank: number, isBack: boolean): Generator<Element, void> {
  for (let at = rank; at >= 0 && at < elements.length; at += isBack ? -1 : 1) yield elements[at];
}
