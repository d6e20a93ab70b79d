import assert from 'node:assert/strict';

/** A batch that is full is closed, and the next one begun: what one store call may take out of a turn. */
export const BATCH_ROWS_MAX = 1024;
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/** The flush period is cut into so many parts, none of them shorter: what became dirty in one of them is flushed together. */
export const FLUSH_LOTS_MAX = 10;
export const FLUSH_TICK_MIN_MS = 100;
/** Of what is due together one turn gathers this part, but not fewer entries than this, nor many more bytes; then comes a pause. */
export const GATHER_TURNS = 32;
export const GATHERED_ROWS_MIN = 64;
export const GATHERED_BYTES_MAX = 512 * 1024;
export const GATHER_PAUSE_MS = 1;

/** A longer record is not journaled where it can go to its own row at once: its bytes cost more than its row. */
export const JOURNALED_RECORD_MAX = 2048;
/** A generation of the journal with so many bytes or of this age is closed. There are up to three, and as much to read after a crash. */
export const GENERATION_BYTES = 32 * 1024 * 1024;
export const GENERATION_AGE_US = 30_000_000;
/** With so much in the journal other keys are not journaled, and it is settled: a start after a crash has to read it before it answers. */
export const JOURNAL_BYTES_MAX = 112 * 1024 * 1024;
/** Share of memoryBytesMax that records may take which the journal holds; beyond, others are not journaled and it is settled. */
export const JOURNAL_SHARE_MAX = 0.6;
/** With more generations than this the journal is settled as fast as the clients allow; else as fast as the open one fills. */
export const GENERATIONS_MAX = 3;
/** Rows of one step of settling, and the pause between two steps; rows of one step while memory or somebody waits for it. */
export const SETTLE_ROWS_MAX = 128;
export const SETTLE_PAUSE_MS = 2;
/** The pause where settling is ahead: the keys that are written meanwhile need no row of their own. */
export const SETTLE_AHEAD_PAUSE_MS = 20;
export const HURRIED_ROWS_MAX = 1024;
/** Entries that are sorted together before they get their own rows, which the store takes faster in their order. */
export const SORTED_AT_ONCE = 4096;
/** Journal rows that one step deletes: each step may have the store sync the others. */
export const TRIM_ROWS = 4096;
/** Entries that are let go of in one turn, about, once their generation has no rows any more, and the pause after them. */
export const RELEASED_AT_ONCE = 1024;
export const RELEASE_PAUSE_MS = 1;

/** Journal rows that a recovery takes at once, and after how many it says how far it is. */
export const RECOVERY_ROWS = 16;
export const RECOVERY_LOG_ROWS = 1024;
/** Where not all rows fit into memory the oldest are settled: rows of so many bytes at once, of their latest records. */
export const RECOVERY_WINDOW_BYTES = 32 * 1024 * 1024;
/** Recovered records that are brought into memory at once where nobody waits for them, and the pause after them. */
export const BROUGHT_IN_MAX = 512;
export const BRING_IN_PAUSE_MS = 1;

/** A failed write of the object buffer is tried again after this long, twice as long after each further failure. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/** A failing store is logged this often at most. */
export const FAILURE_LOG_PERIOD_US = 10_000_000;

assert(RETRY_MIN_MS < RETRY_MAX_MS);
assert(GATHERED_ROWS_MIN <= BATCH_ROWS_MAX);
assert(GATHER_TURNS * GATHER_PAUSE_MS < FLUSH_TICK_MIN_MS);
assert(GENERATIONS_MAX * GENERATION_BYTES < JOURNAL_BYTES_MAX);
