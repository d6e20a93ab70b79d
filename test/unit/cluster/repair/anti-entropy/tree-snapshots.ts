import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { HASH_BYTES, LEAF_COUNT, type MerkleTree } from '../../../../../cluster/repair/anti-entropy/merkle-tree.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { Replica } from '../../../../../cluster/storage/replica/replica.js';

/** N is 2 for keys that start with `two:`, and 3 otherwise. */
export const keyspaces = new Keyspaces([
  { prefix: '', n: 3, r: 2, w: 2, reconcile: 'newest', durability: 'log', sloppy: true },
  { prefix: 'two:', n: 2, r: 1, w: 1, reconcile: 'newest', durability: 'log', sloppy: true },
]);

/** Serialises a tree's key count and leaves for comparison. */
export function textOf(tree: MerkleTree): string {
  const leaves = Buffer.alloc(LEAF_COUNT * HASH_BYTES);
  for (let leaf = 0; leaf < LEAF_COUNT; leaf++) tree.writeLeaf(leaf, leaves, leaf * HASH_BYTES);
  return `${tree.keys} ${leaves.toString('base64')}`;
}

/** Serialises all trees of a forest, in partition order. */
export function treesOf(forest: MerkleForest): string[] {
  const trees: string[] = [];
  for (let partition = 0; partition < forest.partitionCount; partition++) {
    for (const n of forest.ns) {
      trees.push(textOf(forest.tree(n, partition as Partition)));
    }
  }
  return trees;
}

/** Rebuilds the trees from a replica's records and serialises them. */
export async function rebuiltTrees(replica: Replica, partitionCount: number): Promise<string[]> {
  const forest = new MerkleForest(partitionCount, keyspaces);
  for (let i = 0; i < partitionCount; i++) {
    const partition = i as Partition;
    forest.begin(partition);
    await replica.scans.scanPartition(partition, (rows) => {
      for (const { address, record } of rows) forest.found(address, record);
      return true;
    });
    forest.complete(partition);
  }
  return treesOf(forest);
}
