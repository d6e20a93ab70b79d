/** The two clocks of a node. All code in `cluster/` reads the time here. */
export interface Clock {
  /** Wall-clock time in ms since 1970. May jump either way. */
  nowMs(): number;
  /** µs since some fixed moment. It never goes back. Only for durations. */
  monotonicUs(): number;
  /** The part of `nowMs` by which tests have advanced the time (`services/time-advance.ts`). */
  readonly advancedMs?: number;
  /** The monotonic time of the last advance. */
  readonly advancedAtUs?: number;
  /** The part of `advancedMs` that was added in the last `realMs`. It may be too high. */
  advancedWithinMs?(realMs: number): number;
}

/** HOT PATH. How far the wall clock has moved in the last `realMs`, which is further if a test has advanced it. */
export function wallSpanMs(clock: Pick<Clock, 'advancedWithinMs'>, realMs: number): number {
  return realMs + (clock.advancedWithinMs?.(realMs) ?? 0);
}
