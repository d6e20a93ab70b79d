/**
 * The question for nodes of trees (`QUERY_KIND.treeNodes`) and its answer.
 *
 * ```
 *   question:  TREE_VERSION u8 | count u16 | count x ( n u8 | what u8 | partition u16 | index u16 )
 *   answer:    count x ( 0 u8: the tree can't be used | 1 u8, then the hashes of `what`, 8 bytes each )
 * ```
 *
 * An empty answer means that the question was malformed, too long, or about trees of another version.
 */

import { readable } from '../../bytes/byte-fields.js';
import { type Codec, decode, encode, fieldsOf, listOf, prefixed, U8, U16, where } from '../../bytes/codecs.js';
import type { Partition } from '../../ring/slots.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { PARTITION } from '../../wire/row-fields.js';
import { TREE_NODES_MAX } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { FANOUT, HASH_BYTES, LEAF_COUNT, TREE_VERSION } from './merkle-tree.js';

/** The part of a tree that is asked for. The numbers go over the wire: append-only. */
export const ROOT = 0;
/** The 32 children of the root. */
export const INNERS = 1;
/** The 32 children of inner node `index`. */
export const LEAVES = 2;
/** Leaf `index`. */
export const LEAF = 3;

export type What = typeof ROOT | typeof INNERS | typeof LEAVES | typeof LEAF;

export interface TreeNodes {
  readonly n: number;
  readonly partition: Partition;
  readonly what: What;
  /** 0 if there is only one such node. */
  readonly index: number;
}

const HASHES: Record<What, number> = { [ROOT]: 1, [INNERS]: FANOUT, [LEAVES]: FANOUT, [LEAF]: 1 };
const INDEXES: Record<What, number> = { [ROOT]: 1, [INNERS]: 1, [LEAVES]: FANOUT, [LEAF]: LEAF_COUNT };
const WHAT = where(U8 as Codec<What>, (what) => what in HASHES, 'a level of a tree is not known');
const NODES = fieldsOf<TreeNodes>({ n: U8, what: WHAT, partition: PARTITION, index: U16 });
const QUESTION = prefixed(TREE_VERSION, listOf(NODES, U16));
const NOTHING = Buffer.alloc(0);

/** The hashes of these nodes in this node's forest, 8 bytes each. */
export function hashesOf(forest: MerkleForest, { n, partition, what, index }: TreeNodes): Buffer {
  const tree = forest.tree(n, partition);
  const out = Buffer.allocUnsafe(HASHES[what] * HASH_BYTES);
  if (what === ROOT) tree.writeRoot(out, 0);
  else if (what === LEAF) tree.writeLeaf(index, out, 0);
  else {
    for (let child = 0; child < FANOUT; child++) {
      if (what === INNERS) tree.writeInner(child, out, child * HASH_BYTES);
      else tree.writeLeaf(index * FANOUT + child, out, child * HASH_BYTES);
    }
  }
  return out;
}

/** The question for these nodes, at most TREE_NODES_MAX. */
export function encodeTreeQuestion(asked: readonly TreeNodes[]): Buffer {
  return encode(QUESTION, asked);
}

/** The answer for each node; undefined if its tree can't be used. Undefined as a whole if the answer is invalid. */
export function decodeTreeAnswer(asked: readonly TreeNodes[], answer: Buffer): (Buffer | undefined)[] | undefined {
  const hashes: (Buffer | undefined)[] = [];
  let at = 0;
  for (const { what } of asked) {
    if (at >= answer.length) return undefined;
    const isGiven = answer.readUInt8(at++) === 1;
    const length = isGiven ? HASHES[what] * HASH_BYTES : 0;
    hashes.push(isGiven ? answer.subarray(at, at + length) : undefined);
    at += length;
  }
  return at === answer.length ? hashes : undefined;
}

/**
 * Answers `QUERY_KIND.treeNodes` from `forest`. It answers at once, because that takes less time than the question's
 * way here.
 */
export function answerTreeNodes(forest: MerkleForest): AnswerQuery {
  return (_from, body, answer) => answer(answerTo(forest, body));
}

function answerTo(forest: MerkleForest, body: Buffer): Buffer {
  const asked = readable(() => decode(QUESTION, body));
  if (asked === undefined || asked.length > TREE_NODES_MAX) return NOTHING;
  if (asked.some(({ partition, what, index }) => partition >= forest.partitionCount || index >= INDEXES[what]))
    return NOTHING;
  const parts: Buffer[] = [];
  for (const nodes of asked) {
    const isUsable = forest.isBuilt(nodes.partition) && forest.ns.includes(nodes.n);
    parts.push(Buffer.of(isUsable ? 1 : 0));
    if (isUsable) parts.push(hashesOf(forest, nodes));
  }
  return Buffer.concat(parts);
}
