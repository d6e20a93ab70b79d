import assert from 'node:assert/strict';

/** Maximum keys, and approximate key bytes, per reap request. A single key of any length is always allowed. */
export const REAP_KEYS_MAX = 128;
export const REAP_KEY_BYTES_MAX = 64 * 1024;

/** Partitions that the reaper scans at once, and its maximum batches of keys whose rounds are in flight. */
export const REAP_SCANS_MAX = 4;
export const REAP_BATCHES_MAX = 32;
/** Scanned rows that count as one throttle unit, and the bytes that do, so that large rows lose that discount. */
export const SCANNED_PER_UNIT = 64;
export const SCANNED_BYTES_PER_UNIT = 16 * 1024;

/** Reaper scans per tombstone grace period, and the bounds of the scan interval. */
export const SCANS_PER_GRACE = 24;
export const SCAN_PERIOD_MIN_MS = 1_000;
export const SCAN_PERIOD_MAX_MS = 3_600_000;

/** Disk heartbeats per tombstone grace period, and the bounds of their interval. */
export const HEARTBEATS_PER_GRACE = 10;
export const HEARTBEAT_PERIOD_MIN_MS = 100;
export const HEARTBEAT_PERIOD_MAX_MS = 10_000;

assert(SCAN_PERIOD_MIN_MS < SCAN_PERIOD_MAX_MS);
assert(HEARTBEAT_PERIOD_MIN_MS < HEARTBEAT_PERIOD_MAX_MS);

/** Interval of the sweep for expired values. */
export const EXPIRY_SWEEP_MS = 5_000;
/** The sweep interval while clients listen for expiries. */
export const EXPIRY_SWEEP_FAST_MS = 400;
/** Maximum batches in one step of the sweep, when writes arrive faster than single batches would remove them. */
export const EXPIRY_BATCHES_MAX = 16;
/** The same for keys on disk. It is lower because a step loads all their values at once. */
export const STORED_EXPIRY_BATCHES_MAX = 4;
/** Maximum announced expiries remembered for deduplication, and maximum key bytes per report to another node. */
export const EXPIRED_NOTIFIED_MAX = 50_000;
export const EXPIRED_REPORT_BYTES = 64 * 1024;
/** After this many failures to refer an expiry to the key's leader, at this interval, a replica decides itself. */
export const REFERRAL_FAILURES_MAX = 20;
export const REFERRAL_RETRY_MS = 200;
/** How often expired hash fields are announced, and for how many fields of small hashes a node remembers the expiry. */
export const FIELD_POLL_MS = 100;
export const WATCHED_FIELDS_MAX = 500_000;
/** Maximum expired fields of small hashes that are remembered for deduplication, and maximum removed large hashes. */
export const RECENT_FIELDS_MAX = 50_000;
/** The tolerance for comparing the time of a write, by the hybrid clock, with a field's deadline. */
export const WRITE_TIME_TOLERANCE_MS = 10;

/**
 * Interval of early reaping when eviction is on. A tombstone is reaped in the second round that finds it, when no older
 * value can still be in flight.
 */
export const EARLY_ROUND_MS = 500;
/** Early reaping requires every participant to have been connected to all peers for this long. */
export const STABLE_LINK_MS = 3_000;
/** The fraction of `maxmemory` in tombstones above which a cache reaps although the absent nodes form a write quorum. */
export const URGENT_DEAD_SHARE = 0.25;
/** Partitions whose inventories a node requests at once during an outage, and its pause after a node has refused. */
export const INVENTORIES_MAX = 16;
export const INVENTORY_RETRY_MS = 1_000;
/** Without eviction, the interval at which unused tombstones are unloaded from memory. */
export const EARLY_IDLE_MS = 10_000;
/**
 * Early reaping reloads a partition's tombstones if at least this many are only in the store, or fewer if that many in
 * each partition would waste the first fraction of memory. It uses at most the second fraction.
 */
export const STORED_DEAD_MIN = 256;
export const STORED_DEAD_IGNORED_SHARE = 0.05;
export const STORED_DEAD_SHARE = 0.25;
/** Maximum fraction of time that early reaping spends scanning: normally, and while the node is full. */
export const EARLY_SHARE_MAX = 0.05;
export const EARLY_FULL_SHARE_MAX = 0.5;

