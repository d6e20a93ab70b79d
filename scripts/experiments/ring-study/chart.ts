/**
 * Plots load balancing efficiency against metadata size: solid lines for our measurements, dashed lines for the Dynamo
 * paper's.
 */
import { type Chart, lineChart } from '../../harness/chart.js';
import { FIGURE_8, NODES, PRIMARIES } from './paper.js';
import type { Study } from './study.js';

const STRATEGIES = [
  '1: random tokens, ranges between them',
  '2: random tokens, equal partitions',
  '3: Q/S tokens per node, as used by Cartwheel',
];

export function chartOf({ measured, seed, trials }: Study): Chart {
  const titles = {
    title: `Load balancing efficiency, S = ${NODES}, N = ${PRIMARIES} (Dynamo, figure 8)`,
    subtitle: [
      `filled: measured (strategies 1 and 2: mean of ${trials} rings, seed ${seed})`,
      "hollow, dashed: the paper's, read off its figure (±0.01)",
    ],
    xLabel: 'metadata at each node: entries of its table (logarithmic)',
    yLabel: 'mean load / load of the hottest node',
  };
  const curves = STRATEGIES.flatMap((name, k) => [
    { name, isDashed: true, points: FIGURE_8.map((row) => ({ x: NODES * row.tokensPerNode, y: row.efficiencies[k] })) },
    { name, points: measured[k].map(({ metadata, efficiency }) => ({ x: metadata, y: efficiency })) },
  ]);
  return lineChart(titles, curves, {
    // The metadata axis is logarithmic, unlike the paper's.
    x: { scale: { type: 'log', domain: [30, 40_000] }, axis: { values: [30, 100, 300, 1_000, 3_000, 10_000, 30_000] } },
    y: { scale: { domain: [0.4, 1], clamp: true } },
    hasMarkers: true,
  });
}
