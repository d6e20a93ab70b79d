import type { Gap } from '../../../cluster/collections/data-type.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import type { ElementChanges, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { Elements } from '../../../cluster/versioning/element-list.js';
import { collectionType, type LoadedCollection } from '../../datatypes/key-type.js';
import {
  firstPosition,
  isPosition,
  outerPosition,
  positionAt,
  positionBytes,
  positionWithin,
  writerOf,
} from '../../datatypes/list-positions.js';
import { PartialElements } from '../../datatypes/partial-elements.js';
import { ITEMS_PER_STEP } from '../../datatypes/work.js';

/** An insert that needs a name of more levels renames its neighbours. */
const NESTED_LEVELS_MAX = 24;

export class List implements LoadedCollection {
  readonly #elements: PartialElements;
  readonly #log: RollbackLog;

  constructor(elements: Elements, log: RollbackLog) {
    this.#elements = new PartialElements(elements);
    this.#log = log;
  }

  get bytes(): number {
    return this.#elements.bytes;
  }

  get size(): number {
    return this.#elements.size;
  }

  at(index: number): Buffer | undefined {
    return this.#elements.at(index)?.value;
  }

  /** Iterates forwards or backwards from `index`. The list must not be modified during iteration. */
  from(index: number, isReverse = false): Iterable<Element> {
    return this.#elements.from(index, isReverse);
  }

  /** Returns `count` values starting at `index`. The range must exist. */
  range(index: number, count: number): readonly Buffer[] {
    return this.#elements.values(index, count);
  }

  /** Pushes the values in order onto the left or right end. */
  push(values: readonly Buffer[], isLeft: boolean): void {
    const end = this.#elements.at(isLeft ? 0 : this.size - 1)?.name;
    const writer = writerOf(this.#log.dot);
    const position = end === undefined ? firstPosition(writer) : outerPosition(end, isLeft, writer);
    const { length } = values;
    for (let index = 0; index < length; index++) {
      const name = length === 1 ? position : positionWithin(position, isLeft ? length - 1 - index : index, writer);
      this.#elements.insert(isLeft ? 0 : this.size, this.#log.element(name, values[index]));
    }
  }

  pop(isLeft: boolean): Buffer | undefined {
    return this.remove(isLeft ? 0 : this.size - 1);
  }

  /** Pops `count` values and passes each to `use`. */
  *popMany(isLeft: boolean, count: number, use?: (value: Buffer) => void): Work<void> {
    for (let popped = 1; popped <= count; popped++) {
      const value = this.pop(isLeft);
      if (value !== undefined) use?.(value);
      if (popped % ITEMS_PER_STEP === 0) yield;
    }
  }

  /** Replaces the value at an existing index. */
  set(index: number, value: Buffer): void {
    const existing = this.#elements.at(index);
    if (existing !== undefined) this.#elements.put(this.#log.element(existing.name, value, existing));
  }

  /** Inserts a value before the one at `index`. */
  insert(index: number, value: Buffer): void {
    const name = this.#nameBetween(index, index);
    this.#elements.insert(index, this.#log.element(name, value));
    // Renaming an element would defeat its concurrent removal.
    if (name.length > positionBytes(NESTED_LEVELS_MAX) && this.#log.source.isSoleWriter === true)
      this.#shortenNames(index);
  }

  /** A name for elements that replace those from index `from` up to `to`. */
  #nameBetween(from: number, to: number): string {
    return positionAt(this.#elements.at(from - 1)?.name, this.#elements.at(to)?.name, writerOf(this.#log.dot));
  }

  /**
   * Renames the fewest elements around `index` that give short enough names. Twice as many must save a further level,
   * so large ranges are renamed rarely.
   */
  #shortenNames(index: number): void {
    for (let [reach, levels] = [1, NESTED_LEVELS_MAX - 2]; ; reach *= 2, levels--) {
      const [from, to] = [Math.max(0, index - reach), Math.min(this.size, index + reach + 1)];
      const name = this.#nameBetween(from, to);
      if (name.length > positionBytes(Math.max(0, levels))) continue;
      const values = [...this.range(from, to - from)];
      for (let at = to - 1; at >= from; at--) this.remove(at);
      for (const [at, value] of values.entries())
        this.#elements.insert(from + at, this.#log.element(positionWithin(name, at, writerOf(this.#log.dot)), value));
      return;
    }
  }

  remove(index: number): Buffer | undefined {
    const removed = this.#elements.remove(index);
    if (removed !== undefined) this.#log.deleted(removed);
    return removed?.value;
  }

  elements(): Elements {
    return this.#elements.all();
  }

  each(): Iterable<Element> {
    return this.#elements.from(0);
  }

  /** Appends the values at new positions, so that concurrent copies into the same list do not collide. */
  copy(elements: readonly Element[]): void {
    this.push(
      elements.map(({ value }) => value),
      false,
    );
  }

  /**
   * Returns the elements with the names they would get if appended, without modifying the list. The list must not be
   * empty.
   */
  namedForAppend(elements: Iterable<Element>): Iterable<Element> {
    const writer = writerOf(this.#log.dot);
    const position = outerPosition(this.#elements.at(this.size - 1)?.name ?? firstPosition(writer), false, writer);
    return (function* () {
      let index = 0;
      for (const { value, dot } of elements)
        yield { name: positionWithin(position, index++, writer), value, dot, expiryMs: 0 };
    })();
  }

  applyChanges(changes: ElementChanges): void {
    this.#elements.applyChanges(changes);
  }

  setGap(gap: Gap | undefined): void {
    this.#elements.setGap(gap);
  }
}

export const LIST = collectionType(
  'list',
  (elements, log) => new List(elements, log),
  ({ name }) => isPosition(name),
);
