import assert from 'node:assert/strict';
import { WRITE_MS_MAX } from '../quorum/limits.js';
import { JOURNALED_RECORD_MAX } from '../storage/journal/limits.js';
import { BULK_ROWS_MIN } from '../storage/replica/limits.js';

/** A collection with more elements is stored as one row per element. */
export const SMALL_ELEMENTS_MAX = 512;
/** After this time, a loaded collection that is unused, or larger than its commands need, may be unloaded. */
export const LOADED_IDLE_MS = 60_000;
/** Idle collections are unloaded until this fraction of the budget is left in use, which makes room for busy ones. */
export const IDLE_SHARE_MAX = 0.75;
/** A list or stream keeps what was appended up to this fraction of the budget. Its ends are quick to load again. */
export const QUEUE_SHARE_MAX = 1 / 8;
/** An upper estimate of a loaded element's memory, without its name and value. */
export const LOADED_ELEMENT_BYTES = 200;
/** Collections smaller than this are cheap to reload, so they may be unloaded even if recently used. */
export const CHEAP_ELEMENTS_MAX = 50_000;
/** A collection of at least `bytesMin` that is loaded again this soon after its eviction may stay beyond the budget. */
export const RELOADED = { bytesMin: 128 * 1024, withinMs: 5_000, trackedMax: 1_000, budgetFactor: 2 } as const;
/**
 * Reading elements by name costs about as much per batch as loading this many elements or bytes. A collection is loaded
 * completely once that has paid for it. `BY_NAME_USES_MAX` collections are tracked.
 */
export const BY_NAME_COST = { elements: 128, bytes: 128 * 1024 } as const;
export const BY_NAME_USES_MAX = 10_000;
/** The paged collections whose head a node can find without reading a range. */
export const KNOWN_HEADS_MAX = 10_000;
/** From this multiple of the one-row element limit, commands that name their elements never load the others. */
export const PARTIAL_LOAD_FACTOR = 20;
/** Elements are loaded by name only if the unloaded elements outnumber the requested ones by this factor. */
export const BY_NAME_FACTOR = 4;
/**
 * A partially loaded list or stream starts with `END_SHARE` of the one-row element limit at each end, or `END_BYTES`.
 * Each further load at the same place is `GAP_LOAD_FACTOR` times larger, and so is every load after
 * `SCATTERED_LOADS_PER_LEVEL`.
 */
export const END_SHARE = 0.25;
export const END_BYTES = 32 * 1024;
export const GAP_LOAD_FACTOR = 4;
export const SCATTERED_LOADS_PER_LEVEL = 64;
/** A sorted set that is consumed from one end reads ahead this multiple of a list's first load, or this many bytes. */
export const READ_AHEAD_FACTOR = 2;
export const READ_AHEAD_BYTES = 128 * 1024;
/** Rows in the first page of a search through a stream. */
export const SEARCH_ROWS_MIN = 4;
/** Rows read to sample a collection. */
export const SAMPLE_ROWS = 32;
/** After this many loads by name in one batch, the rest of the collection may be loaded too. */
export const LOADS_BY_NAME_MAX = 32;
/** After this many, even a sorted set that exceeds `maxmemory` is loaded, because its job would run out of reruns. */
export const INDEXED_LOADS_MAX = 800;
/** A batch that reads a score index is taken to cost as much as loading this many members. */
export const INDEXED_COST_ELEMENTS = 32;
/**
 * The approximate memory by which a packed member of a sorted set is smaller than its cached row, and its least size.
 */
export const PACKING_SAVES_BYTES = 128;
export const PACKED_MEMBER_BYTES_MIN = 64;
/** Collections above this fraction of `loadedElementsMax` are loaded one at a time. */
export const HUGE_SHARE = 0.25;
/** Maximum attempts to compare a collection with a replica, and the delay between attempts. */
export const SYNC_TRIES_MAX = 40;
export const SYNC_RETRY_MS = 5;
/** How long after its first dial has begun a node does not yet count as one that may hold missing rows. */
export const FIRST_DIAL_WAIT_MS = 250;
/** Rows are exchanged only from this attempt on. Earlier differences may just be writes in flight. */
export const EXCHANGE_FROM_TRY = 3;
/** A comparison ends after this many complete exchanges that change neither summary. Each one reads all rows. */
export const FUTILE_EXCHANGES_MAX = 2;
/**
 * Row names of newly converted collections are cached until first use: maximum collections, and maximum rows per
 * collection.
 */
