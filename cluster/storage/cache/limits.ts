import assert from 'node:assert/strict';

/** What an entry costs beside its key and its record, about: its row, its places in the index and the journal, memory lost between records. */
export const ENTRY_OVERHEAD_BYTES = 128;
/** The index holds their ids in 31 bits. */
export const ENTRIES_MAX = 2 ** 30;
/** Entries have their rows in blocks of two to the power of this. */
export const ENTRY_BLOCK_SHIFT = 12;

/**
 * Records are cut from memory of so many bytes. One of which a smaller share is in use than this is emptied, some with each new one.
 *
 * Two fit into a large page, with what `malloc` adds. Where something lies behind its heap, it takes a large page for whatever does not fit
 * into the last one: for each block of rows too, if these were longer.
 */
export const SLAB_BYTES = 1024 * 1024 - 64;
export const SLAB_LEFT_MIN = 0.65;
export const SLABS_EMPTIED_MAX = 2;

/** Share of memoryBytesMax, on top of it, that the filter of keys which are in the store alone may take. */
export const FILTER_SHARE_MAX = 1 / 8;

/** Entries that one insertion may look at in search of one to evict, and one more for each so many bytes inserted. */
export const EVICTION_STEPS_MAX = 64;
export const EVICTION_BYTES_A_STEP = 256;
/** Where there is less memory than before: entries looked at in one turn, and the pause after it, longer where none of them could go. */
export const TRIM_STEPS = 4096;
export const TRIM_PAUSE_MS = 1;
export const TRIM_RETRY_MS = 20;

/** Records that are brought near the processor together: they are to fit its nearest caches. */
export const NEAR_RECORDS_MAX = 32;
/** As many rows of the table, without their records. */
export const NEAR_ROWS_MAX = 32;
/** Keys of requests that are looked up before the first of these runs. Frames that arrive together may have ten keys each. */
export const KEYS_AHEAD_MAX = 512;

/** Share of memoryBytesMax up to which the warm-up fills the cache. */
export const WARM_SHARE_MAX = 0.9;
/** Entries that one look for dead versions passes, and how many it gives at the most. */
export const DEAD_LOOK_STEPS = 4096;
export const DEAD_AT_ONCE = 512;
/** The journal is settled early if it keeps so many dead versions in memory, and they are this share of all entries. */
export const DEAD_JOURNALED_MIN = 8_192;
export const DEAD_JOURNALED_SHARE = 0.25;
/** Slots of the index that one turn goes through, about, to make it smaller. */
export const SHRUNK_SLOTS_MAX = 262_144;
/** Of so many keys that chance chooses one is evicted. Each is drawn until it may go, so often at the most, and then looked for in so many entries in a row. */
export const VICTIM_SAMPLES = 8;
export const VICTIM_DRAWS = 32;
export const VICTIM_STEPS = 256;
/** Where that finds none all entries are looked at, so many in one turn. */
export const VICTIM_SEARCH_STEPS = 32_768;
/** How many keys remain candidates for eviction after the cache has dropped them. */
export const SPILLED_KEYS_MAX = 16_384;
assert(WARM_SHARE_MAX < 1);
