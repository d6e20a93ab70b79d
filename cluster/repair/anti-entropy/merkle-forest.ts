/**
 * HOT PATH (`changed`). The Merkle trees of a node: one per partition and replication factor N.
 *
 * Keyspaces differ in N, so a node may be a primary for only some keys of a partition. Each key therefore belongs to
 * the tree for its N. Nodes at positions i and j of a preference list compare the trees with N > max(i, j), whose keys
 * they both replicate.
 *
 * A partition's trees are usable once all its records have been scanned.
 *
 * ```
 *   nothing --begin--> building --complete--> built
 *      ^                  | suspend
 *      +------------------+
 * ```
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Address, KeyCursor } from '../../ring/address.js';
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
  /** The distinct replication factors of all keyspaces, ascending. */
  readonly ns: readonly number[];

  /** Whether all keys have the same N, so that no key needs to be checked. */
  readonly #hasSingleN: boolean;
  readonly #hasLocalKeys: boolean;
  readonly #states: Uint8Array;
  /** Indexed by the position of N in `ns`, then by partition. The trees of local keys follow. Trees are created lazily. */
  readonly #trees: (MerkleTree | undefined)[];

  constructor(
    readonly partitionCount: number,
    private readonly keyspaces: Keyspaces,
  ) {
    this.ns = keyspaces.ns;
    this.#hasSingleN = keyspaces.ns.length === 1;
    this.#states = new Uint8Array(partitionCount);
    this.#hasLocalKeys = keyspaces.rows().some(({ isLocal }) => isLocal);
    this.#trees = new Array(2 * this.ns.length * partitionCount).fill(undefined);
  }

  isBuilt(partition: Partition): boolean {
    return this.#states[partition] === BUILT;
  }

  /** The tree of the keys with N = `n`. It changes with every write, and is valid only while `isBuilt`. */
  tree(n: number, partition: Partition): MerkleTree {
    return this.#trees[this.#index(this.ns.indexOf(n), partition)] ?? EMPTY;
  }

  /** The part of `tree` that other sites do not have. */
  localTree(n: number, partition: Partition): MerkleTree {
    return this.#trees[this.#index(this.ns.length + this.ns.indexOf(n), partition)] ?? EMPTY;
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
    const hash = keyHash(address);
    const fingerprint = versionFingerprint(record) | 0;
    this.#treeOf(partition, this.#nIndexOf(address)).add(hash, fingerprint);
    this.#localTreeOf(partition, address)?.add(hash, fingerprint);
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
    const tree = this.#treeOf(key.partition, this.#hasSingleN ? 0 : this.#nIndexOf(key));
    applyChange(tree, key.keyHash, before, after);
    const local = this.#localTreeOf(key.partition, key);
    if (local !== undefined) applyChange(local, key.keyHash, before, after);
  }

  near(key: ObservedKey): number {
    const nIndex = this.#hasSingleN ? 0 : this.#nIndexOf(key);
    return this.#trees[this.#index(nIndex, key.partition)]?.prefetch(key.keyHash) ?? 0;
  }

  /** Returns the key's replication factor N, which selects its Merkle tree. */
  nOf(row: KeyCursor): number {
    return this.keyspaces.ofRow(row).n;
  }

  /** Returns the index in `ns` of the key's replication factor. */
  #nIndexOf(row: KeyCursor): number {
    return this.ns.indexOf(this.nOf(row));
  }

  #localTreeOf(partition: Partition, row: KeyCursor): MerkleTree | undefined {
    if (!this.#hasLocalKeys || !this.keyspaces.ofRow(row).isLocal) return undefined;
    return this.#treeOf(partition, this.ns.length + this.#nIndexOf(row));
  }

  #treeOf(partition: Partition, nIndex: number): MerkleTree {
    const index = this.#index(nIndex, partition);
    let tree = this.#trees[index];
    if (tree === undefined) {
      tree = new MerkleTree();
      this.#trees[index] = tree;
    }
    return tree;
  }

  #clear(partition: Partition): void {
    for (let nIndex = 0; nIndex < 2 * this.ns.length; nIndex++) this.#trees[this.#index(nIndex, partition)] = undefined;
  }

  #index(nIndex: number, partition: Partition): number {
    return nIndex * this.partitionCount + partition;
  }
}

/** A fingerprint of 0 means that the key is absent. */
function applyChange(tree: MerkleTree, hash: number, before: number, after: number): void {
  if (before !== 0 && after !== 0) tree.replace(hash, before, after);
  else if (after !== 0) tree.add(hash, after);
  else if (before !== 0) tree.remove(hash, before);
}
