import assert from 'node:assert';
import type { Run } from './rounds.js';

/** Returns the median, averaging the middle two of an even count. Throws on an empty array. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const upper = sorted[sorted.length >> 1];
  const lower = sorted[(sorted.length - 1) >> 1];
  assert(upper !== undefined && lower !== undefined, 'cannot take the median of an empty list');
  return (lower + upper) / 2;
}

/** Returns the median of each metric independently. */
export function medianRun(runs: readonly Run[]): Run {
  const cpuUs = runs.map((run) => run.cpuUs).filter((us) => us !== undefined);
  return {
    operationsPerSecond: median(runs.map((run) => run.operationsPerSecond)),
    p50Ms: median(runs.map((run) => run.p50Ms)),
    p99Ms: median(runs.map((run) => run.p99Ms)),
    cpuUs: cpuUs.length === 0 ? undefined : median(cpuUs),
  };
}
