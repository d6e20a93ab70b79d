/** Compares the working tree's results with those of another revision. */

import { textTable } from '../../harness/text-table.js';
import { median, medianRun } from './median.js';
import { cpuText, rateText } from './report.js';
import type { Run, TestRuns } from './rounds.js';

/** Results of one test and load for the other revision, the working tree and redis-server, with one run per round. */
export interface Comparison {
  readonly contender: string;
  readonly load: string;
  readonly test: string;
  readonly revision: readonly Run[];
  readonly present: readonly Run[];
  readonly redis: readonly Run[];
}

/** The median and range of a ratio across rounds. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** The target names that key `TestRuns.runs`. */
export const NAMES = { revision: 'revision', present: 'present', redis: 'redis-server' } as const;

export function comparisonOf(contender: string, { load, test, runs }: TestRuns): Comparison {
  const [revision = [], present = [], redis = []] = [NAMES.revision, NAMES.present, NAMES.redis].map((name) =>
    runs.get(name),
  );
  return { contender, load, test, revision, present, redis };
}

/**
 * Summarizes the ratio of working tree to revision. Ratios are taken per round, so machine noise affects both sides.
 * Returns undefined if the metric is unavailable.
 */
export function spreadOf(
  { revision, present }: Pick<Comparison, 'revision' | 'present'>,
  metric: (run: Run) => number | undefined,
): Spread | undefined {
  const ratios = present.flatMap((run, round) => {
    const [after, before] = [run, revision[round]].map((one) => one && metric(one));
    return after === undefined || before === undefined || before === 0 ? [] : [after / before];
  });
  if (ratios.length === 0) return undefined;
  return { median: median(ratios), min: Math.min(...ratios), max: Math.max(...ratios) };
}

/** Formats the medians, and each ratio with its range across rounds. */
export function comparisonTable(comparisons: readonly Comparison[], revisionName: string): string {
  const old = revisionName;
  const header = [
    'cluster  load  test',
    ...[`${old} ops/s`, 'now', `now/${old}`, 'least–most'],
    ...[`${old} CPU µs`, 'now', `now/${old}`, 'least–most'],
    ...[`${old} p99 ms`, 'now'],
    ...['Redis ops/s', 'CPU µs', 'p99', `${old}/Redis`, 'now/Redis'],
  ];
  return textTable(header, comparisons.map(rowOf));
}

function rowOf(comparison: Comparison): string[] {
  const { contender, load, test } = comparison;
  const revision = medianRun(comparison.revision);
  const present = medianRun(comparison.present);
  const redis = medianRun(comparison.redis);
  const rates = spreadOf(comparison, (run) => run.operationsPerSecond);
  const cpu = spreadOf(comparison, (run) => run.cpuUs);
  return [
    `${contender.padEnd(7)}  ${load.padEnd(15)}  ${test}`,
    ...[rateText(revision), rateText(present), ...spreadCells(rates)],
    ...[cpuText(revision), cpuText(present), ...spreadCells(cpu)],
    ...[revision.p99Ms.toFixed(2), present.p99Ms.toFixed(2)],
    ...[rateText(redis), cpuText(redis), redis.p99Ms.toFixed(2)],
    ...[revision, present].map((run) => (run.operationsPerSecond / redis.operationsPerSecond).toFixed(2)),
  ];
}

function spreadCells(spread: Spread | undefined): string[] {
  if (spread === undefined) return ['?', ''];
  return [spread.median.toFixed(3), `${spread.min.toFixed(3)}–${spread.max.toFixed(3)}`];
}
