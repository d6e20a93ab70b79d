import assert from 'node:assert/strict';

/** Maximum tree nodes per request. The response has up to 32 hashes of 8 bytes for each. */
export const TREE_NODES_MAX = 512;

/** Page limits: keys scanned, record bytes read, and response bytes. The byte limits are approximate. */
export const PAGE_KEYS = 1_024;
export const PAGE_RECORD_BYTES = 4 * 1024 * 1024;
export const PAGE_RESPONSE_BYTES = 128 * 1024;

/**
 * Keys scanned per unit of the throttle while a node waits for the result to become ready. One differing key makes
 * both nodes scan its partition.
 */
export const URGENT_KEYS_PER_UNIT = 64;

/**
 * How long a page request waits for the throttle before it gets "busy", and how long the requester then waits to retry.
 */
export const THROTTLE_WAIT_MS = 200;
export const BUSY_PAUSE_MS = 100;
/** The exchange is aborted after this many consecutive "busy" responses. */
export const BUSY_MAX = 300;

/** Delay before differing leaves are compared again, so that in-flight writes can arrive. */
export const RECHECK_MS = 500;
/** Versions younger than this may still be replicating, and are left for a later exchange. */
export const RECENT_MS = 2_000;

/** Maximum keys, and approximate object bytes, per repair batch. */
export const REPAIR_KEYS = 32;
export const REPAIR_BYTES = 4 * 1024 * 1024;

assert(THROTTLE_WAIT_MS < RECHECK_MS && RECHECK_MS < RECENT_MS);

/** Retry interval for catch-up while too few peers are reachable or in sync with this node. */
export const CATCH_UP_RETRY_MS = 200;
/**
 * A node that has rejected writes syncs after this long without a rejection. The wait doubles after each failed sync.
 */
export const RESYNC_WAIT_MS_MIN = 1_000;
export const RESYNC_WAIT_MS_MAX = 16_000;
/** After a change of the quorums, how often a node retries its fill and asks its peers about theirs. */
export const FILL_RETRY_MS = 500;
/** How often a node checks whether its record of catch-up (`sync-record.ts`) is outdated. */
export const RECORD_CHECK_MS = 2_000;
