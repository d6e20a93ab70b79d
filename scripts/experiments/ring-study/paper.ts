/**
 * Data from figure 8 of the Dynamo paper (section 6.2): S = 30 nodes, N = 3. The paper gives no numbers, so all values
 * are read off the curves and are accurate to about ±0.01. The figure's metadata sizes match S × T tokens with T = 2,
 * 32, 128, 256 and 1024. The first size is too close to the axis to read, and is inferred from the efficiency of
 * strategies 1 and 2.
 */
export interface PaperPoint {
  /** Random tokens of each node in strategies 1 and 2. */
  readonly tokensPerNode: number;
  /** Load balancing efficiency of strategies 1, 2 and 3. */
  readonly efficiencies: readonly [number, number, number];
}

export const NODES = 30;
export const PRIMARIES = 3;

export const FIGURE_8: readonly PaperPoint[] = [
  { tokensPerNode: 2, efficiencies: [0.52, 0.53, 0.86] },
  { tokensPerNode: 32, efficiencies: [0.82, 0.82, 0.94] },
  { tokensPerNode: 128, efficiencies: [0.91, 0.88, 0.97] },
  { tokensPerNode: 256, efficiencies: [0.93, 0.87, 0.98] },
  { tokensPerNode: 1024, efficiencies: [0.96, 0.84, 0.99] },
];

/**
 * The paper doesn't state the partition count of strategy 2. With this value, our curve drops at the same point as the
 * paper's.
 */
export const PARTITIONS_OF_STRATEGY_2 = 1024;
