import assert from 'node:assert/strict';
import { COMMIT_MS_MAX } from '../executor/limits.js';
import { LOCK_LEASE_MS } from '../quorum/eligibility/limits.js';
import { SILENT_MAX_MS } from '../wire/limits.js';

/** A leader revokes the locks of a batch that has not renewed them for this long. That is longer than any script runs. */
export const GRANT_MS_MAX = 10_000;
/** How often a leader checks for batches whose origin node is down, and how many consecutive checks must agree. */
export const GRANTS_CHECK_MS = 400;
export const FAILED_CHECKS_MAX = 2;
/**
 * A leader that does not acknowledge a commit within this time is bypassed, because another node may soon lead its
 * keys.
 */
export const COMMIT_LATE_MS = 300;
/** How long a new leader waits for other nodes to finish writing their pending commits. */
export const COMMIT_WAIT_MS_MAX = 2 * COMMIT_LATE_MS;
/** Commits larger than this go directly to the replicas instead of through the leaders. */
export const COMMIT_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The delay before replicas are notified that a batch has ended everywhere, and the retry interval for an
 * unacknowledged unlock.
 */
export const RELEASE_DELAY_MS = 20;
export const UNLOCK_RETRY_MS = 100;

/** Initial elements per end of a list or stream, for a non-replica that fetches rows from the leader. */
export const FETCH_PER_END = 8;
/** The ends of a list come with its lock grant unless they are larger than this, or it has more keys than this. */
export const ENDS_KEYS_MAX = 64;
export const ENDS_BYTES_MAX = 48 * 1024;
/** Maximum fetched rows to cache, and maximum attempts for a fetch that times out. */
export const FETCH_CACHED_MAX = 4_096;
export const FETCH_TRIES_MAX = 4;

assert(COMMIT_MS_MAX + FAILED_CHECKS_MAX * GRANTS_CHECK_MS < GRANT_MS_MAX);
assert(COMMIT_LATE_MS + GRANTS_CHECK_MS < SILENT_MAX_MS);
assert(2 * LOCK_LEASE_MS <= (FAILED_CHECKS_MAX - 1) * GRANTS_CHECK_MS);
