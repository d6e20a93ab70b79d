import assert from 'node:assert/strict';

/** Maximum partitions pulled concurrently. */
export const PULLS_MAX = 4;
/** Rows merged per batch. */
export const MERGE_ROWS = 64;
/** Maximum received partitions that are verified and announced together. */
export const VERIFY_BATCH_SIZE = 64;
/**
 * Verification waits for `transfer-settle-ms` divided by this, so that other nodes have learned of the new receiver.
 */
export const VERIFY_DELAY_DIVISOR = 6;

/** Poll intervals with and without partitions to receive. The first also limits how often ownership is announced. */
export const BUSY_PERIOD_MS = 250;
export const IDLE_PERIOD_MS = 1_000;

/** Bounds of the exponential backoff after a failed pull or verification. */
export const RETRY_MIN_MS = 500;
export const RETRY_MAX_MS = 10_000;

/** Delay between releasing a partition and dropping its rows. Nodes with an outdated view may still read it. */
export const DROP_AFTER_MS = 5_000;
/** Poll interval for partitions to release and rows to drop. */
export const RETIRE_PERIOD_MS = 1_000;
/** Maximum partitions released in one announcement. */
export const RETIRE_BATCH_SIZE = 256;
/** Maximum replication groups cleaned up concurrently. */
export const CLEANUP_CONCURRENCY = 4;
/** Rows dropped per batch. */
export const DROP_ROWS = 64;

/**
 * How long a leaving node waits to deliver hints to unreachable nodes. After that it leaves their repair to
 * anti-entropy.
 */
export const HINTS_WAIT_MS = 60_000;

/** Delay before the first warning about a down node that blocks rebalancing. */
export const AWAITED_LOG_AFTER_MS = 5_000;
/** Interval between further warnings. */
export const AWAITED_LOG_PERIOD_MS = 60_000;

/** The window over which transfer rates are measured. */
export const RATE_SECONDS = 10;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(BUSY_PERIOD_MS < IDLE_PERIOD_MS);
