/** Fairness limits, which bound how long one client's requests can delay other clients. */

/**
 * The time slice of one client, and the budget of all clients per tick, in µs. A running request is never preempted.
 */
export const CLIENT_SLICE_US = 2_500;
export const TICK_BUDGET_US = 20_000;
/**
 * The per-tick budget shared by heavy clients, which exhausted their slice in an earlier tick and have more work.
 * Bounds how long they delay light clients.
 */
export const HEAVY_BUDGET_US = 4_000;
/** Maximum queued requests of one client dispatched before yielding to other clients. */
export const REQUESTS_PER_TICK = 32;

/**
 * A command with up to `UNBATCHED_KEYS_MAX` keys requests them all together. A larger one uses batches of
 * `KEYS_PER_BATCH`.
 */
export const UNBATCHED_KEYS_MAX = 1024;
export const KEYS_PER_BATCH = 256;
/** Maximum bytes of values that a multi-key command requests at a time, estimated from earlier values. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** Lower bound for the estimated size of one value. */
export const VALUE_BYTES_ESTIMATE_MIN = 32 * 1024;
