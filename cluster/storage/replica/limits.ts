import assert from 'node:assert/strict';
import { JOURNAL_SHARE_MAX } from '../journal/limits.js';
/** Share of memoryBytesMax that records may take which can't leave memory, dirty or in the journal: beyond, writers wait for the store. */
export const HELD_FAST_SHARE_MAX = 0.8;
/** Share that dirty records may take: beyond, writes are refused. */
export const DIRTY_SHARE_MAX = 1;

/** Keys that may be on their way from the store at once, and the share of memoryBytesMax for writes that wait for them. */
export const LOADS_MAX = 65_536;
export const HELD_SHARE_MAX = 0.25;

/** Rows that a scan of the store gives at once, and the pause of the warm-up after them. */
export const SCAN_ROWS = 256;
export const WARM_PAUSE_MS = 1;
/** The same where all that is left to read is held back. */
export const HELD_BACK_PAUSE_MS = 50;
/** How often it is looked whether the filter of keys in the store is full, how long to wait where renewing it was of no use, and the pause after some rows. */
export const FILTER_LOOK_MS = 60_000;
export const FILTER_USELESS_LOOKS = 60;
export const FILTER_PAUSE_MS = 10;
/** So many entries that the store lacks are taken from memory in one turn, for a scan that shows them with its rows. */
export const UNSETTLED_A_PART = 1_024;
/** Rows of elements that are read at once, at the least: some may be deleted. */
export const ELEMENTS_AT_ONCE_MIN = 16;
/** Of a range that has more elements which the store lacks, so many are looked at in one turn. */
export const UNSETTLED_ELEMENTS_MAX = 4_096;
/** A page of elements ends after so many rows, also if all were deleted. */
export const PAGE_ROWS_MAX = 2_048;
/** So many rows that are written together are a lot, if their collection has so many. */
export const LOT_ROWS_MIN = 64;
export const LOT_COLLECTION_MIN = 8_192;
/** A scan for a lot reads up to so many times as many rows. Where more lie between its rows, each is loaded. */
export const LOT_SCANNED_TIMES = 3;
/** While so many bytes of lots wait for the store, further ones go through the journal. */
export const PASSING_BYTES_MAX = 4 * 1024 * 1024;
/** More than the time between two looks at the clock: a value that expires later can't have expired. */
export const SOON_MS = 3_000;
assert(JOURNAL_SHARE_MAX < HELD_FAST_SHARE_MAX && HELD_FAST_SHARE_MAX < DIRTY_SHARE_MAX);
