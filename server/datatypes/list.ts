import type { Gap } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { collectionType, type Open } from './key-type.js';
import { firstPlace, outerPlace, placeBetween, placeWithin } from './places.js';
import { WithGap } from './with-gap.js';
import { ITEMS_A_STEP } from './work.js';

/** Parsing an actor costs as much as the rest of a push. */
let lastWriter = { actor: '', offset: 0 };

export class List implements Open {
  readonly #elements: WithGap;
  readonly #writing: ElementLog;

  constructor(elements: readonly Element[], writing: ElementLog) {
    this.#elements = new WithGap(elements);
    this.#writing = writing;
  }

  get size(): number {
    return this.#elements.size;
  }

  at(index: number): Buffer | undefined {
    return this.#elements.at(index)?.value;
  }

  /** The elements from this index on, or back from it. None may be written meanwhile. */
  from(index: number, isBack = false): Iterable<Element> {
    return this.#elements.from(index, isBack);
  }

  /** So many values from this index on, which must exist. */
  some(index: number, count: number): readonly Buffer[] {
    return this.#elements.values(index, count);
  }

  /** Pushes one value after the other to the left end or the right one. */
  push(values: readonly Buffer[], isLeft: boolean): void {
    const end = this.#elements.at(isLeft ? 0 : this.size - 1)?.name;
    const writer = this.#writer();
    const place = end === undefined ? firstPlace(writer) : outerPlace(end, isLeft, writer);
    const { length } = values;
    for (let index = 0; index < length; index++) {
      const name = length === 1 ? place : placeWithin(place, isLeft ? length - 1 - index : index, writer);
      this.#elements.insert(isLeft ? 0 : this.size, this.#writing.element(name, values[index]));
    }
  }

  pop(isLeft: boolean): Buffer | undefined {
    return this.remove(isLeft ? 0 : this.size - 1);
  }

  /** Pops so many values, one after the other, for `use`. */
  *popSome(isLeft: boolean, count: number, use?: (value: Buffer) => void): Work<void> {
    for (let popped = 1; popped <= count; popped++) {
      const value = this.pop(isLeft);
      if (value !== undefined) use?.(value);
      if (popped % ITEMS_A_STEP === 0) yield;
    }
  }

  /** Replaces the value at an index that exists. */
  set(index: number, value: Buffer): void {
    const held = this.#elements.at(index);
    if (held !== undefined) this.#elements.put(this.#writing.element(held.name, value, 0, undefined, held));
  }

  /** Inserts a value before the one at `index`. */
  insert(index: number, value: Buffer): void {
    const [before, behind] = [this.#elements.at(index - 1)?.name, this.#elements.at(index)?.name];
    if (before === undefined || behind === undefined) {
      this.push([value], index === 0);
      return;
    }
    this.#elements.insert(index, this.#writing.element(placeBetween(before, behind, this.#writer()), value));
  }

  remove(index: number): Buffer | undefined {
    const removed = this.#elements.remove(index);
    if (removed !== undefined) this.#writing.deleted(removed);
    return removed?.value;
  }

  elements(): readonly Element[] {
    return this.#elements.all();
  }

  each(): Iterable<Element> {
    return this.#elements.from(0);
  }

  /** What two nodes write at once to one list stays apart, because the places are new. */
  copy(elements: readonly Element[]): void {
    this.push(
      elements.map(({ value }) => value),
      false,
    );
  }

  /** These elements with the names that they would get if they were pushed. It is not changed. It must have an element. */
  placedBehind(elements: Iterable<Element>): Iterable<Element> {
    const writer = this.#writer();
    const place = outerPlace(this.#elements.at(this.size - 1)?.name ?? firstPlace(writer), false, writer);
    return (function* () {
      let index = 0;
      for (const { value, dot } of elements)
        yield { name: placeWithin(place, index++, writer), value, dot, expiryMs: 0 };
    })();
  }

  take(changes: ElementChanges): void {
    this.#elements.take(changes);
  }

  lacks(gap: Gap | undefined): void {
    this.#elements.gap = gap;
  }

  #writer(): number {
    const { actor, counter } = this.#writing.dot;
    if (actor !== lastWriter.actor) lastWriter = { actor, offset: Number.parseInt(actor.slice(0, 6), 16) };
    return counter + lastWriter.offset;
  }
}

export const LIST = collectionType('list', (elements, writing) => new List(elements, writing));
