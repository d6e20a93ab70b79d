import assert from 'node:assert/strict';

/** Most keys of a window, and most bytes of these keys. */
export const WINDOW_KEYS_MAX = 16_384;
export const WINDOW_BYTES_MAX = 2 * 1024 * 1024;
/**
 * Most bytes of all windows of a node. Beyond that, windows that were not used for longest are dropped, until the
 * second figure is free again.
 */
export const WINDOWS_BYTES_MAX = 32 * 1024 * 1024;
export const WINDOWS_SHARE_KEPT = 0.75;
export const WINDOW_OVERHEAD_BYTES = 512;
export const WINDOW_KEY_OVERHEAD_BYTES = 80;
/** A window that was not used for this long is dropped. */
export const WINDOW_IDLE_US = 30_000_000;
export const WINDOW_SWEEP_MS = 5_000;
/** Most windows that wait to be made. A question that needs one more must be repeated. */
export const WINDOWS_WAITING_MAX = 64;

/** Most partitions in one question, and most rows for each of them. */
export const QUESTION_PLACES_MAX = 128;
export const PAGE_ROWS_MAX = 1_024;
/** How many keys without a value one page may skip. It is more if the page should have more rows. */
export const NAMES_A_PAGE = 512;
/** An answer ends with the row that exceeds this. */
export const ANSWER_BYTES = 512 * 1024;
/** After this time the question must be repeated, because it must end before the request timeout. */
export const ANSWER_WAIT_MS = 100;
/** How many keys are read from the store at a time, for a page. */
export const STORE_READS_MAX = 32;

/**
 * Most keys for all steps that begin in one turn of the event loop, and for all that are under way. Each step counts at
 * least the third figure.
 */
export const WALK_KEYS_A_TURN = 10_000;
export const WALK_KEYS_AT_ONCE = 40_000;
export const WALK_KEYS_LEAST = 250;

/** A walk fails if this many questions in a row bring no progress. */
export const FRUITLESS_MAX = 300;
/**
 * A step ends after reading this many keys for each one that it should return (and at least the second figure), or this
 * many partitions.
 */
export const LOOKED_A_KEY_MAX = 10;
export const LOOKED_MIN = 1_000;
export const PARTITIONS_A_STEP = 1_024;
/** Partitions differ in size. For a whole one, a step asks for this many times the average. */
export const ROWS_SLACK = 1.5;
/** Chance chooses again among this many keys, because keys behind a gap are found more often. */
export const RANDOM_KEYS = 16;
/** How many keys that differ between replicas are read at a time. */
export const DOUBTFUL_READS_MAX = 64;

/**
 * How long a node still shows the keys that another one coordinates now. Scans of all nodes should end within this
 * time.
 */
export const LED_MEMORY_US = 600_000_000;
/** How often a node notes which partitions it coordinates. */
export const LED_LOOK_MS = 1_000;
/** Nodes that were not reached within this time after the start count as down. */
export const UNREACHED_US = 60_000_000;

assert(PAGE_ROWS_MAX <= WINDOW_KEYS_MAX);
assert(2 * (WINDOW_BYTES_MAX + WINDOW_KEYS_MAX * WINDOW_KEY_OVERHEAD_BYTES) < WINDOWS_BYTES_MAX * WINDOWS_SHARE_KEPT);
