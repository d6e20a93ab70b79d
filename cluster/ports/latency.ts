/** Records a duration in µs. Called on the hot path, so it must not allocate. */
export interface LatencyRecorder {
  record(us: number): void;
}

/** Where durations are recorded. The process keeps HDR histograms; the simulator ignores them. */
export interface Latencies {
  /** Returns the recorder for one operation, such as `coordinator get`, `store write` or `peer 127.0.0.1:17002`. */
  recorder(name: string): LatencyRecorder;
}
