import assert from 'node:assert/strict';
import { COMMIT_MS_MAX } from '../executor/limits.js';
import { LOCK_LEASE_MS } from '../quorum/eligibility/limits.js';

/**
 * A leader revokes the locks of a batch that has not renewed them for this long. That is longer than any script runs.
 */
export const GRANT_MS_MAX = 10_000;
/** How often a leader checks for batches whose origin node is down, and how many consecutive checks must agree. */
export const GRANTS_CHECK_MS = 400;
export const FAILED_CHECKS_MAX = 2;
/** The retry interval for an unacknowledged unlock. */
export const UNLOCK_RETRY_MS = 100;

/** Initial elements per end of a list or stream, for a non-replica that fetches rows from the leader. */
export const FETCH_PER_END = 8;
/** The ends of a list come with its lock grant unless they are larger than this, or it has more keys than this. */
export const ENDS_KEYS_MAX = 64;
export const ENDS_BYTES_MAX = 48 * 1024;
/** Maximum fetched rows to cache, and maximum attempts for a fetch that times out. */
export const FETCH_CACHED_MAX = 4_096;
export const FETCH_TRIES_MAX = 4;
/** A request for blocks waits this long for the build of a score index, and is then repeated. */
export const BUILD_WAIT_MS = 200;

assert(COMMIT_MS_MAX + FAILED_CHECKS_MAX * GRANTS_CHECK_MS < GRANT_MS_MAX);
assert(2 * LOCK_LEASE_MS <= (FAILED_CHECKS_MAX - 1) * GRANTS_CHECK_MS);
