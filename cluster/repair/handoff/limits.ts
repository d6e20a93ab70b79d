import assert from 'node:assert/strict';

/** Approximate memory of a hint besides its key: map slot, hint, string headers, time. */
export const HINT_OVERHEAD_BYTES = 240;

/** Hint rows per store write, and per page when loading. */
export const BATCH_ROWS_MAX = 1_024;
export const LOAD_ROWS = 1_024;

/** Bounds of the exponential backoff after a store failure. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;

/** Hints per delivery slice, which is also the maximum number of requests in flight to one node. */
export const SLICE_HINTS = 64;
/** Maximum object bytes in flight to one node. A single larger object is still sent. */
export const SLICE_BYTES_MAX = 4 * 1024 * 1024;

/** How often to look for hints whose node can be reached. */
export const WAKE_PERIOD_MS = 1_000;
/** Bounds of the exponential backoff after a failed delivery. */
export const BACK_OFF_MIN_MS = 1_000;
export const BACK_OFF_MAX_MS = 60_000;

/** Scans for expired hints per `hint-window-ms`, and the bounds of the scan interval. */
export const EXPIRY_SCANS_PER_WINDOW = 10;
export const EXPIRY_PERIOD_MIN_MS = 100;
export const EXPIRY_PERIOD_MAX_MS = 60_000;
/** Hints checked between two waits for the throttle. */
export const EXPIRY_SLICE_HINTS = 4_096;

/** Retry interval and maximum attempts for removing a handed-off object. After that it is left to the orphan sweep. */
export const REMOVAL_RETRY_MS = 200;
export const REMOVAL_ATTEMPTS_MAX = 25;
/** Maximum objects queued for removal. The excess is left to the orphan sweep. */
export const PENDING_REMOVALS_MAX = 65_536;

/** The pause between two partitions of an orphan sweep. */
export const SWEEP_PAUSE_MS = 200;
/** The pause if no further partition holds any orphans. */
export const SWEEP_IDLE_MS = 4_000;
/** An extra pause for each row of the last partition, so that at most 2,000 rows a second are read. */
export const SWEEP_PAUSE_PER_ROW_MS = 0.5;
/** Maximum orphans, and approximate object bytes, per handoff batch. */
export const SWEEP_ORPHANS = 64;
export const SWEEP_BYTES_MAX = 4 * 1024 * 1024;

/** Minimum interval between log lines about a failing store. */
export const LOG_PERIOD_US = 10_000_000;
/** Minimum interval between log lines about dropped hints. */
export const DROPPED_LOG_PERIOD_US = 60_000_000;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(BACK_OFF_MIN_MS < BACK_OFF_MAX_MS);
assert(EXPIRY_PERIOD_MIN_MS < EXPIRY_PERIOD_MAX_MS);
/** While a node's catch-up waits for the sweep, it pauses less, and only deliveries are throttled. */
export const AWAITED_SWEEP = { forMs: 3_000, pauseMs: 5 } as const;
