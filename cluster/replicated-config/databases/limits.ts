/**
 * How far ahead of the clock a flush watermark is set, so that it also covers the writes that other nodes accept before
 * the flush reaches them.
 */
export const AHEAD_MS = 500;

/** How many keys the sweep removes together, as one slice of background work. */
export const SWEEP_KEYS = 64;
/** If keys were being written, or the store has failed, the sweep of a partition is repeated after this time. */
export const SWEEP_RETRY_MS = 500;
