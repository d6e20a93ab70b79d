/**
 * HOT PATH (`changed`). The Merkle trees of a node: one per partition and replication factor N.
 *
 * Keyspaces differ in N, so a node may be a primary for only some keys of a partition. Each key therefore belongs to
 * the tree for its N. Nodes at positions i and j of a preference list compare the trees with N > max(i, j), whose keys
 * they both replicate.
 *
 * A partition's trees are usable once all its records have been scanned. Until then, the trees that a clean shutdown
 * has saved take their place, and follow the same changes.
 *
 * ```
 *   nothing --begin--> building --complete--> built
 *      ^                  | suspend
 *      +------------------+
 *
 *   saved:  what the trees depend on, as text | (index u32 | keys u64 | leaves) …
 * ```
 */

import { FieldWriter, readFields } from '../../bytes/byte-fields.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Address, KeyCursor } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObservedKey, RecordObserver } from '../../storage/cache/record-observer.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import { keyHash, MerkleTree, TREE_VERSION } from './merkle-tree.js';

const NOTHING = 0;
const BUILDING = 1;
const BUILT = 2;

type Trees = (MerkleTree | undefined)[];

/** The tree of a partition without keys. It never changes. */
const EMPTY = new MerkleTree();

export class MerkleForest implements RecordObserver {
  /** The distinct replication factors of all keyspaces, ascending. */
  readonly ns: readonly number[];

