import assert from 'node:assert/strict';

/** Most nodes of trees in one question. Each is answered with up to 32 hashes of 8 bytes. */
export const TREE_NODES_MAX = 512;

/**
 * A page ends after this many keys, this many bytes of records read, or this many bytes of the answer; the bytes are
 * approximate.
 */
export const PAGE_KEYS = 1_024;
export const PAGE_RECORD_BYTES = 4 * 1024 * 1024;
export const PAGE_ANSWER_BYTES = 128 * 1024;

/**
 * How long a question for a page waits for the governor. Then the answer is "busy", and the question is repeated after
 * the pause.
 */
export const ANSWER_WAIT_MS = 200;
export const BUSY_PAUSE_MS = 100;
/** After this many answers "busy" in a row the peer is left for another exchange. */
export const BUSY_MAX = 300;

/** Leaves that differ are compared again after this time. Writes that were under way have arrived by then. */
export const SETTLE_MS = 500;
/** Versions written within this time are left for another exchange, because they may still be under way. */
export const RECENT_MS = 2_000;

/** How many keys are repaired at a time, and about how many bytes of their objects. */
export const REPAIR_KEYS = 32;
export const REPAIR_BYTES = 4 * 1024 * 1024;

assert(ANSWER_WAIT_MS < SETTLE_MS && SETTLE_MS < RECENT_MS);

/** The retry interval of a node's catch-up, while too few peers are reachable or in agreement. */
export const CATCH_UP_AGAIN_MS = 200;
