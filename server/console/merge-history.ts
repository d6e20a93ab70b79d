/** The page fetches only new time series samples and merges them with those it already has. */
import type { HistoryReport, Series } from '../monitoring/cluster/report-fields.js';

const HOUR_MS = 3_600_000;

/** Merges two reports. `later` wins where they overlap, and samples older than an hour are dropped. */
export function mergeHistory(earlier: HistoryReport, later: HistoryReport): HistoryReport {
  const firstLaterMs = later.timesMs[0] ?? Number.POSITIVE_INFINITY;
  const lastMs = later.timesMs.at(-1) ?? earlier.timesMs.at(-1) ?? 0;
  const kept = earlier.timesMs.flatMap((ms, step) => (ms > lastMs - HOUR_MS && ms < firstLaterMs ? [step] : []));
  const join = (before: Series | undefined, after: Series | undefined): Series => [
    ...kept.map((step) => before?.[step] ?? null),
    ...later.timesMs.map((_, step) => after?.[step] ?? null),
  ];
  // Keep the earlier samples of nodes that have stopped responding.
  const silent = earlier.nodes.filter(({ id }) => later.silent.includes(id));
  const nodes = [...later.nodes, ...silent].map((node) => {
    const [before, after] = [earlier, later].map(({ nodes }) => nodes.find(({ id }) => id === node.id));
    return {
      ...node,
      memoryBytes: join(before?.memoryBytes, after?.memoryBytes),
      diskUsedBytes: join(before?.diskUsedBytes, after?.diskUsedBytes),
    };
  });
  return {
    ...later,
    timesMs: [...kept.map((step) => earlier.timesMs[step] ?? 0), ...later.timesMs],
    perSecond: join(earlier.perSecond, later.perSecond),
    availabilityErrorsPerSecond: join(earlier.availabilityErrorsPerSecond, later.availabilityErrorsPerSecond),
    clientErrorsPerSecond: join(earlier.clientErrorsPerSecond, later.clientErrorsPerSecond),
    p50Us: join(earlier.p50Us, later.p50Us),
    p99Us: join(earlier.p99Us, later.p99Us),
    p999Us: join(earlier.p999Us, later.p999Us),
    nodes,
  };
}
