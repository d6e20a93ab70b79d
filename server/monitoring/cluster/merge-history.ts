/** Merges the nodes' time series into one. */

import { setImmediate } from 'node:timers/promises';
import type { ErrorCounts } from '../node/statistics.js';
import { Distribution } from './latency-distribution.js';
import { MS_PER_S, STEP_MS } from './limits.js';
import type { HistoryReport, NodeHistory, Series } from './report-fields.js';

const STEPS_PER_TICK = 6;

/** `calls` is null if the query selected a different node. `durations` is a packed `Distribution`. */
export type ReportedStep = readonly [
  endMs: number,
  memoryBytes: number,
  diskUsedBytes: number | null,
  calls: number | null,
  durations: string,
  // Absent if `calls` is null.
  errors?: ErrorCounts,
];

export interface ReportedHistory {
  /** End time of the node's oldest step, even if it is outside the requested range. */
  readonly firstMs: number | null;
  readonly steps: readonly ReportedStep[];
  /** Calls per command over the last hour. */
  readonly calls: readonly (readonly [name: string, calls: number])[];
  readonly room: Omit<NodeHistory, 'id' | 'memoryBytes' | 'diskUsedBytes'>;
}

/** Merges the steps that ended in (`sinceMs`, `untilMs`], starting no earlier than the oldest step of any node. */
export async function mergeHistory(
  reported: ReadonlyMap<string, ReportedHistory>,
  sinceMs: number,
  untilMs: number,
): Promise<Omit<HistoryReport, 'marks' | 'silent'>> {
  const knownMs = Math.min(...[...reported.values()].map(({ firstMs }) => firstMs ?? Number.POSITIVE_INFINITY));
  const timesMs: number[] = [];
  const fromMs = Math.max(knownMs, (Math.floor(sinceMs / STEP_MS) + 1) * STEP_MS);
  for (let endMs = fromMs; endMs <= untilMs; endMs += STEP_MS) timesMs.push(endMs);
  const calls = timesMs.map((): number | null => null);
  const availabilityErrors = [...calls];
  const clientErrors = [...calls];
  const durations = timesMs.map(() => new Distribution());
  const nodes: NodeHistory[] = [];
  for (const [id, { steps, room }] of reported) {
    // Merging an hour of one node's data takes a few ms, so yield to clients between nodes.
    if (steps.length > STEPS_PER_TICK) await setImmediate();
    const memoryBytes = timesMs.map((): number | null => null);
    const diskUsedBytes = [...memoryBytes];
    for (const [endMs, memory, disk, stepCalls, packed, errors] of steps) {
      const at = (endMs - fromMs) / STEP_MS;
      if (timesMs[at] !== endMs) continue;
      memoryBytes[at] = memory;
      diskUsedBytes[at] = disk;
      addCount(calls, at, stepCalls);
      addCount(availabilityErrors, at, errors?.[0]);
      addCount(clientErrors, at, errors?.[1]);
      durations[at].addPacked(packed);
    }
    nodes.push({ id, memoryBytes, diskUsedBytes, ...room });
  }
  const percentiles = (percent: number) => durations.map((step) => step.percentile(percent));
  return {
    stepMs: STEP_MS,
    timesMs,
    commands: commandsOf(reported.values()),
    perSecond: ratesOf(calls),
    availabilityErrorsPerSecond: ratesOf(availabilityErrors),
    clientErrorsPerSecond: ratesOf(clientErrors),
    p50Us: percentiles(50),
    p99Us: percentiles(99),
    p999Us: percentiles(99.9),
    nodes: nodes.sort((a, b) => (a.id < b.id ? -1 : 1)),
  };
}

function addCount(sums: (number | null)[], at: number, count: number | null = null): void {
  if (count !== null) sums[at] = (sums[at] ?? 0) + count;
}

function ratesOf(counts: Series): Series {
  return counts.map((count) => count && (count * MS_PER_S) / STEP_MS);
}

function commandsOf(reported: Iterable<ReportedHistory>): HistoryReport['commands'] {
  const sums = new Map<string, number>();
  for (const { calls } of reported) for (const [name, count] of calls) sums.set(name, (sums.get(name) ?? 0) + count);
  return [...sums]
    .map(([name, calls]) => ({ name, calls }))
    .sort((a, b) => b.calls - a.calls || (a.name < b.name ? -1 : 1));
}
