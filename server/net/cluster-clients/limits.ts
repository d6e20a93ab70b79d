import assert from 'node:assert/strict';

/** Well below the smallest frame size limit. */
export const RESPONSE_BYTES_MAX = 8 * 2 ** 20;
/** Maximum bytes of invalidations queued for one node. On overflow, their targets must drop all keys. */
export const QUEUED_BYTES_MAX = 4 * 2 ** 20;
/** An upper bound for the encoding of a queued key, without its name. */
export const QUEUED_KEY_BYTES = 16;
/** The interval at which a stream of invalidations renews its lease. */
export const HEARTBEAT_MS = 1_000;
/** The lease ends after this many intervals without a message. */
export const MISSED_HEARTBEATS_MAX = 5;

assert(QUEUED_BYTES_MAX < RESPONSE_BYTES_MAX);
