/**
 * Assigns tokens to nodes with Dynamo's strategy 3 (§6.2): Q equal partitions, and Q/S tokens for each of S nodes.
 * Deterministic: every node computes the same layout from the same members, in any order, and the same previous layout.
 */
import assert from 'node:assert';
import { apportion } from './apportion.js';
import { improveLayout } from './improve-layout.js';
import { initialLayout } from './initial-layout.js';
import type { NodeId, RingNode } from './ring.js';
import { partitionCountError } from './slots.js';
import { FREE, Spacing } from './spacing.js';

/** Extra token moves allowed for improving the layout, as a fraction of the necessary moves. */
const EXTRA_MOVES_SHARE = 0.1;

/**
 * @param partitionCount a power of two
 * @param nodes non-empty, without duplicates, in any order
 * @param previous this function's previous result. At most 10 % more tokens move than necessary
 * @returns the token owner of each partition. Tokens per unit of weight differ by at most one, and any three
 * consecutive tokens are on distinct nodes, hosts and zones where possible
 */
export function claim(partitionCount: number, nodes: readonly RingNode[], previous?: readonly NodeId[]): NodeId[] {
  assert(partitionCountError(partitionCount) === undefined, partitionCountError(partitionCount));
  assert(nodes.length > 0, 'a ring needs a node');
  assert(previous === undefined || previous.length === partitionCount, 'the number of partitions never changes');
  const sorted = [...nodes].sort((a, b) => (a.id < b.id ? -1 : 1));
  const numbers = new Map(sorted.map((node, number) => [node.id, number]));
  assert(numbers.size === sorted.length, 'a node is listed twice');

  const before = Int32Array.from({ length: partitionCount }, (_, partition) => {
    const holder = previous?.[partition];
    return holder === undefined ? FREE : (numbers.get(holder) ?? FREE);
  });
  const held = countTokens(before, sorted.length);
  const due = apportion(partitionCount, sorted, held);
  const spacing = new Spacing(sorted);

  let ring: Int32Array;
  let extraMovesMax = 0;
  if (held.every((tokens) => tokens === 0)) {
    ring = initialLayout(partitionCount, sorted, due, spacing);
  } else {
    ring = Int32Array.from(before);
    const leastMoves = reassign(ring, due, held, spacing);
    extraMovesMax = Math.floor(leastMoves * EXTRA_MOVES_SHARE);
  }
  improveLayout(ring, before, extraMovesMax, spacing);
  return Array.from(ring, (number) => {
    const node = sorted[number];
    assert(node !== undefined, 'a token without a holder');
    return node.id;
  });
}

function countTokens(ring: Int32Array, nodeCount: number): number[] {
  const counts = new Array<number>(nodeCount).fill(0);
  for (const node of ring) if (node !== FREE) counts[node] = (counts[node] ?? 0) + 1;
  return counts;
}

/**
 * Assigns free tokens, then surplus tokens, to the nodes that are below their quota.
 * @returns the number of tokens moved, which is the minimum possible
 */
function reassign(ring: Int32Array, due: readonly number[], held: readonly number[], spacing: Spacing): number {
  const lacking = due.map((tokens, node) => tokens - (held[node] ?? 0));
  let moves = 0;
  for (const [partition, holder] of ring.entries()) {
    if (holder !== FREE) continue;
    const taker = bestTaker(ring, partition, lacking, spacing);
    ring[partition] = taker;
    lacking[taker] = (lacking[taker] ?? 0) - 1;
    moves++;
  }
  for (const [taker, wanted] of lacking.entries()) {
    // Start each search at the token's ideal position, so that the new tokens are spread evenly over the ring.
    const offset = Math.floor((taker * ring.length) / due.length);
    for (let k = 0; k < wanted; k++) {
      const ideal = (offset + Math.floor((k * ring.length) / wanted)) % ring.length;
      const reach = 2 * Math.ceil(ring.length / wanted);
      const partition =
        bestTokenFor(ring, ideal, reach, taker, lacking, spacing) ??
        bestTokenFor(ring, ideal, ring.length, taker, lacking, spacing);
      assert(partition !== undefined, 'tokens are missing');
      const giver = ring[partition] ?? FREE;
      lacking[giver] = (lacking[giver] ?? 0) + 1;
      ring[partition] = taker;
      moves++;
    }
  }
  return moves;
}

/**
 * Returns the best node for the partition among those that still need tokens. Ties go to the node that needs the most.
 */
function bestTaker(ring: Int32Array, partition: number, lacking: readonly number[], spacing: Spacing): number {
  let best = FREE;
  let bestPenalty = Number.POSITIVE_INFINITY;
  let bestLack = 0;
  for (const [node, lack] of lacking.entries()) {
    if (lack <= 0) continue;
    const penalty = spacing.penaltyAt(ring, partition, node);
    if (penalty < bestPenalty || (penalty === bestPenalty && lack > bestLack)) {
      best = node;
      bestPenalty = penalty;
      bestLack = lack;
    }
  }
  assert(best !== FREE, 'more free tokens than nodes may hold');
  return best;
}

/**
 * Chooses a surplus token for `taker` within `reach` positions after `from`. Prefers the greatest layout improvement,
 * then the owner with the largest surplus, then the first.
 */
function bestTokenFor(
  ring: Int32Array,
  from: number,
  reach: number,
  taker: number,
  lacking: readonly number[],
  spacing: Spacing,
): number | undefined {
  let best: number | undefined;
  let bestGain = Number.NEGATIVE_INFINITY;
  let bestSpare = 0;
  for (let step = 0; step < reach && step < ring.length; step++) {
    const partition = (from + step) % ring.length;
    const giver = ring[partition] ?? FREE;
    const spare = -(lacking[giver] ?? 0);
    if (spare <= 0) continue;
    const gain = spacing.penaltyAt(ring, partition, giver) - spacing.penaltyAt(ring, partition, taker);
    if (gain > bestGain || (gain === bestGain && spare > bestSpare)) {
      best = partition;
      bestGain = gain;
      bestSpare = spare;
    }
  }
  return best;
}
