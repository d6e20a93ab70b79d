import assert from 'node:assert/strict';
import { STALL_MS } from '../eligibility/limits.js';

/** A leader relies on a grant for this long after it has asked. If it dies, writes wait about as long. */
export const LEASE_MS = 100;
/**
 * A grantor honours a grant for this long after it has received the request. chrony slews a clock by up to 8.3%, so the
 * margin covers one slow and one fast clock.
 */
export const GRANT_MS = 120;
export const RENEW_MS = 50;
/** Without renewals for this long, both sides forget a lease, and stop observing writes. */
export const IDLE_MS = 1_000;
/** One read in this many takes a quorum despite the lease. It repairs replicas, and keeps their caches warm. */
export const QUORUM_READ_EVERY = 4_096;
/** A lease ends if more of its keys than this have a version whose quorum is unknown. */
export const UNSETTLED_KEYS_MAX = 4_096;
/** The wait before a recalled lease is requested again. It doubles while recalls follow each other within `resetMs`. */
export const BACKOFF = { firstMs: 30, msMax: 8_000, resetMs: 10_000 } as const;

assert(RENEW_MS < LEASE_MS && LEASE_MS < GRANT_MS && GRANT_MS < STALL_MS);
