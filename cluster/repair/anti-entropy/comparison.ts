/**
 * Finds where the Merkle trees of two nodes differ. Compares all roots, then descends level by level into those that
 * differ, batching each level into as few requests as possible.
 *
 * ```
 *   roots --differ--> inner nodes --differ--> leaves --(RECHECK_MS later)--> the same leaves --still differ--> keys
 * ```
 *
 * In-flight writes cause transient differences, so differing leaves are compared twice. Even in a busy cluster the same
 * leaf is rarely affected both times.
 */
import type { Pause } from '../../background/pause.js';
import type { Partition } from '../../ring/slots.js';
import { ExchangeError } from './exchange-error.js';
import { type LeafKeys, LeafSet } from './leaf-page.js';
import { RECHECK_MS, TREE_NODES_MAX } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { FANOUT, HASH_BYTES } from './merkle-tree.js';
import { hashesOf, INNERS, LEAF, LEAVES, ROOT, type TreeNodes } from './tree-nodes.js';
import type { TreePeer } from './tree-peer.js';

/** Identifies a Merkle tree that both nodes have. */
export interface SharedTree {
  readonly n: number;
  readonly partition: Partition;
}

export interface Compared {
  /** Trees that are complete on both nodes, so that they could be compared. */
  readonly trees: readonly SharedTree[];
  /** The leaves that differ. */
  readonly differing: readonly LeafKeys[];
}

/**
 * Compares these trees with those of the peer. Without `pause` leaves are compared once only. Rejects with
 * `ExchangeError`.
 */
export async function compareTrees(
  forest: MerkleForest,
  peer: TreePeer,
  shared: readonly SharedTree[],
  pause?: Pause,
): Promise<Compared> {
  const trees: SharedTree[] = [];
  const differing = async (requested: readonly TreeNodes[]): Promise<TreeNodes[]> => {
    const found: TreeNodes[] = [];
    for (let from = 0; from < requested.length; from += TREE_NODES_MAX) {
      const batch = requested.slice(from, from + TREE_NODES_MAX);
      const theirs = await peer.treeNodes(batch);
      for (const [i, nodes] of batch.entries()) {
        const hashes = theirs[i];
        if (hashes === undefined || !forest.isBuilt(nodes.partition)) continue;
        if (nodes.level === ROOT) trees.push({ n: nodes.n, partition: nodes.partition });
        found.push(...next(nodes, hashesOf(forest, nodes), hashes));
      }
    }
    return found;
  };
  const roots = shared.map(({ n, partition }): TreeNodes => ({ n, partition, level: ROOT, index: 0 }));
  const leaves = await differing(await differing(await differing(roots)));
  if (leaves.length === 0 || pause === undefined) return { trees, differing: byTree(leaves) };
  if (!(await pause.sleep(RECHECK_MS))) throw new ExchangeError('stopped');
  return { trees, differing: byTree(await differing(leaves)) };
}

/** Returns the tree nodes to request next, one for each hash that differs. A differing leaf yields itself. */
function next({ n, partition, level, index }: TreeNodes, ours: Buffer, theirs: Buffer): TreeNodes[] {
  const found: TreeNodes[] = [];
  for (let child = 0; child * HASH_BYTES < ours.length; child++) {
    const at = child * HASH_BYTES;
    if (ours.compare(theirs, at, at + HASH_BYTES, at, at + HASH_BYTES) === 0) continue;
    if (level === ROOT) found.push({ n, partition, level: INNERS, index: 0 });
    else if (level === INNERS) found.push({ n, partition, level: LEAVES, index: child });
    else if (level === LEAVES) found.push({ n, partition, level: LEAF, index: index * FANOUT + child });
    else found.push({ n, partition, level: LEAF, index });
  }
  return found;
}

function byTree(nodes: readonly TreeNodes[]): LeafKeys[] {
  const found: LeafKeys[] = [];
  for (const { n, partition, index } of nodes) {
    let last = found.at(-1);
    if (last === undefined || last.n !== n || last.partition !== partition) {
      last = { n, partition, leaves: new LeafSet() };
      found.push(last);
    }
    last.leaves.add(index);
  }
  return found;
}
