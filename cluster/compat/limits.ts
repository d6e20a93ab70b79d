import assert from 'node:assert/strict';
import { COMMIT_MS_MAX } from '../executor/limits.js';
import { HELD_MS } from '../quorum/eligibility/limits.js';
import { SILENT_MAX_MS } from '../wire/limits.js';

/** A leader revokes the locks of a batch that has not renewed them for this long. That is longer than any script runs. */
export const GRANT_MS_MAX = 10_000;
/** How often a leader looks for batches whose nodes have gone, and how many looks in a row must find that. */
export const GRANTS_CHECK_MS = 400;
export const CHECKS_GONE = 2;
/** A leader that has not acknowledged a commit by then is bypassed, because others may soon lead its keys. */
export const COMMIT_LATE_MS = 300;
/** How long a new leader waits for other nodes to write the commits that they know. */
export const WRITTEN_MS_MAX = 2 * COMMIT_LATE_MS;
/** Longer commits go to each replica directly, and not through the leaders. */
export const COMMIT_BYTES_MAX = 8 * 1024 * 1024;
/** Replicas hear within this time that a batch has ended everywhere. An unanswered unlock is repeated after the second. */
export const FORGET_MS = 20;
export const UNLOCK_AGAIN_MS = 100;

/** A node that is no replica first asks for this many elements at each end, and for about this many bytes at a time. */
export const ASKED_AT_EACH_END = 8;
export const ASKED_BYTES = 256 * 1024;
/** How many of these rows it keeps, and how often it repeats a request that times out. */
export const ASKED_KEPT_MAX = 4_096;
export const ASKED_TRIES_MAX = 4;

assert(COMMIT_MS_MAX + CHECKS_GONE * GRANTS_CHECK_MS < GRANT_MS_MAX);
assert(COMMIT_LATE_MS + GRANTS_CHECK_MS < SILENT_MAX_MS);
assert(2 * HELD_MS <= (CHECKS_GONE - 1) * GRANTS_CHECK_MS);
