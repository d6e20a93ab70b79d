/** Maximum entries examined, and expired entries returned, per step of the expiry scan. */
export const EXPIRED_SCAN_STEPS = 4096;
export const EXPIRED_BATCH_SIZE = 512;
/** Batch size for reading and writing the expiry index, and the maximum delay before a partial batch is written. */
export const EXPIRY_ROWS = 256;
export const EXPIRIES_WRITTEN_AFTER_MS = 100;

/** A value or field that is stored within this time after its expiry still gets an expiry event. */
export const LATE_EXPIRY_MS = 10_000;

/** Keys examined per sample of the average TTL. */
export const EXPIRY_SAMPLE_STEPS = 100;

/** How often the number of keys is saved, for the next start. */
export const COUNTS_SAVED_MS = 60_000;

/**
 * Maximum collections whose counts are saved at a clean shutdown, and the minimum rows to qualify. Smaller collections
 * are quick to recount.
 */
export const SAVED_COLLECTIONS_MAX = 10_000;
export const SAVED_ROWS_MIN = 1_024;

/**
 * Maximum rows with siblings that are remembered by name. With more, a list or stream can only be loaded completely.
 */
export const IRREGULAR_ROWS_MAX = 1_024;

/** Maximum size of a partition's packed counts. Further collections stay on the heap. */
export const PACKED_BYTES_MAX = 2 ** 30;
/** Collections that are packed before other work may run. */
export const PACKED_PER_STEP = 256;
