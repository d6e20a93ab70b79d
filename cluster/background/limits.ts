import assert from 'node:assert/strict';

/** Interval at which the throttle adjusts its rate. Also the length of one histogram slice. */
export const TICK_MS = 250;
/** Ticks in the short latency window (3 s), and short windows in the long one (a minute). */
export const RECENT_TICKS = 12;
export const WINDOWS_PER_MINUTE = 20;

/** Minimum samples for the p99, and for the p90 that replaces it when a single sample would decide the p99. */
export const SAMPLES_MIN = 100;
export const FEW_SAMPLES_MIN = 20;
/** With fewer gets and puts than this in the short window, the node counts as having no client traffic. */
export const QUIET_OPERATIONS = 10;

/** The default latency target is this factor times the p99 without background work, clamped to these bounds. */
export const TARGET_FACTOR = 1.5;
export const TARGET_US_MIN = 5_000;
export const TARGET_US_MAX = 100_000;

/** The p99 without background work is taken over this many ticks. */
export const BASELINE_TICKS = 24;
/**
 * Continuous background work drops to the minimum rate for `PROBE_TICKS` after every `PROBE_PERIOD_TICKS`, to measure
 * baseline client latency. BBR probes the minimum round-trip time in the same way (Cardwell et al. 2016).
 */
export const PROBE_TICKS = 5;
export const PROBE_PERIOD_TICKS = 60;

/** Fractions of the target. The rate shrinks above the high threshold, and grows only below the low one. */
export const PRESSURE_HIGH = 0.9;
export const PRESSURE_LOW = 0.75;
/** A single decrease never multiplies the rate by less than this. */
export const SHRINK_FACTOR_MIN = 0.3;
/** After a decrease, the rate is held for this many ticks so that the measurements can show the effect. */
export const COOLDOWN_TICKS = 4;
/** Rate growth factors per tick: 10 % per second with client traffic, doubling without. */
export const GROWTH = 1.1 ** (TICK_MS / 1000);
export const QUIET_GROWTH = 2;
/** The rate grows only if at least this share of it is used. An unused rate has not been tested. */
export const USED_SHARE_MIN = 0.5;

/**
 * Unflushed bytes at this fraction of `maxmemory` count as pressure 1. Writers are blocked only at a much higher level.
 */
export const DIRTY_SHARE_TARGET = 0.25;

/** How often peers are polled for their load while background work runs, and how long a report stays valid. */
export const LOAD_POLL_TICKS = 4;
export const LOAD_TTL_US = 3_000_000;
/** Maximum peers per poll, chosen round-robin. Avoids all-to-all polling in a large cluster. */
export const LOAD_POLL_PEERS_MAX = 16;

/** Unused tokens accumulate for at most this long, which prevents a burst after a stall. */
export const BURST_MS = 4;

/**
 * Limits on one page of a partition pull: rows returned, bytes returned and rows scanned. The row that exceeds a limit
 * ends the page.
 */
export const PULL_ROWS_MAX = 512;
export const PULL_BYTES_MAX = 1024 * 1024;
export const PULL_SCANNED_MAX = 8_192;

/**
 * Rows that count as one unit of the throttle when they are copied in bulk, which costs far less than repairing each.
 */
export const BULK_ROWS_PER_UNIT = 8;
/** Bytes that count as one unit in a refill, so that large rows lose that discount. */
export const REFILL_BYTES_PER_UNIT = 16 * 1024;

/** Expired values or tombstones whose removal counts as one unit. */
export const CLEANED_PER_UNIT = 8;
/** Removals that a write earns if it leaves a row to clean up. The surplus pays for scans, and shrinks a backlog. */
export const CLEANED_PER_WRITE = 2;
/** Unused credit amounts to the writes of about this long. */
export const CREDIT_US = 5_000_000;

assert(CLEANED_PER_WRITE > 1);
assert(PULL_ROWS_MAX < PULL_SCANNED_MAX);
assert(PRESSURE_LOW < PRESSURE_HIGH && PRESSURE_HIGH < 1);
assert(SHRINK_FACTOR_MIN < PRESSURE_HIGH);
assert(FEW_SAMPLES_MIN < SAMPLES_MIN);
assert(PROBE_TICKS * 4 < PROBE_PERIOD_TICKS);
assert(COOLDOWN_TICKS < RECENT_TICKS);
assert(TARGET_US_MIN < TARGET_US_MAX);
