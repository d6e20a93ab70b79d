import assert from 'node:assert/strict';

/**
 * Eviction thresholds, as fractions of `maxmemory`. Above the lower one, a node evicts from partitions where it is
 * first in the preference list. Above the higher one, it evicts from all its partitions.
 */
export const EVICTS_FROM_SHARE = 0.9;
export const EVICTS_ALL_FROM_SHARE = 0.97;
/**
 * Maximum fraction of `maxmemory` charged to tombstones. Any excess does not displace live keys, since reaping may be
 * waiting for a node that is down.
 */
export const DEAD_SHARE_MAX = 0.5;
/** The fraction of the tombstones that may wait for an absent node by which a memory store can exceed its limit at once. */
export const INVENTORY_SHARE = 1 - DEAD_SHARE_MAX;
/** Above this fraction of the limit, the sweeps that free memory are not throttled. */
export const TIGHT_SHARE = 0.8;

/**
 * The intervals of `CLOCK_UPDATE_MS` within which an evicted key's tombstone is normally reaped. Until then, the
 * tombstone does not trigger more evictions.
 */
export const REAPED_AFTER_TICKS = 4;

/** Maximum keys evicted per tick, and maximum evictions in flight. */
export const EVICTIONS_PER_TICK = 32;
export const EVICTIONS_MAX = 256;
/** Interval between memory checks: normally, and while evicting. */
export const POLL_MS = 50;
export const BUSY_POLL_MS = 1;
/**
 * After a row of a deleted collection is removed, the evictor assumes for this long that the remaining rows and their
 * tombstones will be removed too.
 */
export const SWEEP_WAIT_MS_MAX = 5_000;
/**
 * Once a node has been full for this long, it stops waiting for cleanup: it evicts more keys, or else no longer counts
 * its garbage. Blocked writes would fail after five request timeouts.
 */
export const FULL_WAIT_MS_MAX = 2_000;
/**
 * How long a full memory store waits for tombstones to be reaped before it lets them exceed the limit. That covers the
 * pause when a node fails or returns.
 */
export const REAPING_WAIT_MS_MAX = 10_000;
/** Writes stop waiting for a full memory store, and fail, once it has not freed this fraction of its limit in this time. */
export const PROGRESS_SHARE = 0.01;
export const STALLED_MS_MAX = 30_000;
/** Poll interval without a limit, and retry delay after a failed eviction. */
export const IDLE_MS = 1_000;
/** Interval at which the replica's cached time is updated. */
export const CLOCK_UPDATE_MS = 250;

assert(TIGHT_SHARE < EVICTS_FROM_SHARE && EVICTS_FROM_SHARE < EVICTS_ALL_FROM_SHARE && EVICTS_ALL_FROM_SHARE < 1);
