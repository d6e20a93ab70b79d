import assert from 'node:assert/strict';

/** Messages for a peer are batched until the end of the tick, or until they reach this size. */
export const BATCH_BYTES_MAX = 256 * 1024;
/** Largest buffer that an emptied batch keeps for reuse. */
export const BATCH_BYTES_KEPT = 64 * 1024;
/** Publishers block while any peer has more unacknowledged message bytes than this. */
export const UNACKED_BYTES_MAX = 4 * 1024 * 1024;
/** Approximate chunk size for sending a node's subscriptions. */
export const UPDATE_CHUNK_BYTES = 256 * 1024;
/** Delay before retrying a failed greeting or subscription update. */
export const RETRY_MS = 500;

/** How long a publisher's node uses a shard channel's audience, counted from its request. */
export const CACHE_MS = 2_000;
/** How long the responding node at least remembers that request. The margin covers drifting and briefly stopped clocks. */
export const WATCH_MS = 4_000;
/** Approximate memory of the cached audiences, of one generation of watchers, and of one entry without its name. */
export const CACHED_BYTES_MAX = 16 * 1024 * 1024;
export const WATCHED_BYTES_MAX = 8 * 1024 * 1024;
export const ENTRY_BYTES = 256;
/** Maximum shard channels per request. A response may name every node for each. */
export const CHANNELS_PER_REQUEST_MAX = 512;
/** Maximum size of a page of a node's shard channels, counting `ENTRY_BYTES` for each. */
export const PAGE_BYTES_MAX = 12 * 1024 * 1024;
/** A longer pattern is applied by the client's node, so that a costly match holds up no other. */
export const LIST_PATTERN_BYTES_MAX = 1_024;

assert(2 * CACHE_MS <= WATCH_MS);
assert(BATCH_BYTES_KEPT <= BATCH_BYTES_MAX && BATCH_BYTES_MAX < UNACKED_BYTES_MAX);
