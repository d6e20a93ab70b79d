/** Formats the growth benchmark's results. */

import { textTable } from '../../harness/text-table.js';
import type { Test } from '../throughput/plan.js';
import { runCells } from '../throughput/report.js';
import type { Run } from '../throughput/rounds.js';
import type { Axis } from './axes.js';
import { type Mark, marksOf } from './cliffs.js';

const MIB = 1024 ** 2;

/** One test at one step. */
export interface Outcome {
  readonly label: string;
  readonly test: Test;
  /** Undefined if the run failed, with the reason in `fault`. */
  readonly cluster: Run | undefined;
  readonly redis: Run | undefined;
  readonly fault: string | undefined;
  /** RSS of the largest node and of redis-server after the step, if available. */
  readonly nodeBytes: number | undefined;
  readonly redisBytes: number | undefined;
}

/** Throughput as a fraction of redis-server's. */
export function ratioOf({ cluster, redis }: Outcome): number | undefined {
  if (cluster === undefined || redis === undefined) return undefined;
  return cluster.operationsPerSecond / redis.operationsPerSecond;
}

/** Requests per CPU second relative to redis-server. This is the metric least affected by other load on the machine. */
function cpuRatioOf({ cluster, redis }: Outcome): number | undefined {
  if (cluster?.cpuUs === undefined || redis?.cpuUs === undefined) return undefined;
  return redis.cpuUs / cluster.cpuUs;
}

/** Marks cliffs and failures, comparing each test only with its own earlier steps. */
export function marked(outcomes: readonly Outcome[]): (Outcome & { readonly mark: Mark })[] {
  const marks = new Map<Outcome, Mark>();
  for (const test of new Set(outcomes.map((outcome) => outcome.test))) {
    const same = outcomes.filter((outcome) => outcome.test === test);
    for (const [index, mark] of marksOf(same.map(ratioOf)).entries()) {
      const outcome = same[index];
      if (outcome !== undefined) marks.set(outcome, mark);
    }
  }
  return outcomes.map((outcome) => ({ ...outcome, mark: marks.get(outcome) ?? '' }));
}

/** Formats an axis as a table, followed by any errors. */
export function axisTable({ title }: Axis, outcomes: readonly Outcome[]): string {
  const header = [
    title,
    ...['ops/s', 'p50 ms', 'p99 ms', 'CPU µs'],
    ...['Redis ops/s', 'p50', 'p99', 'CPU µs'],
    ...['ratio', 'of CPU', 'node RSS', 'Redis RSS', ''],
  ];
  const width = Math.max(...outcomes.map(({ label }) => label.length));
  const all = marked(outcomes);
  const rows = all.map((outcome) => [
    `${outcome.label.padStart(width)}  ${outcome.test}`,
    ...runCells(outcome.cluster),
    ...runCells(outcome.redis),
    ratioOf(outcome)?.toFixed(2) ?? '',
    cpuRatioOf(outcome)?.toFixed(2) ?? '',
    bytesCell(outcome.nodeBytes),
    bytesCell(outcome.redisBytes),
    outcome.mark.toUpperCase(),
  ]);
  const errors = all.flatMap(({ label, test, fault }) => (fault === undefined ? [] : [`${label} ${test}: ${fault}`]));
  return [textTable(header, rows), ...errors].join('\n');
}

/** Formats a size, e.g. `412 MiB`. */
export function bytesCell(bytes: number | undefined): string {
  return bytes === undefined ? '?' : `${Math.round(bytes / MIB)} MiB`;
}
