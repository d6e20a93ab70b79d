import assert from 'node:assert/strict';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';

/**
 * How many coordinators an operation is given to, if earlier ones have gone away with it or their stores have failed.
 * Each may take a request timeout.
 */
export const RUNS_MAX = 3;
/** How often a write is offered to all possible coordinators while each of them declines it. */
export const ROUNDS_MAX = 3;

/** How many of its last written keys a session remembers, for `WAIT`. */
export const LAST_WRITES_MAX = 32;
/** How often `WAIT` asks whether replicas hold them. */
export const HELD_PAUSE_MS = 20;

/** A frame to a lead has so many errands at most, and takes no more once it has so many bytes. A longer errand travels alone. */
export const FRAME_ERRANDS_MAX = 512;
export const FRAME_BYTES_FULL = 64 * 1024;

/** How often, and after which time, a transaction begins anew because a lead of its keys went away. */
export const LEADS_GONE_MAX = 50;
export const LEAD_GONE_MS = 40;
/** With more keys an operation is no single step: others can come between. */
export const TRANSACTION_KEYS_MAX = 10_000;
/** How often a transaction begins anew because it needs more keys than it has named. */
export const TRANSACTION_RUNS_MAX = 1_000;

/** How many increments are done as one. If that fails, all of them fail. */
export const INCREMENTS_SUMMED_MAX = 128;

assert(FRAME_ERRANDS_MAX <= GROUP_ROWS_MAX);