  /** Whether all keys have the same N, so that no key needs to be checked. */
  readonly #hasSingleN: boolean;
  readonly #hasLocalKeys: boolean;
  readonly #states: Uint8Array;
  /**
   * Indexed by the position of N in `ns`, then by partition. The trees of local keys follow. Trees are created lazily.
   */
  readonly #trees: Trees;
  /** Undefined unless trees were restored. */
  #saved: Trees | undefined;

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
    return this.#saved !== undefined || this.#states[partition] === BUILT;
  }

  /** Returns no bytes unless all trees are usable. */
  save(): Buffer {
    const to = new FieldWriter();
    if (this.#saved === undefined && this.#states.some((state) => state !== BUILT)) return to.finish();
    to.text(this.#basis);
    for (let index = 0; index < this.#trees.length; index++) {
      const tree = this.#usable((index % this.partitionCount) as Partition)[index];
      if (tree !== undefined) tree.save(to.u32(index));
    }
    return to.finish();
  }

  /** Call before any record changes. Ignores trees that were saved under another configuration. */
  restore(saved: Buffer): void {
    this.#saved = readFields(saved, (from) => {
      if (from.text() !== this.#basis) return undefined;
      const trees: Trees = this.#trees.map(() => undefined);
      while (!from.isAtEnd()) trees[from.u32()] = MerkleTree.restore(from);
      return trees;
    });
  }

  /** The tree of the keys with N = `n`. It changes with every write, and is valid only while `isBuilt`. */
  tree(n: number, partition: Partition): MerkleTree {
    return this.#usable(partition)[this.#index(this.ns.indexOf(n), partition)] ?? EMPTY;
  }

  /** The part of `tree` that other sites do not have. */
  localTree(n: number, partition: Partition): MerkleTree {
    return this.#usable(partition)[this.#index(this.ns.length + this.ns.indexOf(n), partition)] ?? EMPTY;
  }

  /** The number of keys of the partition, for all N. */
  keys(partition: Partition): number {
    let keys = 0;
    for (const n of this.ns) keys += this.tree(n, partition).keys;
    return keys;
  }

  /** Describes each tree whose leaves differ from those built from `rows`. All partitions must be built. */
  verify(rows: Iterable<{ readonly address: Address; readonly record: Buffer }>): string[] {
    const rebuilt = new MerkleForest(this.partitionCount, this.keyspaces);
    for (const { address, record } of rows) rebuilt.found(address, record);
    const bytesOf = (tree = EMPTY): Buffer => {
      const to = new FieldWriter();
      tree.save(to);
      return to.finish();
    };
    return this.#trees.flatMap((tree, index) => {
      const actual = rebuilt.#trees[index];
      if (tree === actual || bytesOf(tree).equals(bytesOf(actual))) return [];
      return `Merkle tree of partition ${index % this.partitionCount}: the leaves differ from the rows`;
    });
  }

  begin(partition: Partition): void {
    if (this.#states[partition] === BUILT) return;
    this.#clear(partition);
    this.#states[partition] = BUILDING;
  }

  found(address: Address, record: Buffer): void {
    const { partition } = address;
    if (this.#states[partition] === BUILT) return;
    const hash = keyHash(address);
    const fingerprint = versionFingerprint(record) | 0;
    this.#treeOf(this.#trees, partition, this.#nIndexOf(address)).add(hash, fingerprint);
    this.#localTreeOf(this.#trees, partition, address)?.add(hash, fingerprint);
  }

  complete(partition: Partition): void {
    this.#states[partition] = BUILT;
    if (this.#saved !== undefined && this.#states.every((state) => state === BUILT)) this.#saved = undefined;
  }

  suspend(partition: Partition): void {
    if (this.#states[partition] === BUILT) return;
    this.#clear(partition);
    this.#states[partition] = NOTHING;
  }

  changed(key: ObservedKey, before: number, after: number): void {
    if (this.#states[key.partition] !== NOTHING) this.#change(this.#trees, key, before, after);
    if (this.#saved !== undefined) this.#change(this.#saved, key, before, after);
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

  get #basis(): string {
    const keyspaces = this.keyspaces.rows().map(({ prefix, n, isLocal }) => [prefix, n, isLocal]);
    return Buffer.from(JSON.stringify([TREE_VERSION, this.partitionCount, keyspaces])).toString('latin1');
  }

  #usable(partition: Partition): Trees {
    return this.#states[partition] === BUILT ? this.#trees : (this.#saved ?? this.#trees);
  }

  #change(trees: Trees, key: ObservedKey, before: number, after: number): void {
    if (key.keyHash === 0) key.keyHash = keyHash(key);
    const tree = this.#treeOf(trees, key.partition, this.#hasSingleN ? 0 : this.#nIndexOf(key));
    applyChange(tree, key.keyHash, before, after);
    const local = this.#localTreeOf(trees, key.partition, key);
    if (local !== undefined) applyChange(local, key.keyHash, before, after);
  }

  #localTreeOf(trees: Trees, partition: Partition, row: KeyCursor): MerkleTree | undefined {
    if (!this.#hasLocalKeys || !this.keyspaces.ofRow(row).isLocal) return undefined;
    return this.#treeOf(trees, partition, this.ns.length + this.#nIndexOf(row));
  }

  #treeOf(trees: Trees, partition: Partition, nIndex: number): MerkleTree {
    const index = this.#index(nIndex, partition);
    trees[index] ??= new MerkleTree();
    return trees[index];
  }

  #clear(partition: Partition): void {
    for (let nIndex = 0; nIndex < 2 * this.ns.length; nIndex++) this.#trees[this.#index(nIndex, partition)] = undefined;
  }

  #index(nIndex: number, partition: Partition): number {
    return nIndex * this.partitionCount + partition;
  }
}

/** The N of each keyspace under which trees were saved, longest prefix first. Empty if none were. */
export function savedNsIn(saved: Buffer): [prefix: string, n: number][] {
  const basis = readFields(saved, (from) => from.text());
  return basis === undefined ? [] : JSON.parse(Buffer.from(basis, 'latin1').toString())[2];
}

/** A fingerprint of 0 means that the key is absent. */
function applyChange(tree: MerkleTree, hash: number, before: number, after: number): void {
  if (before !== 0 && after !== 0) tree.replace(hash, before, after);
  else if (after !== 0) tree.add(hash, after);
  else if (before !== 0) tree.remove(hash, before);
}
