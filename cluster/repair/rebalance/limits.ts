import assert from 'node:assert/strict';

/** Partitions that are pulled at a time. */
export const PULLS_MAX = 4;
/** Rows that are merged in one go. */
export const MERGE_ROWS = 64;
/** How many partitions are compared with the primaries, and declared, at a time. */
export const CHECK_PLACES = 64;
/**
 * A received partition is compared only after this part of `transfer-settle-ms`, so that others have heard that the
 * node should hold it.
 */
export const CHECKS_A_RETIREMENT = 6;

/**
 * How often to look for something to receive, while there is something and while there is not. Declarations are at most
 * as frequent as the first.
 */
export const BUSY_PERIOD_MS = 250;
export const IDLE_PERIOD_MS = 1_000;

/** After a failed pull or comparison a partition rests for this time, doubled after each further failure. */
export const RETRY_MIN_MS = 500;
export const RETRY_MAX_MS = 10_000;

/**
 * The time between giving up a partition and dropping its first row. Nodes that have not heard of it may still ask for
 * it.
 */
export const DROP_AFTER_MS = 5_000;
/** How often to look for partitions that can be given up, and for rows that can be dropped. */
export const RETIRE_PERIOD_MS = 1_000;
/** How many partitions one declaration gives up. */
export const RETIRE_PLACES = 256;
/** How many places are cleared at a time. */
export const CLEARINGS_MAX = 4;
/** Rows that are dropped in one go. */
export const DROP_ROWS = 64;

/** How long a leaving node waits for nodes that it has hints for. Anti-entropy then brings them what they miss. */
export const HINTS_WAIT_MS = 60_000;

/** After this time the log names a node that is down and should take over from this one, ... */
export const AWAITED_LOG_AFTER_MS = 5_000;
/** ... and again after each further period. */
export const AWAITED_LOG_PERIOD_MS = 60_000;

/** Over how many seconds the rate of a transfer is measured. */
export const RATE_SECONDS = 10;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(BUSY_PERIOD_MS < IDLE_PERIOD_MS);
