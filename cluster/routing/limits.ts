import assert from 'node:assert/strict';
import { RETRIES_MAX, RETRY_MS } from '../executor/limits.js';
import { STARTUP_TIMEOUT_MS } from '../membership/clocks/limits.js';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';

/** Maximum attempts of a request that fails at its coordinator. Each may take a full request timeout. */
export const RUNS_MAX = 3;
/** Maximum passes over all possible coordinators while each declines a put. */
export const ROUNDS_MAX = 3;
/** Maximum attempts to forward a program to a leader that declines it. It then runs at its origin. */
export const PROGRAM_OFFERS_MAX = 8;
/** A program with a longer reply runs at its origin, so that the replies to a message of programs fit in one frame. */
export const PROGRAM_REPLY_BYTES_MAX = 64 * 1024;
/** Minimum start deadline of a forwarded put. With less, ordinary delays would cause too many declines. */
export const PUT_DEADLINE_MS_MIN = 20;

/** How many keys a node adds to the expiries that it remembers as decided before it forgets older ones, and their size. */
export const DECIDED_KEYS_MAX = 4_096;
export const DECIDED_NAME_BYTES_MAX = 256;

/** How many of its last written keys a session remembers for `WAIT`. */
export const LAST_WRITES_MAX = 32;

/**
 * Maximum requests per frame to a leader, and the size at which a frame is full. A larger request gets its own frame.
 */
export const FRAME_REQUESTS_MAX = 512;
export const FRAME_BYTES_FULL = 64 * 1024;
/** Values that would make the response to several reads longer are fetched one by one. */
export const READS_RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum requests in flight per key. With two, one can be in transit while the leader runs the other. */
export const REQUESTS_IN_FLIGHT_MAX = 2;
/** Maximum increments combined into one update. They fail together. */
export const INCREMENTS_SUMMED_MAX = 128;

/**
 * How long a request waits for a leader to accept it, the poll interval, and the shorter wait if no write quorum is
 * reachable.
 */
export const LEADER_WAIT_MS_MAX = 4_000;
export const LEADER_CHECK_MS = 5;
export const NO_QUORUM_WAIT_MS = 100;
/** How long an `MSET` that waits for its locks counts against the writes in flight. */
export const COUNTED_LOCK_WAIT_MS_MAX = 250;
/** Retry interval and total retry time for a request on a busy key. */
export const RESEND_MS = 100;
export const RESEND_MS_MAX = 60_000;
/** How long an origin waits for a reachable node to report the outcome of a request. */
export const OUTCOME_MS_MAX = 15_000;
/** How long a starting node is kept waiting for the requests that were in flight to it when it failed. */
export const RESTART_WAIT_MS_MAX = 400;
/** Initial poll interval for a slow reply. It doubles up to `RESEND_MS`. */
export const POLL_MS_MIN = 2;

/** Size of the reusable buffers for encoding replies. */
export const REPLY_BUFFER_BYTES = 256 * 1024;
/**
 * Larger replies are fetched in chunks of this size. The next two limits bound how long, and how many bytes, a node
 * keeps for fetching.
 */
export const REPLY_CHUNK_BYTES = 4 * 1024 * 1024;
export const REPLY_KEPT_MS = 30_000;
export const REPLIES_KEPT_BYTES_MAX = 512 * 1024 * 1024;
/** A client's requests on a key are a backlog if this many wait separately. Requests of one kind wait as one. */
export const BACKLOG_MIN = 2;

// A program waits for a leader as long as a single-key request does.
assert(RETRIES_MAX * RETRY_MS >= LEADER_WAIT_MS_MAX);
assert(RESTART_WAIT_MS_MAX < STARTUP_TIMEOUT_MS);
assert(FRAME_REQUESTS_MAX <= GROUP_ROWS_MAX);
