/**
 * The elements of a hash, set or sorted set, indexed by name. Small collections hold objects in insertion order. Large
 * ones are packed into buffers and ordered by the hash of each name.
 *
 * Hash order is the same on all nodes and is stable under inserts and deletes, so a hash value is enough as a scan
 * cursor.
 */

import { sipHash39 } from '../../cluster/bytes/sip-hash.js';
import { PackedElements, UNPACKED_MAX, unpackedBytes } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';

/**
 * The SipHash key, which determines the order. Changing it would make running scans miss elements, and requires a new
 * `PIECES_FORMAT`.
 */
const KEY = Buffer.from('cartwheel fields', 'latin1');

interface HashedName {
  readonly hash: number;
  readonly name: string;
}

/** One page of a scan. `next` is the next cursor, or 0 at the end. */
export interface ScanPage {
  readonly names: readonly string[];
  readonly next: number;
}

export class ElementMap {
  readonly #unpacked = new Map<string, Element>();
  #unpackedBytes = 0;
  /** Undefined until the collection is first packed. */
  packed: PackedElements | undefined;

  /** `keyOfValue` is passed to `PackedElements`. */
  constructor(
    elements: readonly Element[],
    private readonly keyOfValue?: (value: Buffer) => number,
  ) {
    for (const element of elements) this.put(element);
  }

  get size(): number {
    return this.packed === undefined ? this.#unpacked.size : this.packed.size;
  }

  get bytes(): number {
    return this.packed?.bytes ?? this.#unpackedBytes;
  }

  has(name: string): boolean {
    return (this.packed ?? this.#unpacked).has(name);
  }

  get(name: string): Element | undefined {
    return this.packed === undefined ? this.#unpacked.get(name) : this.packed.get(name);
  }

  value(name: string): Buffer | undefined {
    const { packed } = this;
    if (packed === undefined) return this.#unpacked.get(name)?.value;
    return packed.has(name) ? packed.records.value(packed.order.pointer) : undefined;
  }

  put(element: Element): void {
    if (this.packed !== undefined) {
      this.packed.put(element);
      return;
    }
    this.#unpackedBytes += unpackedBytes(element) - unpackedBytes(this.#unpacked.get(element.name));
    if (this.#unpacked.set(element.name, element).size > UNPACKED_MAX) this.pack();
  }

  delete(name: string): void {
    this.#unpackedBytes -= unpackedBytes(this.#unpacked.get(name));
    (this.packed ?? this.#unpacked).delete(name);
  }

  /** The collection must not be modified during iteration. */
  each(): IterableIterator<Element> {
    return this.packed?.from(0) ?? this.#unpacked.values();
  }

  names(): IterableIterator<string> {
    const { packed } = this;
    return packed?.order.from(0, false, (offset) => packed.records.name(offset)) ?? this.#unpacked.keys();
  }

  /** Returns a lookup from rank to name, in the order of `names`. Valid until the next write. */
  nameByRank(): (rank: number) => string {
    const { packed } = this;
    const unpacked = [...this.#unpacked.keys()];
    return (rank) => {
      packed?.order.seekRank(rank);
      return packed?.records.name(packed.order.pointer) ?? unpacked[rank];
    };
  }

  /**
   * Returns `count` names after `cursor`, plus any that share the last name's hash. Any non-negative integer is a valid
   * cursor.
   */
  scanAfter(cursor: number, count: number): ScanPage {
    const names: string[] = [];
    let last = cursor;
    for (const { hash, name } of this.#namesAfter(cursor)) {
      if (names.length >= count && hash !== last) return { names, next: last };
      names.push(name);
      last = hash;
    }
    return { names, next: 0 };
  }

  /** Switches permanently to the packed representation, regardless of size. */
  pack(): PackedElements {
    this.packed ??= new PackedElements(hashOf, this.keyOfValue);
    for (const element of this.#unpacked.values()) this.packed.put(element);
    this.#unpacked.clear();
    return this.packed;
  }

  #namesAfter(cursor: number): Iterable<HashedName> {
    if (this.packed === undefined) {
      const placed = Array.from(this.#unpacked.keys(), (name) => ({ hash: hashOf(name), name }));
      return placed.filter(({ hash }) => hash > cursor).sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
    }
    const { order, records } = this.packed;
    order.seekBy((hash) => hash <= cursor);
    return order.from(order.rank, false, (offset, hash) => ({ hash, name: records.name(offset) }));
  }
}

/** Caches the last hash, because commands often look up the same name several times in a row. */
const hashed = { name: '', hash: sipHash39(KEY, '') || 1 };

/** Never returns 0, which is the initial scan cursor. */
function hashOf(name: string): number {
  if (name !== hashed.name) {
    hashed.name = name;
    hashed.hash = sipHash39(KEY, name) || 1;
  }
  return hashed.hash;
}
