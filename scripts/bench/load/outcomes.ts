/** Formats load test results as a table and a plot. */
import type { Histogram } from 'hdr-histogram-js';
import { type Chart, lineChart } from '../../harness/chart.js';
import { decode, percentileMs } from '../../harness/load/latencies.js';
import { textTable } from '../../harness/text-table.js';
import { median } from '../throughput/median.js';
import type { Tally } from './traffic.js';

/** One run's results and its display name. */
export interface Outcome {
  readonly name: string;
  readonly tally: Tally;
}

const HEADER = [
  'latencies in ms',
  'answered/s',
  'p50',
  'p99',
  'p99.9',
  'max',
  'p99, median second',
  'refused',
  'lost',
  'sent late, p99.9',
];
/** Plot points per "nine" on the percentile axis (90, 99, 99.9, …). */
const POINTS_PER_NINE = 30;
const NINES_MIN = 3;

/**
 * Formats latency percentiles, measured from scheduled send times, and the generator's own lag. The median per-second
 * p99 shows sustained latency, while the overall p99 also reflects one-off spikes.
 */
export function outcomeTable(outcomes: readonly Outcome[]): string {
  return textTable(
    HEADER,
    outcomes.map(({ name, tally }) => {
      const latencies = decode(tally.latencies);
      return [
        name,
        Math.round(latencies.totalCount / tally.seconds).toLocaleString('en-US'),
        ...[50, 99, 99.9, 100].map((percentile) => percentileMs(latencies, percentile).toFixed(2)),
        (tally.p99sMs.length === 0 ? 0 : median(tally.p99sMs)).toFixed(2),
        String(tally.refused),
        String(tally.lost),
        percentileMs(decode(tally.lateness), 99.9).toFixed(2),
      ];
    }),
  );
}

/** Plots each run's latency by percentile, with equal width for each "nine". */
export function percentilePlot(title: string, outcomes: readonly Outcome[]): Chart {
  const histograms = outcomes.map(({ tally }) => decode(tally.latencies));
  const nines = Math.max(NINES_MIN, ...histograms.map(({ totalCount }) => Math.floor(Math.log10(totalCount + 1))));
  const curves = outcomes.map(({ name }, index) => ({ name, points: percentileCurve(histograms[index]) }));
  const titles = {
    title,
    subtitle: 'latency in ms from when a request was due (coordinated omission corrected), logarithmic',
    xLabel: 'percentile of requests',
    yLabel: 'ms',
  };
  const axis = {
    values: Array.from({ length: nines + 1 }, (_, k) => 10 ** k),
    labelExpr: "format(100 - 100 / datum.value, '.10~f')",
  };
  return lineChart(titles, curves, { x: { scale: { type: 'log', domain: [1, 10 ** nines], clamp: true }, axis } });
}

/**
 * Returns points with y in ms and x = 1 / (1 - quantile), so 10 is p90 and 1000 is p99.9. Stops at the highest
 * percentile that the sample count supports.
 */
export function percentileCurve(histogram: Histogram): { readonly x: number; readonly y: number }[] {
  if (histogram.totalCount === 0) return [];
  const steps = Math.floor(Math.log10(histogram.totalCount) * POINTS_PER_NINE);
  return Array.from({ length: steps + 1 }, (_, step) => {
    const x = 10 ** (step / POINTS_PER_NINE);
    return { x, y: percentileMs(histogram, 100 * (1 - 1 / x)) };
  });
}
