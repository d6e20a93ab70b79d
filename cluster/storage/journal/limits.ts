import assert from 'node:assert/strict';

/** Limits of one write batch. They bound how long a store call blocks the event loop. */
export const BATCH_ROWS_MAX = 1024;
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Maximum number, and minimum duration, of the buckets in a flush period. Entries dirtied within one bucket are flushed
 * together.
 */
export const FLUSH_BUCKETS_MAX = 10;
export const FLUSH_TICK_MIN_MS = 100;
/**
 * A flush gathers its due entries in about `GATHER_STEPS` steps. The other constants set each step's minimum rows,
 * approximate maximum bytes and following pause.
 */
export const GATHER_STEPS = 32;
export const GATHERED_ROWS_MIN = 64;
export const GATHERED_BYTES_MAX = 512 * 1024;
export const GATHER_PAUSE_MS = 1;

/**
 * Larger records bypass the journal when possible, because writing their bytes twice costs more than a separate row.
 */
export const JOURNALED_RECORD_MAX = 2048;
/**
 * A journal generation is closed at this size or age. There are normally up to three, all of which are read after a
 * crash.
 */
export const GENERATION_BYTES = 32 * 1024 * 1024;
export const GENERATION_AGE_US = 30_000_000;
/**
 * At this size the journal admits no new keys and is checkpointed. This bounds crash recovery, which reads it before
 * serving requests.
 */
export const JOURNAL_BYTES_MAX = 112 * 1024 * 1024;
/** Fraction of `memoryBytesMax` for journaled records. Above it, the journal admits no new keys and is checkpointed. */
export const JOURNAL_SHARE_MAX = 0.6;
/**
 * With more generations than this, checkpointing runs as fast as client load allows. Otherwise it matches the rate at
 * which the open generation fills.
 */
export const GENERATIONS_MAX = 3;
/**
 * Rows per checkpoint step, and the pause between steps. `URGENT_ROWS_MAX` applies when memory is full or a caller is
 * waiting.
 */
export const CHECKPOINT_ROWS_MAX = 128;
export const CHECKPOINT_PAUSE_MS = 2;
/** Pause while the checkpoint is ahead of schedule. Keys overwritten meanwhile drop out of this checkpoint. */
export const CHECKPOINT_AHEAD_PAUSE_MS = 20;
export const URGENT_ROWS_MAX = 1024;
/** While the journal is full, a step removes this many rows for each one added since the last step, up to a maximum. */
export const CATCH_UP_FACTOR = 2;
export const CATCH_UP_ROWS_MAX = 16_384;
/** Entries sorted together during a checkpoint. The store writes sorted rows faster. */
export const SORT_BATCH_SIZE = 4096;
/** Journal rows deleted per step. Large, because each step may trigger a sync. */
export const TRIM_ROWS = 4096;
/** Approximate entries unpinned per step after their generation is trimmed, and the pause between steps. */
export const RELEASED_PER_STEP = 1024;
export const RELEASE_PAUSE_MS = 1;

/** Journal rows per read during recovery, and rows between progress log lines. */
export const RECOVERY_ROWS = 16;
export const RECOVERY_LOG_ROWS = 1024;
/** Bytes of journal rows that recovery checkpoints at a time when the journal does not fit in memory. */
export const RECOVERY_WINDOW_BYTES = 32 * 1024 * 1024;
/** Recovered records restored to the cache per background step, and the pause between steps. */
export const RESTORED_PER_STEP = 512;
export const RESTORE_PAUSE_MS = 1;

/** Bounds of the exponential backoff after a failed store write. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/** Minimum interval between log lines about a failing store. */
export const FAILURE_LOG_PERIOD_US = 10_000_000;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(GATHERED_ROWS_MIN <= BATCH_ROWS_MAX);
assert(GATHER_STEPS * GATHER_PAUSE_MS < FLUSH_TICK_MIN_MS);
assert(GENERATIONS_MAX * GENERATION_BYTES < JOURNAL_BYTES_MAX);
