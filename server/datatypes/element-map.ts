/**
 * The elements of a hash, set or sorted set, indexed by name. Small collections are in insertion order or in score
 * order. Large ones are packed into buffers and ordered by the hash of each name.
 *
 * Hash order is the same on all nodes and is stable under inserts and deletes, so a hash value is enough as a scan
 * cursor.
 */

import { binarySearch } from '../../cluster/bytes/binary-search.js';
import { sipHash39 } from '../../cluster/bytes/sip-hash.js';
import { PackedElements, UNPACKED_MAX, unpackedBytes } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { ElementList, type Elements } from '../../cluster/versioning/element-list.js';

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
  /** Empty once the collection is packed. */
  unpacked: ElementList;
  /** Undefined until the collection is first packed. */
  packed: PackedElements | undefined;

  /** `scoreOf` is given for a sorted set. */
  constructor(
    elements: Elements,
    private readonly scoreOf?: (value: Buffer) => number,
  ) {
    this.unpacked = ElementList.of(elements);
    if (this.unpacked.length > UNPACKED_MAX) this.pack();
    else if (scoreOf !== undefined) this.unpacked.sortByScore();
  }

  get size(): number {
    return this.packed === undefined ? this.unpacked.length : this.packed.size;
  }

  get bytes(): number {
    return this.packed?.bytes ?? unpackedBytes(this.unpacked);
  }

  has(name: string): boolean {
    return (this.packed ?? this.unpacked).has(name);
  }

  get(name: string): Element | undefined {
    return this.packed === undefined ? this.unpacked.get(name) : this.packed.get(name);
  }

  value(name: string): Buffer | undefined {
    const { packed } = this;
    if (packed === undefined) return this.unpacked.value(name);
    return packed.has(name) ? packed.records.value(packed.order.pointer) : undefined;
  }

  put(element: Element): void {
    if (this.packed !== undefined) {
      this.packed.put(element);
      return;
    }
    const { unpacked } = this;
    const { name, value } = element;
    const index = unpacked.indexOf(name);
    const score = this.scoreOf?.(value);
    if (index >= 0 && (score === undefined || score === unpacked.scoreAt(index))) {
      unpacked.replace(index, element);
      return;
    }
    if (index >= 0) unpacked.remove(index);
    unpacked.insert(score === undefined ? unpacked.length : rankFor(unpacked, score, name), element);
    if (unpacked.length > UNPACKED_MAX) this.pack();
  }

  delete(name: string): void {
    if (this.packed !== undefined) this.packed.delete(name);
    else if (this.unpacked.has(name)) this.unpacked.remove(this.unpacked.indexOf(name));
  }

  /** The collection must not be modified during iteration. */
  each(): IterableIterator<Element> {
    return this.packed?.from(0) ?? this.unpacked[Symbol.iterator]();
  }

  names(): IterableIterator<string> {
    const { packed } = this;
    return packed?.order.from(0, false, (offset) => packed.records.name(offset)) ?? this.unpacked.names().values();
  }

  /** Returns a lookup from rank to name, in the order of `names`. Valid until the next write. */
  nameByRank(): (rank: number) => string {
    const { packed, unpacked } = this;
    return (rank) => {
      packed?.order.seekRank(rank);
      return packed?.records.name(packed.order.pointer) ?? unpacked.nameAt(rank);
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
    this.packed ??= new PackedElements(hashOf, this.scoreOf);
    for (const element of this.unpacked) this.packed.put(element);
    this.unpacked = ElementList.of([]);
    return this.packed;
  }

  #namesAfter(cursor: number): Iterable<HashedName> {
    if (this.packed === undefined) {
      const placed = this.unpacked.names().map((name) => ({ hash: hashOf(name), name }));
      return placed.filter(({ hash }) => hash > cursor).sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
    }
    const { order, records } = this.packed;
    order.seekBy((hash) => hash <= cursor);
    return order.from(order.rank, false, (offset, hash) => ({ hash, name: records.name(offset) }));
  }
}

function rankFor(members: ElementList, score: number, name: string): number {
  return binarySearch(members.length, (at) => {
    const other = members.scoreAt(at);
    return other < score || (other === score && members.nameAt(at) < name);
  });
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
