/**
 * The elements of a hash, a set or a sorted set, found by their names. Few are objects, in the order in which they came. Many are packed, in the
 * order of a hash that follows from each name alone.
 *
 * That order is the same on all nodes, whatever comes and goes beside a name. So a place in it is all that a scan has to remember.
 */

import { sipHash39 } from '../../cluster/bytes/sip-hash.js';
import { PackedElements, UNPACKED_MAX } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';

/** Part of the order. Another key would make running scans miss elements, and needs another `PIECES_FORMAT`. */
const KEY = Buffer.from('cartwheel fields', 'latin1');

interface Placed {
  readonly hash: number;
  readonly name: string;
}

/** Some names, and the cursor for those behind them; 0: there are none. */
export interface ScanPage {
  readonly names: readonly string[];
  readonly next: number;
}

export class ByName {
  readonly #few = new Map<string, Element>();
  /** Undefined as long as there were never more than few. */
  packed: PackedElements | undefined;

  /** `keyOfValue`: as for `PackedElements`. */
  constructor(
    elements: readonly Element[],
    private readonly keyOfValue?: (value: Buffer) => number,
  ) {
    for (const element of elements) this.put(element);
  }

  get size(): number {
    return this.packed === undefined ? this.#few.size : this.packed.size;
  }

  has(name: string): boolean {
    return (this.packed ?? this.#few).has(name);
  }

  get(name: string): Element | undefined {
    return this.packed === undefined ? this.#few.get(name) : this.packed.get(name);
  }

  value(name: string): Buffer | undefined {
    const { packed } = this;
    if (packed === undefined) return this.#few.get(name)?.value;
    return packed.has(name) ? packed.records.value(packed.order.place) : undefined;
  }

  put(element: Element): void {
    if (this.packed !== undefined) this.packed.put(element);
    else if (this.#few.set(element.name, element).size > UNPACKED_MAX) this.pack();
  }

  delete(name: string): void {
    (this.packed ?? this.#few).delete(name);
  }

  /** None may be written meanwhile. */
  each(): IterableIterator<Element> {
    return this.packed?.from(0) ?? this.#few.values();
  }

  names(): IterableIterator<string> {
    const { packed } = this;
    return packed?.order.from(0, false, (place) => packed.records.name(place)) ?? this.#few.keys();
  }

  /** Gives the name with a rank in `names`, as long as none is written. */
  nameByRank(): (rank: number) => string {
    const { packed } = this;
    const few = [...this.#few.keys()];
    return (rank) => {
      packed?.order.seekRank(rank);
      return packed?.records.name(packed.order.place) ?? few[rank];
    };
  }

  /** What follows a cursor, which may be any whole number from 0 on: `count` names, and those that share the hash of the last one. */
  behind(cursor: number, count: number): ScanPage {
    const names: string[] = [];
    let last = cursor;
    for (const { hash, name } of this.#placedBehind(cursor)) {
      if (names.length >= count && hash !== last) return { names, next: last };
      names.push(name);
      last = hash;
    }
    return { names, next: 0 };
  }

  /** The elements are packed from now on, however few they are. */
  pack(): PackedElements {
    this.packed ??= new PackedElements(hashOf, this.keyOfValue);
    for (const element of this.#few.values()) this.packed.put(element);
    this.#few.clear();
    return this.packed;
  }

  #placedBehind(cursor: number): Iterable<Placed> {
    if (this.packed === undefined) {
      const placed = Array.from(this.#few.keys(), (name) => ({ hash: hashOf(name), name }));
      return placed.filter(({ hash }) => hash > cursor).sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
    }
    const { order, records } = this.packed;
    order.seekBy((hash) => hash <= cursor);
    return order.from(order.rank, false, (place, hash) => ({ hash, name: records.name(place) }));
  }
}

/** A command looks for a name several times, one after the other. */
const hashed = { name: '', hash: sipHash39(KEY, '') || 1 };

/** From 1 on, because a scan begins at 0. */
function hashOf(name: string): number {
  if (name !== hashed.name) {
    hashed.name = name;
    hashed.hash = sipHash39(KEY, name) || 1;
  }
  return hashed.hash;
}
