/** Throughput and latency of one run. */
export interface Measurement {
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Summarizes a run from its per-operation latencies, in any order, and its total duration. */
export function measured(latenciesMs: number[], elapsedMs: number): Measurement {
  latenciesMs.sort((a, b) => a - b);
  const [p50Ms = 0, p99Ms = 0] = [0.5, 0.99].map((share) => latenciesMs[Math.floor(latenciesMs.length * share)]);
  return { operationsPerSecond: (latenciesMs.length * 1000) / elapsedMs, p50Ms, p99Ms };
}
