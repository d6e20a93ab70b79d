/**
 * HOT PATH (`add`, `remove`, `replace`). The Merkle tree of one partition and N. It has three levels; only the leaves
 * and the root are stored.
 *
 * ```
 *                    root                        XOR of the inner nodes
 *        inner 0   inner 1  ...  inner 31        XOR of its 32 leaves
 *       /  |  \                  /  |  \
 *   leaf 0 1 .. 31  ...  leaf 992 .. 1023        XOR over the keys of mix(key hash, version fingerprint): 64 bits
 * ```
 *
 * XOR is its own inverse, so a write updates a leaf and the root in O(1) without reading the leaf's other keys. Inner
 * nodes are computed on demand. 1024 leaves of 8 bytes take 8 KiB.
 */

import type { FieldReader, FieldWriter } from '../../bytes/byte-fields.js';
import { writeU32 } from '../../bytes/words.js';
import type { KeyCursor } from '../../ring/address.js';
import { FIRST_DB_COUNT } from '../../storage/disk/layout.js';

export const FANOUT = 32;
export const LEAF_COUNT = FANOUT * FANOUT;
export const HASH_BYTES = 8;

/** The version of the hashes. Trees of another version can't be compared. Raise it with each change below. */
export const TREE_VERSION = 1;

const WORDS_PER_LEAF = 2;
const LEAF_MASK = LEAF_COUNT - 1;

/**
 * Hashes a key (a binary string) and its database to a non-zero signed 32-bit value: FNV-1a with the MurmurHash3
 * finalizer.
 */
export function keyHash({ db, key }: KeyCursor): number {
  let hash = 0x811c9dc5 ^ (db + FIRST_DB_COUNT * key.length);
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16) || 1;
}

/** The leaf of keys with this hash. */
export function leafOf(hash: number): number {
  return hash & LEAF_MASK;
}

export class MerkleTree {
  readonly #leaves = new Int32Array(LEAF_COUNT * WORDS_PER_LEAF);

  /** The root hash, maintained incrementally because every exchange requests it. */
  #low = 0;
  #high = 0;
  #keys = 0;

  /** The number of keys in the tree. */
  get keys(): number {
    return this.#keys;
  }

  /** Adds a key whose version has this fingerprint. */
  add(hash: number, fingerprint: number): void {
    this.#keys++;
    this.#toggle(hash, fingerprint);
  }

  /** Removes a key. `fingerprint` is that of its version. */
  remove(hash: number, fingerprint: number): void {
    this.#keys--;
    this.#toggle(hash, fingerprint);
  }

  /** Replaces the version of a key. */
  replace(hash: number, before: number, after: number): void {
    const low = lowOf(hash, before) ^ lowOf(hash, after);
    this.#put(leafOf(hash) * WORDS_PER_LEAF, low, highOf(hash, before) ^ highOf(hash, after));
  }

  /** Reads one word of the leaf for this hash, to bring it into the CPU cache. */
  prefetch(hash: number): number {
    return this.#leaves[leafOf(hash) * WORDS_PER_LEAF] ?? 0;
  }

  save(to: FieldWriter): void {
    to.u64(Math.max(0, this.#keys));
    for (const word of this.#leaves) to.u32(word >>> 0);
  }

  /** Reads what `save` wrote. Throws `MalformedFields`. */
  static restore(from: FieldReader): MerkleTree {
    const tree = new MerkleTree();
    tree.#keys = from.u64();
    for (let leaf = 0; leaf < LEAF_COUNT; leaf++) tree.#put(leaf * WORDS_PER_LEAF, from.u32(), from.u32());
    return tree;
  }

  /** Writes the 8 bytes of the root. */
  writeRoot(out: Buffer, at: number): void {
    writeU32(out, at, this.#low);
    writeU32(out, at + 4, this.#high);
  }

  /** Writes the 8 bytes of inner node `inner`. */
  writeInner(inner: number, out: Buffer, at: number): void {
    this.#writeXor(inner * FANOUT, (inner + 1) * FANOUT, out, at);
  }

  /** Writes the 8 bytes of leaf `leaf`. */
  writeLeaf(leaf: number, out: Buffer, at: number): void {
    this.#writeXor(leaf, leaf + 1, out, at);
  }

  #toggle(hash: number, fingerprint: number): void {
    this.#put(leafOf(hash) * WORDS_PER_LEAF, lowOf(hash, fingerprint), highOf(hash, fingerprint));
  }

  #put(at: number, low: number, high: number): void {
    this.#leaves[at] ^= low;
    this.#leaves[at + 1] ^= high;
    this.#low ^= low;
    this.#high ^= high;
  }

  #writeXor(from: number, to: number, out: Buffer, at: number): void {
    let low = 0;
    let high = 0;
    for (let word = from * WORDS_PER_LEAF; word < to * WORDS_PER_LEAF; word += WORDS_PER_LEAF) {
      low ^= this.#leaves[word];
      high ^= this.#leaves[word + 1];
    }
    writeU32(out, at, low);
    writeU32(out, at + 4, high);
  }
}

/** The two words that a version contributes to its leaf. */
function lowOf(hash: number, fingerprint: number): number {
  return mix(hash, fingerprint);
}

function highOf(hash: number, fingerprint: number): number {
  return mix(hash ^ 0x5bd1e995, fingerprint ^ 0x2545f491);
}

/** Mixes two words into 32 bits, with multiplications and shifts as in MurmurHash3 and xxHash. */
function mix(a: number, b: number): number {
  let hash = a ^ Math.imul(b, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca77) ^ b;
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae3d);
  return hash ^ (hash >>> 16);
}
