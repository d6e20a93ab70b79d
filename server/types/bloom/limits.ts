/** Changing it changes the stored format. */
export const PAGE_BYTES = 1024;
/** Holds the largest capacity at an error rate of 0.001. */
export const LAYER_BYTES_MAX = 2 ** 31;
/** The error rate halves with each layer, so Redis reaches 0 after about a thousand. */
export const LAYERS_MAX = 4096;
/** The smallest error rate needs 1,075. */
export const HASHES_MAX = 2048;
/** Those of all layers together. Halving the error rate with each layer gives fewer than 600,000. */
export const ITEM_HASHES_MAX = 2 ** 20;
/** The largest capacity or number of items of a layer. */
export const ITEMS_MAX = 2 ** 40;
/** As in RedisBloom. */
export const FIRST_CAPACITY_MAX = 2 ** 30;
export const EXPANSION_MAX = 32_768;
export const CHUNK_BYTES_MAX = 16 * 1024 * 1024;
/** The pages that the items of one command may select. A command holds several copies of each in memory. */
export const SELECTED_BYTES_MAX = 256 * 1024 * 1024;
/** A command lets other requests run after about this many page accesses. */
export const PAGES_PER_STEP = 1000;
