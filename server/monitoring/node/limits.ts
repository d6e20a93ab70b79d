/** Latencies are clamped to one minute. */
export const LATENCY_US_MAX = 60_000_000;
/** A precision of two significant digits (1 %), as in Redis. */
export const LATENCY_BUCKETS_PER_DOUBLING = 128;
/** The last minute consists of this many intervals. */
export const INTERVAL_COUNT = 6;
export const INTERVAL_MS = 10_000;
/** Maximum separate latency recordings, for commands, peers and a few others. Any more share one overflow recording. */
export const RECORDINGS_MAX = 512;
/** Maximum keys that `HOTKEYS` tracks. Beyond that, the colder keys are dropped. */
export const HOT_KEYS_MAX = 10_000;
/** Maximum arguments per slow log entry. As in Redis, the last one then says how many were omitted. */
export const SLOW_ARGUMENTS_MAX = 32;
/** Bytes of one argument that the slow log keeps. As in Redis. */
export const SLOW_ARGUMENT_BYTES_MAX = 128;
/** The slow log is compacted only after this many entries have been removed. */
export const SLOW_COMPACT_MIN = 128;
/** Maximum samples per event in `LATENCY HISTORY`, as in Redis. There is at most one per second. */
export const SPIKES_MAX = 160;
/** How often the delay of the event loop is measured while the latency monitor is on. */
export const LOOP_PERIOD_MS = 100;
/** Arguments that `MONITOR` shows. For longer requests it says how many more there are. */
export const MONITORED_ARGUMENTS_MAX = 1024;
/** How often free disk space is measured for `INFO`. */
export const DISK_PERIOD_MS = 2_000;
