/**
 * HOT PATH (`changed`). The Merkle trees of a node: one for each partition and N.
 *
 * Keyspaces differ in N, so a node may be a primary of some keys of a partition and not of others. So each key is in
 * the tree of its own N. Nodes at places i and j of a preference list compare the trees with N > max(i, j): these have
 * the keys of which both are primaries.
 *
 * The trees of a partition can be used once they are complete: after all records were found.
 *
 * ```
 *   nothing --begin--> building --complete--> built
 *      ^                  | suspend
 *      +------------------+
 * ```
 */
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Address, KeyMark } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObservedKey, RecordObserver } from '../../storage/cache/record-observer.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import { keyHash, MerkleTree } from './merkle-tree.js';

const NOTHING = 0;
const BUILDING = 1;
const BUILT = 2;

/** The tree of a partition without keys. It never changes. */
const EMPTY = new MerkleTree();

export class MerkleForest implements RecordObserver {
  /** Each N that a keyspace has, in ascending order. */
  readonly ns: readonly number[];

  /** Whether all keys have the same N, so that no key needs to be checked. */
  readonly #isOne: boolean;
  readonly #states: Uint8Array;
  /** By the index of the N in `ns`, then by partition. A tree is made with its first key. */
  readonly #trees: (MerkleTree | undefined)[];

  constructor(
    readonly partitionCount: number,
    private readonly keyspaces: Keyspaces,
  ) {
    this.ns = keyspaces.ns;
    this.#isOne = keyspaces.ns.length === 1;
    this.#states = new Uint8Array(partitionCount);
    this.#trees = new Array(this.ns.length * partitionCount).fill(undefined);
  }

  isBuilt(partition: Partition): boolean {
    return this.#states[partition] === BUILT;
  }

  /** The tree of the keys with N = `n`. It changes with every write, and is valid only while `isBuilt`. */
  tree(n: number, partition: Partition): MerkleTree {
    return this.#trees[this.#index(this.ns.indexOf(n), partition)] ?? EMPTY;
  }

  /** The number of keys of the partition, for all N. */
  keys(partition: Partition): number {
    let keys = 0;
    for (const n of this.ns) keys += this.tree(n, partition).keys;
    return keys;
  }

  begin(partition: Partition): void {
    if (this.isBuilt(partition)) return;
    this.#clear(partition);
    this.#states[partition] = BUILDING;
  }

  found(address: Address, record: Buffer): void {
    const { partition } = address;
    if (this.isBuilt(partition)) return;
    this.#treeOf(partition, this.#placeOf(address)).add(keyHash(address), versionFingerprint(record) | 0);
  }

  complete(partition: Partition): void {
    this.#states[partition] = BUILT;
  }

  suspend(partition: Partition): void {
    if (this.isBuilt(partition)) return;
    this.#clear(partition);
    this.#states[partition] = NOTHING;
  }

  changed(key: ObservedKey, before: number, after: number): void {
    if (this.#states[key.partition] === NOTHING) return;
    if (key.keyHash === 0) key.keyHash = keyHash(key);
    const tree = this.#treeOf(key.partition, this.#isOne ? 0 : this.#placeOf(key));
    if (before !== 0 && after !== 0) tree.replace(key.keyHash, before, after);
    else if (after !== 0) tree.add(key.keyHash, after);
    else if (before !== 0) tree.remove(key.keyHash, before);
  }

  near(key: ObservedKey): number {
    const place = this.#isOne ? 0 : this.#placeOf(key);
    return this.#trees[this.#index(place, key.partition)]?.look(key.keyHash) ?? 0;
  }

  /** The N of the trees that contain this key. */
  nOf(row: KeyMark): number {
    return this.keyspaces.ofRow(row).n;
  }

  /** The index in `ns` of the N of the trees that contain this key. */
  #placeOf(row: KeyMark): number {
    return this.ns.indexOf(this.nOf(row));
  }

  #treeOf(partition: Partition, place: number): MerkleTree {
    const index = this.#index(place, partition);
    let tree = this.#trees[index];
    if (tree === undefined) {
      tree = new MerkleTree();
      this.#trees[index] = tree;
    }
    return tree;
  }

  #clear(partition: Partition): void {
    for (let place = 0; place < this.ns.length; place++) this.#trees[this.#index(place, partition)] = undefined;
  }

  #index(place: number, partition: Partition): number {
    return place * this.partitionCount + partition;
  }
}
