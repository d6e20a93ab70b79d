/** HOT PATH. The elements of a large collection, in an off-heap sorted map with lookup by rank. */

import { FieldReader, FieldWriter, MalformedFields } from '../../bytes/byte-fields.js';
import type { Element } from '../../versioning/collection.js';
import type { ElementList } from '../../versioning/element-list.js';
import { LOADED_ELEMENT_BYTES } from '../limits.js';
import { Records } from './records.js';
import { SortedIndex } from './sorted-index.js';

/**
 * Collections of up to this many elements use plain objects, which take several times the memory but are faster to
 * create and read.
 */
export const UNPACKED_MAX = 1024;

/** The approximate memory of the elements as plain objects. */
export function unpackedBytes({ length, contentBytes }: ElementList): number {
  return length * LOADED_ELEMENT_BYTES + contentBytes;
}

/**
 * Format version of `pieces`. Increment it whenever records, indexes or their keys change, so that older snapshots are
 * ignored.
 */
export const PIECES_FORMAT = 1;

export class PackedElements {
  readonly records = new Records();
  /** Sorted by `keyOfName`, then by name. */
  readonly order = new SortedIndex(this.records);
  /** Sorted by `keyOfValue`, then by name. Empty if there is no `keyOfValue`. */
  readonly byValue = new SortedIndex(this.records);

  constructor(
    private readonly keyOfName: (name: string) => number = () => 0,
    private readonly keyOfValue?: (value: Buffer) => number,
  ) {}

  get size(): number {
    return this.order.size;
  }

  /** Memory used, in bytes. */
  get bytes(): number {
    return this.records.bytes + this.order.bytes + this.byValue.bytes;
  }

  /** Also moves the cursor of `order` to the name, or to its insertion point. */
  has(name: string): boolean {
    return this.order.seek(this.keyOfName(name), name);
  }

  get(name: string): Element | undefined {
    return this.has(name) ? this.records.element(this.order.pointer, name) : undefined;
  }

  /** Inserts an element, replacing any element of the same name. */
  put(element: Element): void {
    const { name, value } = element;
    const { order, byValue, records, keyOfValue } = this;
    const key = this.keyOfName(name);
    const old = order.seek(key, name) ? order.pointer : undefined;
    const pointer = records.add(element);
    if (old === undefined) order.insert(key, pointer);
    else order.pointer = pointer;
    if (keyOfValue !== undefined) {
      if (old !== undefined) this.#unindexValue(old, name);
      byValue.seek(keyOfValue(value), name);
      byValue.insert(keyOfValue(value), pointer);
    }
    if (old !== undefined) records.drop(old, this.#moved);
  }

  delete(name: string): void {
    if (this.has(name)) this.deleteAtCursor(name);
  }

  /** Deletes the element at the cursor of `order`. `name` must be that element's name. */
  deleteAtCursor(name: string): void {
    const { pointer } = this.order;
    this.order.remove();
    this.#unindexValue(pointer, name);
    this.records.drop(pointer, this.#moved);
  }

  /** Iterates forwards or in reverse from this rank in `order`. No element may be written during the iteration. */
  from(rank: number, isReverse = false): Generator<Element, void> {
    return this.order.from(rank, isReverse, (pointer) => this.records.element(pointer));
  }

  /**
   * Serializes all elements in pieces of about `bytes` bytes. They must not change during the iteration.
   *
   * ```
   *   piece:  parts        part:  section u8 (0 records, 1 order, 2 byValue) | length u32 | bytes
   * ```
   */
  *pieces(bytes: number): Generator<Buffer, void> {
    let piece = new FieldWriter(2 * bytes);
    for (const [section, owner] of [this.records, this.order, this.byValue].entries()) {
      for (const part of owner.parts()) {
        if (piece.u8(section).bytes(part).length < bytes) continue;
        yield piece.finish();
        piece = new FieldWriter(2 * bytes);
      }
    }
    if (piece.length > 0) yield piece.finish();
  }

  /**
   * Appends the next piece produced by `pieces`. Restoring must start with an empty instance that has the same key
   * functions. Throws `MalformedFields`.
   */
  restore(piece: Buffer): void {
    for (const reader = new FieldReader(piece); !reader.isAtEnd();) {
      const section = reader.u8();
      if (section > 2) throw new MalformedFields('unknown snapshot section');
      if (section === 0) this.records.restore(reader.part());
      else (section === 1 ? this.order : this.byValue).restore(reader.bytes());
    }
  }

  #unindexValue(pointer: number, name: string): void {
    if (this.#seekValue(pointer, name)) this.byValue.remove();
  }

  #seekValue(pointer: number, name: string): boolean {
    return this.keyOfValue !== undefined && this.byValue.seek(this.keyOfValue(this.records.value(pointer)), name);
  }

  readonly #moved = (to: number): void => {
    const name = this.records.name(to);
    if (this.has(name)) this.order.pointer = to;
    if (this.#seekValue(to, name)) this.byValue.pointer = to;
  };
}
