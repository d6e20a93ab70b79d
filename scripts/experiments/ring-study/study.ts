/** Computes load balancing efficiency by metadata size, and compares it with figure 8 of the Dynamo paper. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { Prng } from '../../../test/simulation/world/prng.js';
import { textTable } from '../../harness/text-table.js';
import { FIGURE_8, NODES, PARTITIONS_OF_STRATEGY_2, PRIMARIES } from './paper.js';
import { efficiencyOf, loadsByClaim, loadsByEqualPartitions, loadsByTokenRanges, randomTokens } from './strategies.js';

export interface Point {
  /**
   * Number of entries in each node's routing table: one per token (strategies 1 and 2) or per partition (strategy 3).
   */
  readonly metadata: number;
  readonly efficiency: number;
}

export interface Study {
  readonly seed: number;
  readonly trials: number;
  /** The curves of strategies 1, 2 and 3, ordered by metadata size. Strategy 3 has a point for each possible Q. */
  readonly measured: readonly [readonly Point[], readonly Point[], readonly Point[]];
}

/** @param trials number of random rings averaged for strategies 1 and 2; strategy 3 is deterministic */
export function study(seed: number, trials: number): Study {
  const prng = new Prng(seed);
  const [first, second]: [Point[], Point[]] = [[], []];
  for (const { tokensPerNode } of FIGURE_8) {
    let byRanges = 0;
    let byPartitions = 0;
    for (let trial = 0; trial < trials; trial++) {
      const tokens = randomTokens(NODES, tokensPerNode, prng);
      byRanges += efficiencyOf(loadsByTokenRanges(tokens, NODES, PRIMARIES));
      byPartitions += efficiencyOf(loadsByEqualPartitions(tokens, NODES, PRIMARIES, PARTITIONS_OF_STRATEGY_2));
    }
    const metadata = NODES * tokensPerNode;
    first.push({ metadata, efficiency: byRanges / trials });
    second.push({ metadata, efficiency: byPartitions / trials });
  }
  const third = partitionCounts().map((partitionCount) => ({
    metadata: partitionCount,
    efficiency: efficiencyOf(loadsByClaim(NODES, PRIMARIES, partitionCount)),
  }));
  return { seed, trials, measured: [first, second, third] };
}

/** Returns the largest valid partition count (a power of two) that does not exceed `metadata` entries. */
export function partitionsWithin(metadata: number): number {
  return Math.min(SLOT_COUNT, 2 ** Math.floor(Math.log2(metadata)));
}

/** Returns every partition count Q that gives each node at least one token. */
function partitionCounts(): number[] {
  const counts: number[] = [];
  for (let count = 1; count <= SLOT_COUNT; count *= 2) if (count >= NODES) counts.push(count);
  return counts;
}

export function studyTable({ measured }: Study): string {
  const [first, second, third] = measured;
  const rows = FIGURE_8.map(({ tokensPerNode, efficiencies }, at) => {
    const metadata = NODES * tokensPerNode;
    const partitions = partitionsWithin(metadata);
    const claimed = third.find((point) => point.metadata === partitions);
    const pairs = [first[at], second[at], claimed].flatMap((point, k) => [
      point?.efficiency.toFixed(3) ?? '',
      efficiencies[k]?.toFixed(2) ?? '',
    ]);
    return [String(metadata), String(tokensPerNode), ...pairs.slice(0, 4), String(partitions), ...pairs.slice(4)];
  });
  return textTable(['metadata', 'T', '1', 'paper', '2', 'paper', 'Q of 3', '3', 'paper'], rows);
}

/** Tabulates the efficiency of strategy 3 by partition count. */
export function partitionTable({ measured: [, , third] }: Study): string {
  const rows = third.map(({ metadata, efficiency }) => [
    String(metadata),
    (metadata / NODES).toFixed(1),
    efficiency.toFixed(3),
  ]);
  return textTable(['Q', 'tokens per node', 'efficiency'], rows);
}
