/** Entries that one look for expired values passes, and how many of them it gives at the most. */
export const EXPIRED_LOOK_STEPS = 4096;
export const EXPIRED_AT_ONCE = 512;
/** Rows about values that expire which are written or read at once, and how long the first of them waits for others. */
export const EXPIRY_ROWS = 256;
export const EXPIRIES_WRITTEN_AFTER_MS = 100;

/** Keys that one look for times to live passes. */
export const EXPIRY_SAMPLE_STEPS = 500;

/** How often the number of keys is saved, for the next start. */
export const COUNTS_SAVED_MS = 60_000;

/** Over an orderly stop the counts of so many collections are kept, of those with at least so many rows. Others are soon counted again. */
export const KEPT_COLLECTIONS_MAX = 10_000;
export const KEPT_ROWS_MIN = 1_024;
