import assert from 'node:assert/strict';
import { JOURNAL_SHARE_MAX } from '../journal/limits.js';
/**
 * Fraction of `memoryBytesMax` for records that cannot be evicted because they are dirty or journaled. Above it,
 * writers wait for the store.
 */
export const PINNED_SHARE_MAX = 0.8;
/**
 * Client writes wait while journaled records exceed `memoryBytesMax` by this much, because checkpoints are too slow.
 */
export const JOURNAL_EXCESS_BYTES_MAX = 32 * 1024 * 1024;
/** Fraction of `memoryBytesMax` for dirty records. Above it, writes are rejected. */
export const DIRTY_SHARE_MAX = 1;

/** Maximum concurrent key loads, and the fraction of `memoryBytesMax` for writes that wait for them. */
export const LOADS_MAX = 65_536;
export const HELD_SHARE_MAX = 0.25;

/** Rows and bytes per page of a store scan, and the warm-up's pause between pages. */
export const SCAN_ROWS = 256;
export const SCAN_BYTES = 1024 * 1024;
export const WARM_PAUSE_MS = 1;
/** The warm-up's pause when all remaining partitions are blocked awaiting validation. */
export const GATED_PAUSE_MS = 50;
/**
 * For Bloom filter rebuilds: the interval between overflow checks, the checks skipped after a failed rebuild, and the
 * pause between pages.
 */
export const FILTER_POLL_MS = 60_000;
export const FILTER_BACKOFF_POLLS = 60;
export const FILTER_PAUSE_MS = 10;
/** The interval between checks of whether damaged partitions are repaired. It doubles while any damage remains. */
export const DAMAGE_CHECK_MIN_MS = 5_000;
export const DAMAGE_CHECK_MAX_MS = 300_000;
/** Maximum damaged rows per partition that are remembered, so that a flush can remove them. */
export const DAMAGED_ROWS_MAX = 1_024;
/** Maximum uncheckpointed entries that a scan copies from memory in one tick. */
export const PENDING_PER_PART = 1_024;
/** Minimum element rows per store read, since some may be tombstones. */
export const ELEMENTS_PER_READ_MIN = 16;
/** Maximum uncheckpointed elements that a range read examines in one tick. */
export const PENDING_ELEMENTS_MAX = 4_096;
/** Maximum rows examined for a page of elements, even if all are tombstones. */
export const PAGE_ROWS_MAX = 2_048;
/** Minimum rows in a write, and in its collection, for it to be a bulk write. */
export const BULK_ROWS_MIN = 64;
export const BULK_COLLECTION_MIN = 8_192;
/**
 * A bulk write scans at most this multiple of its row count to find the old records. If its rows are sparser, each is
 * loaded individually.
 */
export const BULK_SCAN_FACTOR = 3;
/** Maximum bytes of bulk writes in flight. Further writes go through the journal. */
export const BULK_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Exceeds the update interval of the cached time, so a value that expires further ahead than this cannot have expired
 * yet.
 */
export const SOON_MS = 3_000;
assert(JOURNAL_SHARE_MAX < PINNED_SHARE_MAX && PINNED_SHARE_MAX < DIRTY_SHARE_MAX);
