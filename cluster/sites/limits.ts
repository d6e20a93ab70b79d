import assert from 'node:assert/strict';

export const SITES_MAX = 8;
export const TOKEN_BYTES = 16;
export const TOKEN_PERIOD_MS = 60_000;

/** The interval of pings and redials, and the silence after which a connection is closed. */
export const PING_MS = 1_000;
export const SILENCE_MS = 5_000;
/** How long a lost link is reported after the last dial. Dials to addresses that are down take `SILENCE_MS` each. */
export const LOST_LINK_MS = 3 * SILENCE_MS;
export const CALL_TIMEOUT_MS = 30_000;
/** A node that needs longer for a call says so, and is polled. Peer requests would otherwise time out. */
export const LONG_POLL_MS = 200;

/** How long changes are collected before they are sent. */
export const SEND_DELAY_MS = 50;
/** Maximum unacknowledged rows and bytes per node and link, for the log and for the exchange each. */
export const WINDOW_ROWS = 16_384;
export const WINDOW_BYTES = 16 * 2 ** 20;
/** Estimated memory of a change log entry, without its key. */
export const LOG_ENTRY_BYTES = 128;
export const STANDBY_BYTES_MAX = 16 * 2 ** 20;
/**
 * The rows from links that a node merges at once. A batch that waits for a lock or a retry stops counting after
 * `MERGING_HOLD_MS`.
 */
export const MERGING_BYTES_MAX = 256 * 1024;
export const MERGING_HOLD_MS = 1_000;
/** The receiving site retries rows for about five seconds before it refuses them. */
export const MERGE_TRIES_MAX = 25;
export const MERGE_RETRY_MS = 200;

/** The interval of reports and markers. It grows with the site, because each node reports to all others. */
export function reportPeriodMs(nodeCount: number): number {
  return Math.max(100, 20 * nodeCount);
}
/**
 * Unless a client or operator has asked for progress within `HURRIED_PERIODS`, nodes skip some periods to save CPU
 * time.
 */
export const PERIODS_PER_REPORT = 3;
export const HURRIED_PERIODS = 30;
/** A report, or a missed write, counts for this many report periods. */
export const REPORT_LIFETIME = 20;
/** Allowance for the difference between hybrid clocks within a site. */
export const STANDBY_MARGIN_US = 1_000_000;
/** Allowance for clock differences between sites, and for the time from a write's dot to its acknowledgement. */
export const HORIZON_MARGIN_US = 5_000_000;

export const EXCHANGE_PERIOD_MS = 600_000;
export const EXCHANGE_RETRY_MS = 500;
export const EXCHANGED_PARTITIONS_MAX = 32;
export const EXCHANGE_SCANS_MAX = 2;
/** Token periods between exceeding `link-retain-bytes` and the removal of a site. */
export const RETENTION_WARNINGS = 5;
export const PROGRESS_POLL_MS = 10;
/** How long a removal or the move of a home waits for the backlog of a link. */
export const DRAIN_TIMEOUT_MS = 20_000;

assert(2 * PING_MS < SILENCE_MS && MERGE_TRIES_MAX * MERGE_RETRY_MS < CALL_TIMEOUT_MS);
/** How a new connection waits for a site of release 1.1.0 that is about to finish its upgrade. */
export const STAGE_POLL_MS = 500;
export const STAGE_POLLS_MAX = 6;
