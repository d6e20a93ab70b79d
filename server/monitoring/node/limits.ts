/** Longer times are counted as this: one minute. */
export const LATENCY_US_MAX = 60_000_000;
/**
 * Two digits (1 %), as in Redis. A histogram then takes some 5 KiB, and seven for each of a hundred things stay below 5
 * MiB.
 */
export const SIGNIFICANT_DIGITS = 2;
/** The last minute consists of this many intervals. */
export const INTERVAL_COUNT = 6;
export const INTERVAL_MS = 10_000;
/** How many things are measured separately: commands, peers and a few others. Further ones share a recording. */
export const RECORDINGS_MAX = 512;
/** Keys that `HOTKEYS` counts at a time. Of more, the colder ones are forgotten. */
export const HOT_KEYS_KEPT = 10_000;
/** Arguments of a request that the slow log keeps. If there are more, the last one says how many. As in Redis. */
export const SLOW_ARGUMENTS_MAX = 32;
/** Bytes of one argument that the slow log keeps. As in Redis. */
export const SLOW_ARGUMENT_BYTES_MAX = 128;
/** Upper limit for `slowlog-max-len`. An entry takes some 5 KiB at worst. */
export const SLOW_ENTRIES_MAX = 100_000;
/** Memory of removed entries is freed only after this many of them. */
export const SLOW_LEFT_MIN = 128;
/** Times of one event that `LATENCY HISTORY` shows, one for each second. As in Redis. */
export const SPIKES_KEPT = 160;
/** How often the delay of the event loop is measured while the latency monitor is on. */
export const LOOP_PERIOD_MS = 100;
/** Arguments that `MONITOR` shows. For longer requests it says how many more there are. */
export const MONITORED_ARGUMENTS_MAX = 1024;
/** How often the free room of the disk is measured for `INFO`. */
export const DISK_PERIOD_MS = 2_000;
