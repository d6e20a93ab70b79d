import assert from 'node:assert/strict';

/**
 * Approximate memory per entry besides its key and record: the table row, slots in the index and journal, and
 * fragmentation.
 */
export const ENTRY_OVERHEAD_BYTES = 128;
/** Approximate size of a tombstone with a short key. */
export const TOMBSTONE_BYTES = 220;
/** Entry ids must fit in 31 bits in the index. */
export const ENTRIES_MAX = 2 ** 30;
/** Log2 of the number of rows per block of the entry table. */
export const ENTRY_BLOCK_SHIFT = 12;

/**
 * Slab size, the live fraction below which a slab is compacted, and the maximum slabs compacted per new slab.
 *
 * Two slabs plus `malloc` overhead fit in one huge page. When `malloc` cannot extend its heap, it takes a new huge page
 * for any allocation that does not fit in the last one. With larger slabs, that would include every block of entry
 * rows.
 */
export const SLAB_BYTES = 1024 * 1024 - 64;
export const SLAB_LIVE_SHARE_MIN = 0.65;
export const SLABS_COMPACTED_MAX = 2;

/** Memory budget for the Bloom filter of uncached keys, as a fraction of `memoryBytesMax` and in addition to it. */
export const FILTER_SHARE_MAX = 1 / 8;

/**
 * Maximum entries that one insertion examines for eviction, plus one for every `EVICTION_BYTES_PER_STEP` bytes
 * inserted.
 */
export const EVICTION_STEPS_MAX = 64;
export const EVICTION_BYTES_PER_STEP = 256;
/**
 * For trimming the cache after its limit is lowered: entries examined per step, the pause between steps, and the pause
 * after a step that evicted nothing.
 */
export const TRIM_STEPS = 4096;
export const TRIM_PAUSE_MS = 1;
export const TRIM_RETRY_MS = 20;

/** Records prefetched together. They should fit in the CPU's fastest caches. */
export const PREFETCH_RECORDS_MAX = 32;
/** Table rows prefetched together, without their records. */
export const PREFETCH_ROWS_MAX = 32;
/**
 * Maximum request keys prefetched before the first request runs. Frames that arrive together may carry ten keys each.
 */
export const PREFETCH_KEYS_MAX = 512;

/** Share of memoryBytesMax up to which the warm-up fills the cache. */
export const WARM_SHARE_MAX = 0.9;
/** Maximum entries examined, and tombstones returned, per step of the tombstone scan. */
export const DEAD_SCAN_STEPS = 4096;
export const DEAD_BATCH_SIZE = 512;
/**
 * The journal is checkpointed early when the tombstones it pins in memory reach both this count and this fraction of
 * all entries.
 */
export const DEAD_JOURNALED_MIN = 8_192;
export const DEAD_JOURNALED_SHARE = 0.25;
/** Approximate number of index slots rehashed per tick when shrinking. */
export const SHRUNK_SLOTS_MAX = 262_144;
/**
 * Each victim is the best of `VICTIM_SAMPLES` evictable keys. A sample tries up to `VICTIM_DRAWS` random entries, then
 * up to `VICTIM_STEPS` consecutive ones.
 */
export const VICTIM_SAMPLES = 8;
export const VICTIM_DRAWS = 32;
export const VICTIM_STEPS = 256;
/** Entries examined per tick by the full search that runs when sampling finds no victim. */
export const VICTIM_SEARCH_STEPS = 32_768;
/** How many keys remain candidates for eviction after the cache has dropped them. */
export const SPILLED_KEYS_MAX = 16_384;
assert(WARM_SHARE_MAX < 1);
