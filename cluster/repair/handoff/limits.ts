import assert from 'node:assert/strict';

/** Approximate memory of a hint besides its key: map slot, hint, string headers, time. */
export const HINT_OVERHEAD_BYTES = 240;

/** How many rows one batch writes to the store, and one scan reads. */
export const BATCH_ROWS_MAX = 1_024;
export const LOAD_ROWS = 1_024;

/** After a failure the store is tried again after this time, doubled after each further failure. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;

/** How many hints one slice of a delivery reads and sends, and so how many requests to one node are under way. */
export const SLICE_HINTS = 64;
/** Most bytes of objects under way to one node, unless a single object is longer. */
export const SLICE_BYTES_MAX = 4 * 1024 * 1024;

/** How often to look for hints whose node can be reached. */
export const WAKE_PERIOD_MS = 1_000;
/** A node that answers with errors is left alone for this time, doubled each further time. */
export const BACK_OFF_MIN_MS = 1_000;
export const BACK_OFF_MAX_MS = 60_000;

/** How often in a `hint-window-ms` to look for hints that are too old, and the least time between two looks. */
export const EXPIRIES_A_WINDOW = 10;
export const EXPIRY_PERIOD_MIN_MS = 100;
export const EXPIRY_PERIOD_MAX_MS = 60_000;
/** How many hints are checked in one go. */
export const EXPIRY_SLICE_HINTS = 4_096;

/**
 * A copy that can't be removed yet is tried again after this time, and at most this often. The orphan sweep removes the
 * rest.
 */
export const LEAVE_PERIOD_MS = 200;
export const LEAVE_ATTEMPTS_MAX = 25;
/** Most copies that wait to be removed. The orphan sweep removes further ones. */
export const LEAVING_MAX = 65_536;

/** The pause between two partitions of an orphan sweep. */
export const SWEEP_PAUSE_MS = 200;
/** The pause if no further partition holds any orphans. */
export const SWEEP_REST_MS = 4_000;
/** An extra pause for each row of the last partition, so that at most 2,000 rows a second are read. */
export const SWEEP_PAUSE_A_ROW_MS = 0.5;
/** How many orphans are handed over at a time, and about how many bytes of their objects. */
export const SWEEP_ORPHANS = 64;
export const SWEEP_BYTES_MAX = 4 * 1024 * 1024;

/** The least time between two log lines about a failing store. */
export const LOG_PERIOD_US = 10_000_000;
/** The least time between two log lines about dropped hints; each says how many there were. */
export const DROPPED_LOG_PERIOD_US = 60_000_000;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(BACK_OFF_MIN_MS < BACK_OFF_MAX_MS);
assert(EXPIRY_PERIOD_MIN_MS < EXPIRY_PERIOD_MAX_MS);
