/** Limits for write backpressure. */

/** How often queued writes are checked for free capacity or a timeout. */
export const BACKPRESSURE_POLL_MS = 10;

/** Queued writes are rejected once none has been admitted for this many request timeouts. */
export const BACKPRESSURE_TIMEOUTS_MAX = 5;

/** Maximum queued writes admitted per tick. */
export const WRITES_ADMITTED_PER_TICK = 128;
