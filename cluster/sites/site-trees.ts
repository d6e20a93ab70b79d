/**
 * The Merkle tree of a slot range: the XOR of its partitions' trees, for all N, without local keys. Sites with
 * different rings can compare it.
 */

import type { ValueOf } from '../bytes/codecs.js';
import { firstReachable } from '../placement/target.js';
import type { MerkleForest } from '../repair/anti-entropy/merkle-forest.js';
import { HASH_BYTES, LEAF_COUNT, type MerkleTree } from '../repair/anti-entropy/merkle-tree.js';
import { partitionOf } from '../ring/slots.js';
import type { SiteCalls } from './calls.js';
import type { Mesh } from './mesh.js';
import { LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

type TreeRequest = ValueOf<SiteCalls['tree']['request']>;

export class SiteTrees {
  constructor(
    private readonly node: SiteNode,
    mesh: Mesh,
    forest: MerkleForest,
  ) {
    const { calls, replica, rpc } = node;
    mesh.on(calls.tree, (request) => this.hashes(request));
    rpc.on(calls.localTree, ({ partition, n, withLeaves }) => {
      if (!forest.isBuilt(partition) || !replica.serves(partition))
        throw new LinkError(`partition ${partition} is not ready`);
      return xorInto(
        hashesOf(forest.tree(n, partition), withLeaves),
        hashesOf(forest.localTree(n, partition), withLeaves),
      );
    });
  }

  /** Uses this node's own replicas where it has them. Rejects with `LinkError`. */
  async hashes({ first, last, withLeaves }: TreeRequest): Promise<Buffer> {
    const { calls, keyspaces, membership, routes, rpc } = this.node;
    const { partitionCount } = routes;
    const sum = emptyHashes(withLeaves);
    for (
      let partition = partitionOf(first, partitionCount);
      partition <= partitionOf(last, partitionCount);
      partition++
    ) {
      for (const n of keyspaces.ns) {
        const placement = routes.placement(partition, n);
        const holder = placement.isPrimary ? membership.self : firstReachable(placement.targets, placement.n);
        const hashes = await rpc.call(holder?.id, calls.localTree, { partition, n, withLeaves });
        xorInto(sum, hashes);
      }
    }
    return sum;
  }
}

function emptyHashes(withLeaves: boolean): Buffer {
  return Buffer.alloc(withLeaves ? LEAF_COUNT * HASH_BYTES : HASH_BYTES);
}

function hashesOf(tree: MerkleTree, withLeaves: boolean): Buffer {
  const hashes = emptyHashes(withLeaves);
  if (!withLeaves) tree.writeRoot(hashes, 0);
  else for (let leaf = 0; leaf < LEAF_COUNT; leaf++) tree.writeLeaf(leaf, hashes, leaf * HASH_BYTES);
  return hashes;
}

function xorInto(sum: Buffer, hashes: Buffer): Buffer {
  for (let at = 0; at < sum.length; at++) sum[at] ^= hashes[at];
  return sum;
}
