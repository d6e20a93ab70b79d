/**
 * Memory limit for all windows of a node: a share of `maxmemory`, with a floor. Above it, the least recently used
 * windows are dropped until usage falls to `WINDOWS_SHARE_KEPT` of the limit. The keys of one window may take
 * `WINDOW_SHARE` of it.
 */
export const WINDOWS_MEMORY_SHARE = 1 / 8;
export const WINDOWS_BYTES_MIN = 32 * 1024 * 1024;
export const WINDOW_SHARE = 1 / 4;
export const WINDOWS_SHARE_KEPT = 0.75;
export const WINDOW_OVERHEAD_BYTES = 512;
/** A window is sorted in segments of up to this size. */
export const SEGMENT_BYTES = 8 * 1024;
/** Idle time after which a cached window of scan keys is dropped. */
export const WINDOW_IDLE_US = 30_000_000;
export const WINDOW_SWEEP_MS = 5_000;
/** Maximum windows waiting to be built. A query that needs another one must be retried. */
export const WINDOWS_WAITING_MAX = 64;

/**
 * Maximum windows of a partition that list only the keys with some prefix. Beyond it, a partition of up to
 * `WHOLE_WINDOW_KEYS_MAX` keys gets a window for all prefixes, which is cheaper to search than a range of the store.
 */
export const PREFIX_WINDOWS_MAX = 4;
export const WHOLE_WINDOW_KEYS_MAX = 4_096;
/** A window is rebuilt once its stale names exceed the partition's keys by this number. */
export const STALE_NAMES_SLACK = 256;
/** A longer pattern or type is applied by the client's node, so that a costly match holds up no other. */
export const FILTER_BYTES_MAX = 1_024;

/** Maximum partitions per query, and maximum rows per partition. */
export const QUERY_PARTITIONS_MAX = 128;
export const PAGE_ROWS_MAX = 1_024;
/** Number of deleted keys that one page may skip. Larger pages may skip more. */
export const SKIPS_PER_PAGE = 512;
/** A response ends with the first row that takes it past this size. */
export const RESPONSE_BYTES = 512 * 1024;
/** Maximum wait before responding that the query must be retried. Must be below the request timeout. */
export const RESPONSE_WAIT_MS = 100;
/** After this time without a quorum of pages, the other primaries are queried too. */
export const HEDGE_MS = 50;
/** How many keys are read from the store at a time, for a page. */
export const STORE_READS_MAX = 32;

/** Key budgets for scan steps: started per tick, and in flight. Each step is charged at least `WALK_KEYS_MIN`. */
export const WALK_KEYS_PER_TICK = 10_000;
export const WALK_KEYS_IN_FLIGHT_MAX = 40_000;
export const WALK_KEYS_MIN = 250;

/** A scan fails after this many consecutive queries without progress. */
export const STALLS_MAX = 300;
/**
 * Work limits for a step: keys examined per key requested (but at least `EXAMINED_MIN` in total), and partitions
 * visited.
 */
export const EXAMINED_PER_KEY_MAX = 10;
export const EXAMINED_MIN = 1_000;
export const PARTITIONS_PER_STEP = 1_024;
/** A filtered step queries at most this many times the partitions that it has covered. */
export const WAVE_GROWTH_MAX = 16;
/** Partitions differ in size, so a step that wants a whole partition requests this multiple of the average. */
export const ROWS_SLACK = 1.5;
/**
 * A random key is picked from this many consecutive keys, to reduce the bias towards keys that follow a gap in the
 * hashes.
 */
export const RANDOM_KEYS = 16;
/** How many keys that differ between replicas are read at a time. */
export const UNCERTAIN_READS_MAX = 64;

/**
 * How long a node keeps reporting a partition's keys after another node takes over as coordinator. A scan of all nodes
 * should finish within this time.
 */
export const LED_MEMORY_US = 600_000_000;
/** How often a node notes which partitions it coordinates. */
export const LED_POLL_MS = 1_000;
/** Nodes that were not reached within this time after the start count as down. */
export const UNREACHED_US = 60_000_000;
