import assert from 'node:assert/strict';

/** Timeouts of `cartwheel follow --to`. Tests pass shorter ones. */
export interface Timeouts {
  /** A server must accept a connection and the login within this time. */
  readonly connectMs: number;
  /** A connection whose `PING` is unanswered for this long is lost. */
  readonly silenceMs: number;
  /** After Ctrl-C, the copy fails if it makes no progress for this long. */
  readonly stalledMs: number;
  /** After Ctrl-C, the replicas of the cluster must agree within this time. */
  readonly reconcileMs: number;
}

export const TIMEOUTS: Timeouts = { connectMs: 10_000, silenceMs: 30_000, stalledMs: 20_000, reconcileMs: 120_000 };

/** Pause between two rounds, each of which confirms that both ends are alive and in sync. */
export const ROUND_PAUSE_MS = 500;
/** The status `nothing behind` is shown only if a completed round began within this time. */
export const CONFIRMED_MS_MAX = 3_000;
export const RECONNECT_PAUSE_MS = 500;
/** Keys that were refused are retried at this interval. */
export const RETRY_REFUSED_MS = 30_000;
/** After Ctrl-C, the copy fails if it has to start this many more full passes. */
export const FINAL_PASSES_MAX = 8;

export const KEYS_IN_FLIGHT_MAX = 64;
/** A scan pauses while this many keys are queued. */
export const SCANNED_KEYS_MAX = 10_000;
/** Maximum backlog of changed keys. A larger backlog is dropped in favour of a full scan. */
export const BACKLOG_KEYS_MAX = 1_000_000;

/** A replica that sends nothing for this long after the dump file is disconnected, as by Redis's `repl-timeout`. */
export const REPLICA_TIMEOUT_MS = 60_000;
/** Maximum example keys in a log line. */
export const LOGGED_KEYS_MAX = 10;

assert(ROUND_PAUSE_MS < CONFIRMED_MS_MAX && SCANNED_KEYS_MAX < BACKLOG_KEYS_MAX);
