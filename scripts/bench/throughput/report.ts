import { textTable } from '../../harness/text-table.js';
import { type Test, targetRatio } from './plan.js';
import type { Run } from './rounds.js';

/** Median results of one test and load, for a cluster and for redis-server. */
export interface Result {
  readonly contender: string;
  readonly load: string;
  readonly test: string;
  readonly cluster: Run;
  readonly redis: Run;
}

/** Median results of one test on several systems. */
export interface SideBySide {
  readonly test: Test;
  readonly pipeline: number;
  readonly systems: readonly (Run & { readonly name: string })[];
}

/** Throughput as a fraction of redis-server's. */
export function ratioOf(result: Result): number {
  return result.cluster.operationsPerSecond / result.redis.operationsPerSecond;
}

/** Formats the results and their targets. CPU is per request, summed over all nodes. */
export function resultTable(results: readonly Result[]): string {
  const header = [
    'cluster  load  test',
    'ops/s',
    'p50 ms',
    'p99 ms',
    'CPU µs',
    'Redis ops/s',
    'p50',
    'p99',
    'CPU µs',
    'ratio',
    'target',
    '',
  ];
  const rows = results.map((result) => {
    const target = targetRatio(result.contender, result.load, result.test);
    const ratio = ratioOf(result);
    return [
      `${result.contender.padEnd(7)}  ${result.load.padEnd(15)}  ${result.test}`,
      ...runCells(result.cluster),
      ...runCells(result.redis),
      ratio.toFixed(2),
      target?.toFixed(2) ?? '',
      target === undefined ? '' : verdict(ratio >= target),
    ];
  });
  return textTable(header, rows);
}

export function runCells(run: Run | undefined): string[] {
  if (run === undefined) return ['', '', '', ''];
  return [rateText(run), run.p50Ms.toFixed(2), run.p99Ms.toFixed(2), cpuText(run)];
}

export function rateText(run: Run): string {
  return Math.round(run.operationsPerSecond).toLocaleString('en-US');
}

export function cpuText({ cpuUs }: Run): string {
  return cpuUs === undefined ? '?' : cpuUs.toFixed(1);
}

function verdict(reached: boolean): string {
  return reached ? 'reached' : 'MISSED';
}

/** RSS of a cluster's largest node when idle and at its peak under load, if available. */
export interface MemoryResult {
  readonly contender: string;
  readonly idleBytes: number | undefined;
  readonly loadedBytes: number | undefined;
}

/** Formats each cluster's memory use against the limits. */
export function memoryTable(results: readonly MemoryResult[], idleMax: number, loadedMax: number): string {
  const rows = results.map((result) => [
    result.contender,
    ...bounded(result.idleBytes, idleMax),
    ...bounded(result.loadedBytes, loadedMax),
  ]);
  return textTable(['memory of a node', 'idle', 'bound', '', 'loaded', 'bound', ''], rows);
}

function bounded(bytes: number | undefined, max: number): string[] {
  return bytes === undefined ? ['?', mib(max), ''] : [mib(bytes), mib(max), verdict(bytes <= max)];
}

function mib(bytes: number): string {
  return `${Math.round(bytes / 1024 ** 2)} MiB`;
}
