/** Hashes and sets: elements with names. */

import type { Gap } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { added } from '../../cluster/versioning/sums.js';
import { ByName } from './by-name.js';
import { collectionType, type Open } from './key-type.js';

const NOTHING = Buffer.alloc(0);

/** Names are binary strings. Members of a set have an empty value. */
export class Keyed implements Open {
  /** Only for reading. */
  readonly byName: ByName;
  readonly #writing: ElementLog;
  /** How many elements are not loaded. */
  #others = 0;

  constructor(elements: readonly Element[], writing: ElementLog) {
    this.byName = new ByName(elements);
    this.#writing = writing;
  }

  get size(): number {
    return this.byName.size + this.#others;
  }

  has(name: string): boolean {
    return this.byName.has(name);
  }

  get(name: string): Buffer | undefined {
    return this.byName.value(name);
  }

  /** When the field itself expires, ms since 1970; 0: never. */
  expiryMs(name: string): number {
    return this.byName.get(name)?.expiryMs ?? 0;
  }

  /** Returns whether the name is new. */
  set(name: string, value: Buffer = NOTHING): boolean {
    const held = this.byName.get(name);
    this.byName.put(this.#writing.element(name, value, 0, undefined, held));
    return held === undefined;
  }

  /** Writes the number that a field has once `by` was added. It keeps its expiry. */
  increase(name: string, value: Buffer, by: string): void {
    const held = this.byName.get(name);
    const sums = added('hash', held, by, this.#writing.dot);
    this.byName.put(this.#writing.element(name, value, held?.expiryMs, sums, held));
  }

  /** Says when a field that exists expires; 0: never. What others add to its number at the same time still adds up. */
  expire(name: string, expiryMs: number): void {
    const held = this.byName.get(name);
    if (held !== undefined) this.byName.put(this.#writing.element(name, held.value, expiryMs, held.sums, held));
  }

  /** Returns whether it was there. */
  delete(name: string): boolean {
    const held = this.byName.get(name);
    if (held === undefined) return false;
    this.#writing.deleted(held);
    this.byName.delete(name);
    return true;
  }

  lacks(gap: Gap | undefined): void {
    this.#others = gap?.count ?? 0;
  }

  packed(): PackedElements {
    return this.byName.pack();
  }

  take(changes: ElementChanges): void {
    for (const [name, element] of changes) {
      if (element === undefined) this.byName.delete(name);
      else this.byName.put(element);
    }
  }

  names(): IterableIterator<string> {
    return this.byName.names();
  }

  elements(): readonly Element[] {
    return [...this.byName.each()];
  }

  each(): Iterable<Element> {
    return this.byName.each();
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value, expiryMs } of elements) {
      this.byName.put(this.#writing.element(name, value, expiryMs, undefined, this.byName.get(name)));
    }
  }
}

export const HASH = collectionType('hash', (elements, log) => new Keyed(elements, log));