export const GROWN_KEPT_MAX = 16;
export const GROWN_ELEMENTS_MAX = 10_000;
export const NAMES_PER_PAGE = 4_096;
export const EXCHANGE_CONCURRENCY = 1_024;
/** Keys that a leader fetches at once from all their holders. After a large transaction, all leaders do so together. */
export const MISSED_KEYS_CONCURRENCY = 128;
/** Page size for fetching the rows that a node missed: maximum rows and approximate bytes. */
export const MISSED_ROWS = 2_048;
export const MISSED_BYTES = 256 * 1024;
/**
 * Minimum interval between header rewrites while a large collection changes. The rewrite lets new elements survive a
 * concurrent deletion.
 */
export const HEADER_REFRESH_MS = 1_000;
/** Maximum cursors kept for name-ordered scans. Each scan uses two. */
export const CURSORS_MAX = 10_000;
/**
 * Maximum size of a run (a row shared by list elements pushed together), since larger rows would bypass the journal;
 * and the overhead per element.
 */
export const RUN_BYTES_MAX = 1_800;
export const RUN_ELEMENT_BYTES = 14;
/** Maximum difference between the times in the IDs of a run's stream entries. */
export const RUN_MS_MAX = 32;
/** Maximum recently written runs that a loaded collection keeps unpacked. */
export const UNPACKED_RUNS_MAX = 64;
assert(RUN_BYTES_MAX < JOURNALED_RECORD_MAX);
/** Rows written per step when a collection is converted to many rows. Other requests run between steps. */
export const GROWTH_ROWS_PER_STEP = 256;
/** Elements per conversion step for lists and streams, and maximum conversion steps in flight. */
export const RUN_ELEMENTS_PER_STEP = 1_024;
export const GROWTH_CONCURRENCY = 2;
/** Elements sorted before yielding to other requests. */
export const SORTED_PER_STEP = 1_024;
assert(GROWTH_ROWS_PER_STEP >= BULK_ROWS_MIN);
/** Maximum attempts per conversion step, and the delay between attempts. */
export const GROWTH_TRIES_MAX = 4;
export const GROWTH_RETRY_MS = 100;
/** When loading a collection: rows and bytes per read, and elements applied before yielding to other requests. */
export const LOAD_BATCH_SIZE = 2_000;
export const LOAD_BATCH_BYTES = 1024 * 1024;
export const APPLIED_PER_STEP = 500;
/** Independent small reads that a batch makes at once. One by one, each would hold its locks for another tick. */
export const READS_PER_STEP = 32;

/** Maximum collections that a leader remembers as synced with their replicas. */
export const SYNCED_MAX = 10_000;

/** A converted row keeps only this many of the newest entries of its collection's clock. */
export const ROW_CLOCK_ENTRIES_MAX = 8;
/** How long a batch may work on its keys. It must suffice to copy the largest collection. */
export const WORK_MS_MAX = 15 * 60_000;
/** After this time, the header for staged rows can no longer arrive. */
export const STAGED_MS_MAX = WORK_MS_MAX + 2 * WRITE_MS_MAX;

/**
 * The fraction of the replica's memory limit used to cache decoded one-row collections, and the fill level to which a
 * full cache is trimmed.
 */
export const ONE_ROW_CACHE_SHARE = 1 / 8;
export const CACHE_TRIMMED_SHARE = 0.9;
/** Single-key jobs do not cache values smaller than this, because decoding them is cheaper. */
export const CACHED_ROW_BYTES_MIN = 256;
/** Reads cache only values of this size, so that reading many small keys once does not empty the cache. */
export const CACHED_READ_BYTES_MIN = 2 * 1024;
export const CACHED_ROW_OVERHEAD_BYTES = 8 * 1024;
export const CACHED_ROW_COMMITS_MAX = 64;

/** Beyond this many rows, a deletion writes only a clock (`row-removal.ts`). */
export const REMOVED_ROWS_MAX = SMALL_ELEMENTS_MAX * PARTIAL_LOAD_FACTOR;

/**
 * A piece of a dump ends after this many bytes of rows. A node keeps at most `DUMPS_MAX` dumps, each until it is idle.
 */
export const DUMP_PIECE_BYTES = 1024 * 1024;
export const DUMPS_MAX = 256;
export const DUMP_IDLE_MS = 60_000;
