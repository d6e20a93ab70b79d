import assert from 'node:assert/strict';

/** Most keys, and about the most bytes of keys, in one question about reaping. One key of any length always fits. */
export const REAP_KEYS_MAX = 128;
export const REAP_KEY_BYTES_MAX = 64 * 1024;

/** A scan begins this often: a part of the grace, within these limits. */
export const SCANS_A_GRACE = 24;
export const SCAN_PERIOD_MIN_MS = 1_000;
export const SCAN_PERIOD_MAX_MS = 3_600_000;

/** Signs of life are written this often: a part of the grace, within these limits. */
export const SIGNS_A_GRACE = 10;
export const SIGN_PERIOD_MIN_MS = 100;
export const SIGN_PERIOD_MAX_MS = 10_000;

assert(SCAN_PERIOD_MIN_MS < SCAN_PERIOD_MAX_MS);
assert(SIGN_PERIOD_MIN_MS < SIGN_PERIOD_MAX_MS);

/**
 * How often to look for expired values. Removing this many from memory takes about as long as other work with one key.
 */
export const EXPIRY_SWEEP_MS = 5_000;
/** The same while somebody wants to hear of them. */
export const EXPIRY_HEARD_MS = 400;
export const EXPIRED_A_UNIT = 8;
/** Of so many expired keys a node remembers that clients were told of them, and so many bytes of keys go into a message to another node. */
export const EXPIRED_TOLD_MAX = 50_000;
export const EXPIRED_TOLD_BYTES = 64 * 1024;

/**
 * Where keys are evicted, dead versions are gone through this often. One is forgotten in the second round that finds it: by then no older
 * value is on its way between two nodes.
 */
export const EARLY_ROUND_MS = 500;
/** For so long each node that is asked must have reached all others. */
export const IN_REACH_MS = 3_000;
/** Where keys are not evicted: how often dead versions are gone through, to let those leave memory that nobody has used meanwhile. */
export const EARLY_IDLE_MS = 10_000;
/** If a partition has so many more dead versions than memory has of it, a round fetches some from the store: up to this share of the memory. */
export const STORED_DEAD_MIN = 256;
export const STORED_DEAD_SHARE = 0.25;
/** So much of the time at the most the entries are looked at for that. */
export const EARLY_SHARE_MAX = 0.05;

/**
 * A node notes at most this often that it forgets deletions. And what others forgot within so long of its last sign of life a node had
 * still: it said so then, and deletions are older than the grace when they are forgotten. A loss of power takes signs of that long.
 */
const FORGOTTEN_GRAINS_A_GRACE = 100;
const FORGOTTEN_GRAIN_MAX_MS = 10_000;
const SIGNS_LOST_PARTS = 20;
const SIGNS_LOST_MAX_MS = 60_000;

export function forgottenGrainMs(graceMs: number): number {
  return partOfGrace(graceMs, FORGOTTEN_GRAINS_A_GRACE, 0, FORGOTTEN_GRAIN_MAX_MS);
}

export function signsLostMs(graceMs: number): number {
  return partOfGrace(graceMs, SIGNS_LOST_PARTS, 0, SIGNS_LOST_MAX_MS);
}

/** A part of `durationMs`, within limits. */
export function partOfGrace(graceMs: number, parts: number, minMs: number, maxMs: number): number {
  return Math.min(maxMs, Math.max(minMs, Math.floor(graceMs / parts)));
}

/** How many rows one batch sets aside, drops or merges back. */
export const ASIDE_ROWS = 256;
/** To merge back or drop this many takes about as long as other work with one key: no other node takes part. */
export const SETTLED_A_UNIT = 8;

/** For so long after its start a node awaits what all others say. Then most are enough. */
export const ALL_AWAITED_MS = 1_000;
/** For so long writes wait for that too. Then they are taken apart from what was there. */
export const WRITES_WAIT_MS = 2_000;

/** How often a node that has yet to settle partitions asks the others, and how often it logs that it waits. */
export const SETTLE_PERIOD_MS = 1_000;
/** Where all nodes start together, they reach each other soon. */
export const SETTLE_SOON_MS = 50;
export const SETTLE_SOON_ROUNDS = 40;
export const WAITING_LOG_PERIOD_MS = 60_000;

/** How often a node looks for elements of collections that are no more. */
export const SWEEP_PERIOD_MS = 10_000;
/** How soon it looks for those of one that was just deleted, and from which share of a cache's `maxmemory` on it looks at full speed. */
export const REMAINS_LOOK_MS = 100;
export const SHORT_SHARE = 0.8;
/** The sweep interval while writers wait for free space: a collection may have expired or been replaced. */
export const SWEEP_FULL_PERIOD_MS = 500;
/** The pause after rows that it has deleted. */
export const SWEEP_PAUSE_MS = 1;
/** How long a stopping node waits for the sweep. */
export const STOP_MS_MAX = 1_000;
