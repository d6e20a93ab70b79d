import assert from 'node:assert/strict';
import { BATCH_BYTES_MAX } from '../storage/journal/limits.js';
import { DIRTY_SHARE_MAX, HELD_FAST_SHARE_MAX } from '../storage/replica/limits.js';
import { OUTSTANDING_MAX } from '../wire/limits.js';

/** An object stores the number of its siblings in 16 bits. */
const ENCODABLE_SIBLINGS_MAX = 65_535;
/** It stores the number of its clock entries in 8 bits. */
const ENCODABLE_CLOCK_ENTRIES_MAX = 255;

/**
 * Most siblings of a key. A put that would leave more than this, and more than before, is refused, because each sibling
 * slows down all puts, merges and reads of the key. Merges and repairs are never refused.
 */
export const SIBLINGS_MAX = 1_000;

/**
 * Most clock entries after a put. A clock keeps the actors of all siblings even when it is truncated. So beyond this, a put
 * by one more actor is refused until the siblings are merged.
 */
export const CLOCK_ENTRIES_LEFT_MAX = 15;

/**
 * Most bytes of values in flight from one coordinator to the replicas. Further writes wait. This is two
 * batches of the store, so that one fills while the other is written. With more, each write would wait longer, and
 * peers time out writes that wait too long.
 */
export const WRITE_BYTES_IN_FLIGHT_MAX = 2 * BATCH_BYTES_MAX;
/** The share of memoryBytesMax that they may take. So the writes of three coordinators fit into memory. */
export const WRITE_SHARE_MAX = (DIRTY_SHARE_MAX - HELD_FAST_SHARE_MAX) / 3;
/** This many bytes, or one write of any size, are always allowed. */
export const WRITE_BYTES_IN_FLIGHT_MIN = 1024 * 1024;
/**
 * If writes take a longer share of the request timeout than the first figure, the limit shrinks by the second. Otherwise
 * each write adds some bytes.
 */
export const WRITE_TIMEOUT_SHARE = 0.25;
export const WRITE_LIMIT_SHRINKS_TO = 0.7;
export const WRITE_LIMIT_GROWTH = 16 * 1024;
/**
 * Bounds of the limit on writes in flight, whatever their size. A node starts with a low limit, because it is slow at first. The
 * minimum leaves capacity for other writes while some wait for a locked key.
 */
export const WRITES_IN_FLIGHT_MAX = 16_384;
export const WRITES_IN_FLIGHT_MIN = 256;
/** What each write counts besides its value. So short writes do not fill a peer's table of requests. */
export const WRITE_OVERHEAD_BYTES = 64;

/** How many rows one write has at most, and how many bytes of keys and values. It must fit into a frame. */
export const GROUP_ROWS_MAX = 1024;
export const GROUP_BYTES_MAX = 8 * 2 ** 20;

// Merges may combine what that many nodes have accepted.
assert(SIBLINGS_MAX * 16 < ENCODABLE_SIBLINGS_MAX);
assert(CLOCK_ENTRIES_LEFT_MAX * 16 < ENCODABLE_CLOCK_ENTRIES_MAX);
assert(WRITE_BYTES_IN_FLIGHT_MIN < WRITE_BYTES_IN_FLIGHT_MAX);
assert(WRITE_BYTES_IN_FLIGHT_MAX / WRITE_OVERHEAD_BYTES < OUTSTANDING_MAX);

/** A failed write of a committed batch is retried after this pause, for at most this long. */
export const WRITE_AGAIN_MS = 100;
export const WRITE_MS_MAX = 120_000;
/** After this time the client is told that the outcome is in doubt. */
export const ANSWER_WITHIN_MS = 3_000;
