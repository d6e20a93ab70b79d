/** What one run measured. */
export interface Measurement {
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** `takenMs`: how long each operation took, in any order. `lastedMs`: all of them together. */
export function measured(takenMs: number[], lastedMs: number): Measurement {
  takenMs.sort((a, b) => a - b);
  const [p50Ms = 0, p99Ms = 0] = [0.5, 0.99].map((share) => takenMs[Math.floor(takenMs.length * share)]);
  return { operationsPerSecond: (takenMs.length * 1000) / lastedMs, p50Ms, p99Ms };
}
