/** The shared implementation of hashes and sets. */

import type { Gap } from '../../cluster/collections/data-type.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { ElementChanges, RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Elements } from '../../cluster/versioning/element-list.js';
import type { Intent } from '../../cluster/versioning/merging/element-entries.js';
import { ElementMap } from './element-map.js';
import { collectionType, type LoadedCollection } from './key-type.js';

const EMPTY = Buffer.alloc(0);
const EXPIRES: Intent = { kind: 'expire' };
const KEEPS_TTL: Intent = { kind: 'assign' };

/**
 * A collection of elements keyed by name, used for hashes and sets. Names are binary strings. Set members have an empty
 * value.
 */
export class Keyed implements LoadedCollection {
  /** Callers must not modify this map. */
  readonly byName: ElementMap;
  readonly #log: RollbackLog;
  #unloadedCount = 0;

  constructor(elements: Elements, log: RollbackLog) {
    this.byName = new ElementMap(elements);
    this.#log = log;
  }

  get bytes(): number {
    return this.byName.bytes;
  }

  get size(): number {
    return this.byName.size + this.#unloadedCount;
  }

  has(name: string): boolean {
    return this.byName.has(name);
  }

  get(name: string): Buffer | undefined {
    return this.byName.value(name);
  }

  /** Returns the field's expiry as Unix time in ms, or 0 if it has none. */
  expiryMs(name: string): number {
    return this.byName.get(name)?.expiryMs ?? 0;
  }

  /** Returns whether the name is new. With `keepsTtl`, an existing field keeps its expiry. */
  set(name: string, value: Buffer = EMPTY, keepsTtl = false): boolean {
    const existing = this.byName.get(name);
    const expiryMs = keepsTtl ? (existing?.expiryMs ?? 0) : 0;
    this.byName.put(this.#log.element(name, value, existing, expiryMs, expiryMs === 0 ? undefined : KEEPS_TTL));
    return existing === undefined;
  }

  /** Call when a command adds a member that exists. */
  protected reassign(name: string): void {
    const existing = this.#log.source.rewritesUnchanged === true ? this.byName.get(name) : undefined;
    if (existing !== undefined) this.byName.put(this.#log.reassigned(existing));
  }

  /** Stores `value`, the result of incrementing the field by `by`. Keeps the field's expiry. */
  increase(name: string, value: Buffer, by: string): void {
    this.byName.put(this.#log.incremented(name, value, this.byName.get(name), by));
  }

  /** Sets an existing field's expiry; 0 removes it. */
  expire(name: string, expiryMs: number): void {
    const existing = this.byName.get(name);
    if (existing === undefined) return;
    this.byName.put(this.#log.element(name, existing.value, existing, expiryMs, EXPIRES));
  }

  /** Returns whether the element existed. */
  delete(name: string): boolean {
    const existing = this.byName.get(name);
    if (existing === undefined) return false;
    this.#log.deleted(existing);
    this.byName.delete(name);
    return true;
  }

  setGap(gap: Gap | undefined): void {
    this.#unloadedCount = gap?.count ?? 0;
  }

  packed(): PackedElements {
    return this.byName.pack();
  }

  applyChanges(changes: ElementChanges): void {
    for (const [name, element] of changes) {
      if (element === undefined) this.byName.delete(name);
      else this.byName.put(element);
    }
  }

  names(): IterableIterator<string> {
    return this.byName.names();
  }

  elements(): Elements {
    return this.byName.packed === undefined ? this.byName.unpacked : [...this.each()];
  }

  each(): Iterable<Element> {
    return this.byName.each();
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value, expiryMs } of elements) {
      this.byName.put(this.#log.element(name, value, this.byName.get(name), expiryMs));
    }
  }
}

export const HASH = collectionType('hash', (elements, log) => new Keyed(elements, log));
