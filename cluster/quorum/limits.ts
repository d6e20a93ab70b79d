import assert from 'node:assert/strict';
import { BATCH_BYTES_MAX } from '../storage/journal/limits.js';
import { DIRTY_SHARE_MAX, PINNED_SHARE_MAX } from '../storage/replica/limits.js';
import { ENCODABLE_CLOCK_ENTRIES_MAX } from '../versioning/object.js';
import { OUTSTANDING_MAX } from '../wire/limits.js';

/** An object stores the number of its siblings in 16 bits. */
const ENCODABLE_SIBLINGS_MAX = 65_535;

/**
 * Maximum siblings per key. A put that would increase the count beyond this is rejected, because each sibling slows
 * down every operation on the key. Merges and repairs are never rejected.
 */
export const SIBLINGS_MAX = 1_000;

/**
 * Maximum vector clock entries after a put. Truncation keeps the actors of all siblings, so at this limit a put by a
 * new actor is rejected until the siblings are merged.
 */
export const PUT_CLOCK_ENTRIES_MAX = 15;

/**
 * Maximum value bytes in flight from one coordinator; further writes wait. Two store batches, so that one fills while
 * the other is written. A higher limit would only add queueing delay and cause timeouts.
 */
export const WRITE_BYTES_IN_FLIGHT_MAX = 2 * BATCH_BYTES_MAX;
/**
 * Maximum fraction of `memoryBytesMax` for in-flight writes, chosen so that the writes of three coordinators fit in
 * memory.
 */
export const WRITE_SHARE_MAX = (DIRTY_SHARE_MAX - PINNED_SHARE_MAX) / 3;
/** Lower bound of the limit on write bytes in flight. A single write of any size is always allowed. */
export const WRITE_BYTES_IN_FLIGHT_MIN = 1024 * 1024;
/**
 * The in-flight limit is multiplied by WRITE_LIMIT_BACKOFF when a write takes more than this fraction of the request
 * timeout. Each faster write raises it by WRITE_LIMIT_GROWTH bytes.
 */
export const WRITE_TIMEOUT_SHARE = 0.25;
export const WRITE_LIMIT_BACKOFF = 0.7;
export const WRITE_LIMIT_GROWTH = 16 * 1024;
/**
 * Bounds of the limit on writes in flight, whatever their size. A node starts with a low limit, because it is slow at
 * first. The minimum leaves capacity for other writes while some wait for a locked key.
 */
export const WRITES_IN_FLIGHT_MAX = 16_384;
export const WRITES_IN_FLIGHT_MIN = 256;
/** Bytes charged per write on top of its value, so that small writes cannot overflow a peer's request table. */
export const WRITE_OVERHEAD_BYTES = 64;

/** Maximum rows, and maximum key and value bytes, in one write. A write must fit in a frame. */
export const GROUP_ROWS_MAX = 1024;
export const GROUP_BYTES_MAX = 8 * 2 ** 20;

// Leave headroom for merging the versions accepted by 16 nodes.
assert(SIBLINGS_MAX * 16 < ENCODABLE_SIBLINGS_MAX);
assert(PUT_CLOCK_ENTRIES_MAX * 16 < ENCODABLE_CLOCK_ENTRIES_MAX);
assert(WRITE_BYTES_IN_FLIGHT_MIN < WRITE_BYTES_IN_FLIGHT_MAX);
assert(WRITE_BYTES_IN_FLIGHT_MAX / WRITE_OVERHEAD_BYTES < OUTSTANDING_MAX);

/** Retry interval and total retry time for a failed write of a committed batch. */
export const WRITE_RETRY_MS = 100;
export const WRITE_MS_MAX = 120_000;
/** After retrying for this long, reply to the client that the outcome is in doubt. */
export const IN_DOUBT_AFTER_MS = 3_000;

/** The rows of large writes that a node has in flight, over all keys. */
export const LARGE_ROWS_MAX = 512;
