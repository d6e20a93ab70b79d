import assert from 'node:assert/strict';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';

/** How many nodes a request is sent to if earlier ones have failed with it. Each may take a request timeout. */
export const RUNS_MAX = 3;
/** How often a put is offered to all possible coordinators while each of them declines it. */
export const ROUNDS_MAX = 3;
/** How often a program is offered to a leader that declines it, before it runs at its origin. */
export const PROGRAM_OFFERS_MAX = 8;
/** With less time to start a put, coordinators would decline it too often because of ordinary delays. */
export const PUT_DEADLINE_MS_MIN = 20;

/** How many of its last written keys a session remembers for `WAIT`. */
export const LAST_WRITES_MAX = 32;

/** Maximum requests in a frame to a leader. It takes no more once it has this many bytes; a longer request travels alone. */
export const FRAME_REQUESTS_MAX = 512;
export const FRAME_BYTES_FULL = 64 * 1024;
/** Maximum commands in one request, and maximum requests in flight per key: the second travels while the leader runs the first. */
export const COMMANDS_A_REQUEST_MAX = 256;
export const REQUESTS_IN_FLIGHT_MAX = 2;
/** How many increments are sent as one. If that fails, all of them fail. */
export const INCREMENTS_SUMMED_MAX = 128;

/** How long a request waits for a leader that takes it, and how often it looks. Less if too few nodes are reachable for a write. */
export const LEADER_WAIT_MS_MAX = 4_000;
export const LEADER_CHECK_MS = 5;
export const HOPELESS_MS = 100;
/** A request for a busy key is sent again after this pause, for at most this long. */
export const RESEND_MS = 100;
export const RESEND_MS_MAX = 60_000;
/** How long an origin waits for a reachable node to report the outcome of a request. */
export const OUTCOME_MS_MAX = 15_000;
/** A slow reply is first asked for after this time, then after twice as long each time, up to `RESEND_MS`. */
export const POLL_MS_MIN = 2;

/** Shorter replies are encoded into memory that is reused. */
export const ANSWERS_MEMORY_BYTES = 256 * 1024;
/** Longer replies are fetched in pieces of this size. A node keeps them for this long, and this many bytes of them. */
export const ANSWER_PIECE_BYTES = 4 * 1024 * 1024;
export const ANSWER_KEPT_MS = 30_000;
export const ANSWERS_KEPT_BYTES_MAX = 512 * 1024 * 1024;

assert(FRAME_REQUESTS_MAX <= GROUP_ROWS_MAX);
