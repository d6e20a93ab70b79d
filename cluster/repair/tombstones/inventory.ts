import { type Address, isElement } from '../../ring/address.js';
import { TOMBSTONE_BYTES } from '../../storage/cache/limits.js';
import { siblingsIn } from '../../versioning/codec.js';
import { decodeCollection } from '../../versioning/collection.js';
import { hasKind } from '../../versioning/encoded.js';
import { COLLECTION } from '../../versioning/kinds.js';

/**
 * The rows that a partition had at one time, as sorted 32-bit hashes. A Bloom filter would be smaller, but each false
 * positive keeps a tombstone until the outage ends.
 */
export class Inventory {
  /** The approximate size of the rows once all are tombstones. */
  bytes = 0;
  #added: number[] = [];
  #hashes = new Uint32Array(0);
  #lastOwner = '';

  /** Also adds the rows whose tombstones can hide this one's data: its header, or the rows of its elements. */
  add(address: Address, record: Buffer): void {
    this.#added.push(hashOf(address));
    this.bytes += TOMBSTONE_BYTES + address.key.length;
    if (isElement(address)) {
      const { owner } = address;
      if (owner.name !== this.#lastOwner) this.#added.push(hashOf(owner));
      this.#lastOwner = owner.name;
    } else if (hasKind(record, COLLECTION)) {
      for (const { kind, tombstone, value } of siblingsIn(record)) {
        if (kind !== COLLECTION || tombstone) continue;
        for (const { name } of decodeCollection(value).elements) this.#added.push(hashOf(address.element(name)));
      }
    }
  }

  /** Call after the last `add`. */
  seal(): void {
    this.#hashes = Uint32Array.from(this.#added).sort();
    this.#added = [];
  }

  mayHave(address: Address): boolean {
    const hashes = this.#hashes;
    const hash = hashOf(address);
    let low = 0;
    for (let high = hashes.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (hashes[middle] < hash) low = middle + 1;
      else high = middle;
    }
    return hashes[low] === hash;
  }
}

/** FNV-1a. */
function hashOf({ db, key }: Address): number {
  let hash = Math.imul(0x811c9dc5 ^ db, 0x01000193);
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
