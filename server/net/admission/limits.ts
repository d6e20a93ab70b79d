/** Limits for `CLIENT PAUSE` and write backpressure. */

/** A long pause is checked again after this time, because no timer may be longer than 2^31 ms. */
export const PAUSE_STEP_MS_MAX = 3_600_000;

/** How often queued writes are checked for free capacity or a timeout. */
export const BACKPRESSURE_POLL_MS = 10;

/** Queued writes are rejected once none has been admitted for this many request timeouts. */
export const BACKPRESSURE_TIMEOUTS_MAX = 5;

/** Maximum queued writes admitted per tick. */
export const WRITES_ADMITTED_PER_TICK = 128;
