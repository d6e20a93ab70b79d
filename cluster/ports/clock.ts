/** The two clocks of a node. All code in `cluster/` reads the time here. */
export interface Clock {
  /** Wall-clock time in ms since 1970. May jump either way. */
  nowMs(): number;
  /** µs since some fixed moment. It never goes back. Only for durations. */
  monotonicUs(): number;
  /** The part of `nowMs` by which tests have advanced the time (`services/time-advance.ts`). */
  readonly advancedMs?: number;
  /** The monotonic time of the last advance, or infinity while other nodes may be ahead of this one. */
  readonly advancedAtUs?: number;
}
