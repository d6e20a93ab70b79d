import assert from 'node:assert/strict';
import { BATCH_BYTES_MAX } from '../journal/limits.js';
import { DIRTY_SHARE_MAX, HELD_FAST_SHARE_MAX } from '../replica/limits.js';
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
 * Most clock entries after a put. A clock keeps the actors of all siblings even when it is cut. So beyond this, a put
 * by one more actor is refused until the siblings are merged.
 */
export const CLOCK_ENTRIES_LEFT_MAX = 15;

/**
 * How many coordinators an operation is given to, if earlier ones have gone away with it or their stores have failed.
 * Each may take a request timeout.
 */
export const RUNS_MAX = 3;
/** How often a write is offered to all possible coordinators while each of them declines it. */
export const ROUNDS_MAX = 3;

/**
 * Most bytes of values that are under way from one coordinator to the replicas. Further writes wait. This is two
 * batches of the store, so that one fills while the other is written. With more, each write would wait longer, and
 * peers give up on writes that wait for long.
 */
export const WRITE_BYTES_UNDER_WAY_MAX = 2 * BATCH_BYTES_MAX;
/** The share of memoryBytesMax that they may take. So the writes of three coordinators fit into memory. */
export const WRITE_SHARE_MAX = (DIRTY_SHARE_MAX - HELD_FAST_SHARE_MAX) / 3;
/** There is always room for this many bytes, and for one write of any length. */
export const WRITE_BYTES_UNDER_WAY_MIN = 1024 * 1024;
/**
 * If writes take a longer share of the request timeout than the first figure, the room shrinks to the second. Otherwise
 * each write adds some bytes.
 */
export const WRITE_TIMEOUT_SHARE = 0.25;
export const WRITE_ROOM_SHRINKS_TO = 0.7;
export const WRITE_ROOM_GROWTH = 16 * 1024;
/**
 * So many writes may be under way, whatever their length: at most, and at least where they take long. A node begins with few, as it is slow at
 * first. Those that wait for a key which a transaction has are to leave room for others.
 */
export const WRITES_UNDER_WAY_MAX = 16_384;
export const WRITES_UNDER_WAY_MIN = 256;
/** What each write counts besides its value. So short writes do not fill a peer's table of requests. */
export const WRITE_BYTES_BESIDE = 64;

/** How many of its last written keys a session remembers, for `WAIT`. */
export const LAST_WRITES_MAX = 32;
/** How often `WAIT` asks whether replicas hold them. */
export const HELD_PAUSE_MS = 20;

/** How many rows one write has at most, and how many bytes of keys and values. It must fit into a frame. */
export const GROUP_ROWS_MAX = 1024;
export const GROUP_BYTES_MAX = 8 * 2 ** 20;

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

// Merges may combine what that many nodes have accepted.
assert(SIBLINGS_MAX * 16 < ENCODABLE_SIBLINGS_MAX);
assert(CLOCK_ENTRIES_LEFT_MAX * 16 < ENCODABLE_CLOCK_ENTRIES_MAX);
assert(FRAME_ERRANDS_MAX <= GROUP_ROWS_MAX);
assert(WRITE_BYTES_UNDER_WAY_MIN < WRITE_BYTES_UNDER_WAY_MAX);
assert(WRITE_BYTES_UNDER_WAY_MAX / WRITE_BYTES_BESIDE < OUTSTANDING_MAX);
