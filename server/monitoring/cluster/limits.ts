import assert from 'node:assert';
import { INTERVAL_MS } from '../node/limits.js';

export const MS_PER_S = 1000;
export const US_PER_MS = 1000;

/** Keys or entries that a report has if nobody names a number, and at most. */
export const COUNT_DEFAULT = 20;
export const COUNT_MAX = 200;
/** Names of keys, or arguments, in one list of a node's answer. JSON may make six bytes of one. */
export const TOLD_BYTES_MAX = 256 * 1024;

/** A step of the history is an interval of the latency histograms. */
export const STEP_MS = INTERVAL_MS;
export const HISTORY_MS = 3_600_000;
/** A step is told so long after its end. By then all nodes have ended it. */
export const STEP_SETTLED_MS = 1000;
/** The distributions of single commands in one step, which is 3 MB an hour. Beyond that, the rarest commands have none. */
export const STEP_BYTES_MAX = 8 * 1024;
/** A percentile is then within 2.2 % of what the histograms say. */
export const BUCKETS_PER_DOUBLING = 16;

/** Over how many steps a trend is looked for, in this order. */
export const TREND_STEPS = [360, 90, 20] as const;
/** What is full later than that is not said to get full: 30 days. */
export const FULL_IN_S_MAX = 30 * 86_400;

/** Marks that a node keeps. The oldest go first. */
export const MARKS_MAX = 1000;
/** Nodes that see another one go or come within this time have seen the same event. */
export const SAME_EVENT_MS = 30_000;

/** Keys are sampled until so long after the last question. */
export const SAMPLING_MS = 30_000;
/** Hot keys are those of so many seconds. */
export const SAMPLED_SECONDS = 10;
export const SAMPLES_PER_SECOND = 250;
/** A name counts as one more sample for each so many bytes. */
export const SAMPLE_BYTES = 256;
/** Keys that are sampled of one request. */
export const SAMPLED_KEYS_MAX = 16;
/** A key that was drawn less often may be any key. */
export const SAMPLES_MIN = 3;

/** The survey of sizes goes on until so long after the last question. */
export const SURVEY_MS = 60_000;
/** Keys that a node remembers by each measure: bytes, elements, and elements of queues. */
export const LARGEST_KEPT = 256;
/** How often the survey looks for work. */
export const SURVEY_LOOK_MS = 1000;
/** After a partition that was walked before, it rests so long for each key. */
export const REWALK_REST_MS_PER_UNIT = 30;
/** What the governor is told for opening a scan, and how many bytes count as one more key. */
export const SCAN_UNITS = 4;
export const UNIT_BYTES = 8192;
/** Written keys that are noted between two questions. */
export const WRITTEN_KEYS_MAX = 512;
/** Of writes of short strings, only so many are looked at between two questions. */
export const WRITTEN_SHORT_MAX = 128;
export const WRITTEN_BYTES_MIN = 1024;
/** Rows of a large collection that are read at a time. */
export const ROWS_A_PAGE = 128;
/** Rows from which the bytes of a hash, a set or a sorted set are estimated. */
export const SAMPLED_ROWS = 2048;
/** A collection that has changed is counted again after so long for each of its rows. */
export const RECOUNT_MS_PER_ROW = 10;
/** A value of so many bytes that is on the disk only is not read for each question, but after so long. */
export const REREAD_BYTES_MIN = 64 * 1024;
export const REREAD_MS = 30_000;
/** Keys with blocked clients that a node tells of: those with most. */
export const AWAITED_KEYS_MAX = 1000;

assert(LARGEST_KEPT >= COUNT_MAX);
assert(STEP_SETTLED_MS < STEP_MS);
