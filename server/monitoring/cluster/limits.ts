import assert from 'node:assert';
import { INTERVAL_MS } from '../node/limits.js';

export const MS_PER_S = 1000;
export const US_PER_MS = 1000;

/** Default and maximum number of keys or entries in a report. */
export const COUNT_DEFAULT = 20;
export const COUNT_MAX = 200;
/** Maximum bytes of key names or arguments in one list of a node's response. JSON escaping can expand them sixfold. */
export const LIST_BYTES_MAX = 256 * 1024;

/** One step of the time series equals one interval of the latency histograms. */
export const STEP_MS = INTERVAL_MS;
export const HISTORY_MS = 3_600_000;
/** Delay between the end of a step and its appearance in reports, so that all nodes have completed it. */
export const STEP_REPORT_DELAY_MS = 1000;
/**
 * Maximum bytes of per-command histograms in one step (3 MB per hour). Beyond that, those of the least called commands
 * are dropped.
 */
export const STEP_BYTES_MAX = 8 * 1024;
/** This resolution keeps percentiles within 2.2 % of those of the source histograms. */
export const BUCKETS_PER_DOUBLING = 16;

/** Window sizes for trend detection, in steps, tried in this order. */
export const TREND_STEPS = [360, 90, 20] as const;
/** Forecasts of full memory or a full disk are suppressed beyond 30 days. */
export const FULL_IN_S_MAX = 30 * 86_400;

/** Maximum events that a node keeps. The oldest are dropped first. */
export const EVENTS_MAX = 1000;
/** Observations of a node going down (or coming up) within this window count as one event. */
export const SAME_EVENT_MS = 30_000;

/** How long key sampling continues after the last query. */
export const SAMPLING_MS = 30_000;
/** Length of the sliding window for hot keys. */
export const SAMPLED_SECONDS = 10;
export const SAMPLES_PER_SECOND = 250;
/** Each multiple of this length in a key name costs one extra sample from the budget. */
export const SAMPLE_BYTES = 256;
/** Maximum keys sampled per request. */
export const SAMPLED_KEYS_MAX = 16;
/** A key with fewer samples is treated as noise. */
export const SAMPLES_MIN = 3;

/** How long the size survey continues after the last query. */
export const SURVEY_MS = 60_000;
/** Keys kept per ranking: by bytes, by element count and by queue length. */
export const RANKED_KEYS_MAX = 256;
/** How often the size survey polls for work. */
export const SURVEY_POLL_MS = 1000;
/** Pause after rescanning a partition, per unit of work (about one key). */
export const RESCAN_PAUSE_MS_PER_UNIT = 30;
/** Throttle costs, where one key is one unit: the units charged for opening a scan, and the bytes that add one unit. */
export const SCAN_UNITS = 4;
export const UNIT_BYTES = 8192;
/** Maximum written keys tracked between two queries. */
export const WRITTEN_KEYS_MAX = 512;
/** Maximum writes of short strings (below `WRITTEN_BYTES_MIN`) examined between two queries. */
export const WRITTEN_SHORT_MAX = 128;
export const WRITTEN_BYTES_MIN = 1024;
/** Page size for reading the rows of a large collection. */
export const ROWS_PER_PAGE = 128;
/** Rows sampled to estimate the bytes of a hash, set or sorted set. */
export const SAMPLED_ROWS = 2048;
/** Delay before a modified collection is recounted, per row. */
export const RECOUNT_MS_PER_ROW = 10;
/** An uncached value of at least this size is re-read once per `REREAD_MS`, instead of on every query. */
export const REREAD_BYTES_MIN = 64 * 1024;
export const REREAD_MS = 30_000;
/** Maximum keys with blocked clients that a node reports. Keys with the most clients come first. */
export const BLOCKED_KEYS_MAX = 1000;

assert(RANKED_KEYS_MAX >= COUNT_MAX);
assert(STEP_REPORT_DELAY_MS < STEP_MS);
