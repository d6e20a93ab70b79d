import assert from 'node:assert/strict';
import { WRITE_MS_MAX } from '../quorum/limits.js';
import { JOURNALED_RECORD_MAX } from '../storage/journal/limits.js';
import { LOT_ROWS_MIN } from '../storage/replica/limits.js';

/** A collection that is larger gets a row for each element. */
export const SMALL_ELEMENTS_MAX = 512;
export const SMALL_BYTES_MAX = 16 * 1024;
/**
 * Large collections that nobody has used for `OPEN_IDLE_MS` stay open in as much memory as half of what the node has for keys. An open element takes
 * 40 to 200 bytes, and its value.
 */
export const OPEN_SHARE_MAX = 0.5;
export const OPEN_IDLE_MS = 60_000;
export const OPEN_ELEMENT_BYTES = 200;
/** Shorter ones are soon opened again, so they go also while they are in use. */
export const CHEAP_ELEMENTS_MAX = 50_000;
/** A collection with so many times as many elements as a small one may have is only read as far as commands need it. */
export const MANY_TIMES_SMALL = 20;
/**
 * A transaction reads elements of such a collection by their names while there are this many times as many others.
 */
export const NAMED_TIMES = 4;
/** Of such a list or stream, this share of a small one is read at each end first. Then so many times more, each time that a command needs it. */
export const END_SHARE = 0.25;
export const MORE_TIMES = 4;
/** So many rows of a collection are read for a look at some of its elements. */
export const SAMPLE_ROWS = 32;
/** As in Redis, a scan gives so few elements in one step. */
export const SCANNED_WHOLE_MAX = 128;
/** From this share of the most open elements on, nothing is added to a list or a stream: it could not be opened any more. */
export const FULL_SHARE = 0.9;
/** Collections with more than this share of them are opened one after the other. */
export const HUGE_SHARE = 0.25;
/** How often replicas are asked whether they have the same, and how long apart. */
export const AGREE_TRIES_MAX = 40;
export const AGREE_PAUSE_MS = 5;
/** Before, what one of them lacks may still be on its way. */
export const EXCHANGE_FROM_TRY = 3;
/** So many collections that have just become large are remembered with their elements until they are used, if they have no more than these. */
export const GROWN_KEPT_MAX = 16;
export const GROWN_ELEMENTS_MAX = 10_000;
export const NAMES_A_PAGE = 4_096;
export const EXCHANGED_AT_ONCE = 1_024;
/** Rows that a node has missed come so many at a time, and about so many bytes of them. */
export const MISSED_ROWS = 2_048;
export const MISSED_BYTES = 256 * 1024;
/** The head of a large collection is written at most so often. A deletion elsewhere at the same time then leaves what came since. */
export const HEAD_AGAIN_MS = 1_000;
/** So many cursors of scans by name are remembered: two for each scan. */
export const CURSORS_MAX = 10_000;
/**
 * Elements of a list that are pushed together share rows of so many bytes. Longer ones would not go through the journal. Beside its name and its
 * value an element takes so many.
 */
export const RUN_BYTES_MAX = 1_800;
export const RUN_ELEMENT_BYTES = 14;
/** So many runs of an open collection that were written last are not packed. */
export const LOOSE_RUNS_MAX = 64;
assert(RUN_BYTES_MAX < JOURNALED_RECORD_MAX);
/** How many rows a collection that becomes large writes together. Other requests have their turn between. */
export const ROWS_AT_ONCE = 256;
/** How many changed rows a command writes before others have their turn. */
export const ROWS_WRITTEN_AT_ONCE = 512;
/** As that, for elements that share rows; and how many such steps are in flight. */
export const NEW_IN_RUNS_AT_ONCE = 1_024;
export const NEW_STEPS_UNDER_WAY_MAX = 2;
/** So many of them are sorted before others have their turn. */
export const SORTED_AT_ONCE = 1_024;
assert(ROWS_AT_ONCE >= LOT_ROWS_MIN);
/** How often a step is tried, and how long apart. */
export const NEW_TRIES_MAX = 4;
export const NEW_AGAIN_MS = 100;
/** How many rows are read at a time to open a collection, and how many elements it gets before others have their turn. */
export const OPENED_AT_ONCE = 2_000;
export const GIVEN_AT_ONCE = 500;

/** Of so many collections a lead remembers that. */
export const AGREED_MAX = 10_000;

/** A collection with fewer rows is compared with every reachable primary. */
export const COMPARED_WITH_ALL_BELOW = 10_000;
/** A converted row keeps the newest entries of its collection's clock. */
export const ROW_CLOCK_ENTRIES_MAX = 8;
/** How long a batch may work on its keys. Copying ten million elements takes several minutes. */
export const WORK_MS_MAX = 15 * 60_000;
/** The header of rows that were written ahead can no longer arrive after this time. */
export const AHEAD_MS_MAX = WORK_MS_MAX + 2 * WRITE_MS_MAX;

/** One-row collections stay decoded in this share of the replica's memory budget. A full cache is trimmed to a part of that. */
export const ONE_ROW_CACHE_SHARE = 1 / 8;
export const CACHE_TRIMMED_SHARE = 0.9;
/** Single-key jobs do not cache shorter values, because decoding them is cheaper. */
export const CACHED_ROW_BYTES_MIN = 256;
export const CACHED_ROW_OVERHEAD_BYTES = 8 * 1024;
export const CACHED_ROW_COMMITS_MAX = 64;
