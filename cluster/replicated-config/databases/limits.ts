/**
 * How far ahead of the clock a watermark lies. So everything that nodes write before they hear of the flush is below
 * it, and each node separates old from new writes at the moment when it hears.
 */
export const AHEAD_MS = 500;

/** How often a failed write of the state is repeated. */
export const RETRY_MS = 1_000;

/** How many keys the sweep removes together, as one slice of background work. */
export const SWEEP_KEYS = 64;
/** If keys were being written, or the store has failed, the sweep of a partition is repeated after this time. */
export const SWEEP_AGAIN_MS = 500;
