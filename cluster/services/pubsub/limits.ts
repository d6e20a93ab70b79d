import assert from 'node:assert/strict';

/** Messages for a peer are batched until the end of the tick, or until they reach this size. */
export const BATCH_BYTES_MAX = 256 * 1024;
/** Largest buffer that an emptied batch keeps for reuse. */
export const BATCH_BYTES_KEPT = 64 * 1024;
/** Publishers block while any peer has more unacknowledged message bytes than this. */
export const UNACKED_BYTES_MAX = 4 * 1024 * 1024;
/** Approximate chunk size for sending a node's subscriptions. */
export const UPDATE_CHUNK_BYTES = 256 * 1024;
/** Delay before retrying a failed greeting or subscription update. */
export const RETRY_MS = 500;

assert(BATCH_BYTES_KEPT <= BATCH_BYTES_MAX && BATCH_BYTES_MAX < UNACKED_BYTES_MAX);
