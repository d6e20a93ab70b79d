import assert from 'node:assert/strict';

/** Interval at which a node polls its peers for written keys, even without a notification. */
export const POLL_MS = 250;
/** A peer that has not polled within this time is unsubscribed. */
export const SUBSCRIBER_TIMEOUT_MS = 5_000;
/**
 * Maximum bytes of key names buffered for a peer between polls. On overflow, the peer must assume that every key was
 * written.
 */
export const NAMES_BYTES_MAX = 1024 * 1024;

/** The share of its registered keys that a replica invalidates when its table is full. */
export const EVICTED_SHARE = 0.001;
/** How long an invalidation waits for the report of a key's slowest replica. */
export const ROUND_MS_MAX = 100;
/** For how many keys, at least, a node remembers that `BCAST` clients know of their expiry. */
export const ANNOUNCED_EXPIRIES_MAX = 50_000;
/** An expiry is reported as at most this old. */
export const EXPIRED_MS_MAX = 2 ** 32 - 1;

assert(SUBSCRIBER_TIMEOUT_MS > 4 * POLL_MS);

/** How often a node checks the field deadlines of the small hashes that it has read, and for how many hashes. */
export const FIELD_POLL_MS = 100;
export const FIELD_DEADLINES_MAX = 100_000;
