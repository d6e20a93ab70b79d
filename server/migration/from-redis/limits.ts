/** Limits of the replay of a source's replication stream. */

/** Limits of a batch. A transaction of the source is never split to fit. */
export const BATCH_COMMANDS_MAX = 1000;
export const BATCH_BYTES_MAX: number = 1024 * 1024;
export const BATCHES_IN_FLIGHT_MAX = 4;
/** The default of `client-query-buffer-limit`, for a user who may not read the option. */
export const REQUEST_BYTES_DEFAULT: number = 64 * 1024 * 1024;

/**
 * Stale keys are refetched when the stream is idle, when this many have accumulated, or after this much of the stream.
 */
export const STALE_KEYS_MAX = 10_000;
export const STALE_STREAM_BYTES_MAX: number = 4 * 1024 * 1024;

/** Limits of one round of reads. */
export const READ_KEYS_MAX = 512;
export const READ_BYTES: number = 8 * 1024 * 1024;

/** Maximum refetched keys whose offsets are tracked individually. */
export const AHEAD_KEYS_MAX = 1_000_000;
