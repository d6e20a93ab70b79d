/**
 * The query for the hashes of Merkle tree nodes (`QUERY_KIND.treeNodes`).
 *
 * ```
 *   request:   TREE_VERSION u8 | count u16 | count x ( n u8 | level u8 | partition u16 | index u16 )
 *   response:  count x ( 0 u8: the tree is not usable | 1 u8, then the requested hashes, 8 bytes each )
 * ```
 *
 * An empty response means that the request was malformed, too long, or for another tree version.
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { type Codec, decode, encode, fieldsOf, listOf, prefixed, U8, U16, where } from '../../bytes/codecs.js';
import type { Partition } from '../../ring/slots.js';
import type { QueryResponder } from '../../wire/queries.js';
import { PARTITION } from '../../wire/row-fields.js';
import { TREE_NODES_MAX } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { FANOUT, HASH_BYTES, LEAF_COUNT, TREE_VERSION } from './merkle-tree.js';

/** The tree level to request. These numbers are part of the wire format: only append new ones. */
export const ROOT = 0;
/** The 32 children of the root. */
export const INNERS = 1;
/** The 32 children of inner node `index`. */
export const LEAVES = 2;
/** Leaf `index`. */
export const LEAF = 3;

export type Level = typeof ROOT | typeof INNERS | typeof LEAVES | typeof LEAF;

export interface TreeNodes {
  readonly n: number;
  readonly partition: Partition;
  readonly level: Level;
  /** Always 0 for ROOT and INNERS. */
  readonly index: number;
}

const HASHES: Record<Level, number> = { [ROOT]: 1, [INNERS]: FANOUT, [LEAVES]: FANOUT, [LEAF]: 1 };
const INDEXES: Record<Level, number> = { [ROOT]: 1, [INNERS]: 1, [LEAVES]: FANOUT, [LEAF]: LEAF_COUNT };
const LEVEL = where(U8 as Codec<Level>, (level) => level in HASHES, 'unknown Merkle tree level');
const NODES = fieldsOf<TreeNodes>({ n: U8, level: LEVEL, partition: PARTITION, index: U16 });
const REQUEST = prefixed(TREE_VERSION, listOf(NODES, U16));
const NOTHING = Buffer.alloc(0);

/** Returns the local hashes of these tree nodes, 8 bytes each. */
export function hashesOf(forest: MerkleForest, { n, partition, level, index }: TreeNodes): Buffer {
  const tree = forest.tree(n, partition);
  const out = Buffer.allocUnsafe(HASHES[level] * HASH_BYTES);
  if (level === ROOT) tree.writeRoot(out, 0);
  else if (level === LEAF) tree.writeLeaf(index, out, 0);
  else {
    for (let child = 0; child < FANOUT; child++) {
      if (level === INNERS) tree.writeInner(child, out, child * HASH_BYTES);
      else tree.writeLeaf(index * FANOUT + child, out, child * HASH_BYTES);
    }
  }
  return out;
}

/** Encodes a request for at most TREE_NODES_MAX tree nodes. */
export function encodeTreeRequest(requested: readonly TreeNodes[]): Buffer {
  return encode(REQUEST, requested);
}

/**
 * Returns the hashes for each requested entry, with undefined for an unusable tree. Returns undefined if the response
 * is invalid.
 */
export function decodeTreeResponse(
  requested: readonly TreeNodes[],
  answer: Buffer,
): (Buffer | undefined)[] | undefined {
  const hashes: (Buffer | undefined)[] = [];
  let at = 0;
  for (const { level } of requested) {
    if (at >= answer.length) return undefined;
    const isPresent = answer.readUInt8(at++) === 1;
    const length = isPresent ? HASHES[level] * HASH_BYTES : 0;
    hashes.push(isPresent ? answer.subarray(at, at + length) : undefined);
    at += length;
  }
  return at === answer.length ? hashes : undefined;
}

/** Serves `QUERY_KIND.treeNodes` without throttling, because that costs less than the network hop. */
export function serveTreeNodes(forest: MerkleForest): QueryResponder {
  return (_from, body, answer) => answer(responseTo(forest, body));
}

function responseTo(forest: MerkleForest, body: Buffer): Buffer {
  const requested = tryDecode(() => decode(REQUEST, body));
  if (requested === undefined || requested.length > TREE_NODES_MAX) return NOTHING;
  if (requested.some(({ partition, level, index }) => partition >= forest.partitionCount || index >= INDEXES[level]))
    return NOTHING;
  const parts: Buffer[] = [];
  for (const nodes of requested) {
    const isUsable = forest.isBuilt(nodes.partition) && forest.ns.includes(nodes.n);
    parts.push(Buffer.of(isUsable ? 1 : 0));
    if (isUsable) parts.push(hashesOf(forest, nodes));
  }
  return Buffer.concat(parts);
}