/**
 * The resolution limits how often a node stores its reap time. The slack covers heartbeats lost in a power failure: a
 * returning node is assumed to know of tombstones reaped that soon after its last heartbeat, because it had confirmed
 * them and they were older than the grace period.
 */
const REAP_TIMES_PER_GRACE = 100;
const REAP_TIME_RESOLUTION_MAX_MS = 10_000;
const HEARTBEAT_SLACK_DIVISOR = 20;
const HEARTBEAT_SLACK_MAX_MS = 60_000;

export function reapTimeResolutionMs(graceMs: number): number {
  return partOfGrace(graceMs, REAP_TIMES_PER_GRACE, 0, REAP_TIME_RESOLUTION_MAX_MS);
}

export function heartbeatSlackMs(graceMs: number): number {
  return partOfGrace(graceMs, HEARTBEAT_SLACK_DIVISOR, 0, HEARTBEAT_SLACK_MAX_MS);
}

/** Returns `graceMs / divisor`, clamped to the given bounds. */
export function partOfGrace(graceMs: number, divisor: number, minMs: number, maxMs: number): number {
  return Math.min(maxMs, Math.max(minMs, Math.floor(graceMs / divisor)));
}

/** Rows quarantined, dropped or merged back per batch. */
export const QUARANTINE_BATCH_SIZE = 256;
/** Quarantined rows that count as one throttle unit. They are cheap, because no other node is involved. */
export const QUARANTINED_PER_UNIT = 8;

/** How long after startup validation waits for all primaries to respond. After that a majority is enough. */
export const ALL_AWAITED_MS = 1_000;
/**
 * How long after startup writes wait for validation. After that the old rows are quarantined, so that writes can
 * proceed.
 */
export const WRITES_WAIT_MS = 2_000;

/** Interval at which a node with unvalidated partitions queries its peers. */
export const VALIDATE_PERIOD_MS = 1_000;
/** The first rounds use a shorter interval, because nodes that start together connect quickly. */
export const VALIDATE_FAST_MS = 50;
export const VALIDATE_FAST_ROUNDS = 40;
export const WAITING_LOG_PERIOD_MS = 60_000;

/** Interval of the full sweep for elements of deleted collections. */
export const SWEEP_PERIOD_MS = 10_000;
/** Poll interval for newly deleted collections. */
export const DELETED_POLL_MS = 100;
/** The sweep interval while writers wait for free space: a collection may have expired or been replaced. */
export const SWEEP_FULL_PERIOD_MS = 500;
/** The sweep's minimum pause after a step that deleted rows. */
export const SWEEP_PAUSE_MS = 1;
/** Keys that each of the sweep's queues works on at once. */
export const SWEPT_KEYS_MAX = 128;
/** Rows that the sweep may add to its steps for each row that was written during the last step, and the most in all. */
export const SWEPT_ROWS_PER_WRITE = 2;
export const SWEPT_ROWS_MAX = 16_384;
/** A step that takes longer no longer counts against that limit. */
export const SWEEP_STEP_MS_MAX = 500;
/** Throttle units that deleting a row earns, and the most that can be saved. */
export const SWEEP_CREDIT_PER_ROW = 4;
export const SWEEP_CREDIT_MAX = 65_536;
/** The sweep counts the visible rows of a collection up to this size, if that is needed to prove it clean. */
export const RECOUNTED_ROWS_MAX = 1_024;
/** How long the sweep leaves a header whose settled base it cannot drop, because the header is not cached. */
export const BASE_RECHECK_MS = 600_000;
/** Maximum large hashes with a scheduled check for their last field, and how far ahead such a check may be. */
export const HASH_DEADLINES_MAX = 50_000;
export const HASH_DEADLINE_MS_MAX = 86_400_000;
/** How long a stopping node waits for the sweep. */
export const STOP_MS_MAX = 1_000;
/** How often a leader with a referred expiry waits again for its view to be confirmed. */
export const CONFIRMATION_WAITS_MAX = 25;
