import assert from 'node:assert/strict';
import { SILENT_MAX_MS } from '../wire/limits.js';

/** Interval of the background checks on epochs and prepared writes. */
export const POLL_MS = 200;
/** Polls between attempts to start an epoch for a group without a majority. A client request retries immediately. */
export const POLLS_PER_RETRY = 5;
/** Maximum attempts for a query that times out while its node is reachable. */
export const CALL_TRIES_MAX = 5;
/** Larger requests are sent in chunks. An incomplete request is discarded after the timeout. */
export const CHUNK_BYTES = 4 * 1024 * 1024;
export const CHUNKS_TIMEOUT_MS = 30_000;
/** Maximum bytes written by one transaction. */
export const PREPARE_BYTES_MAX = 256 * 1024 * 1024;
/** Rows merged, and keys read, before yielding to other work. */
export const ROWS_PER_STEP = 1_024;
export const READS_PER_STEP = 256;
/** A quick read falls back to the leader after this timeout, or if the key expires within `EXPIRES_SOON_MS`. */
export const QUICK_READ_MS_MAX = 50;
export const EXPIRES_SOON_MS = 20;
/** How long applied rows may wait to share another sync. They are already durable in the prepared write. */
export const SYNC_LATER_MS = 5;
/** Batching delay for `end` notifications. */
export const END_LATER_MS = 20;
/** Delay before retrying a failed attempt. */
export const RETRY_MS = 20;

/** How long commands wait for a majority after a link goes up or down. After that they fail immediately. */
export const MAJORITY_WAIT_MS = 1_500;
/** How long a command waits for a keyspace that is becoming strict. */
export const TRANSITION_WAIT_MS = 5_000;
export const TRANSITION_POLL_MS = 50;
/** How long a coordinator tries to learn the outcome of an in-doubt write. */
export const OUTCOME_WAIT_MS_MAX = 5_000;
/** Age at which a voter queries the leader about an unresolved prepared write. */
export const PREPARED_MS_MAX = 3_000;
/**
 * Voter downtime after which a new epoch starts, so that writes prepared only on that voter cannot commit when it
 * returns.
 */
export const DOWN_MS_MAX = 5_000;
/**
 * How long voters remember that a leader committed an in-doubt write, in hybrid clock µs. Leaders rely on half of this
 * time.
 */
export const COMMITTED_KEPT_US = 60_000_000;
/** Maximum wait for running work at shutdown. */
export const STOP_MS_MAX = 1_000;
/** Size of the cache of decoded voter lists. */
export const LISTS_KEPT_MAX = 4_096;
/** Maximum partitions listed in an error message. */
export const PARTITIONS_NAMED_MAX = 10;

assert(SILENT_MAX_MS < MAJORITY_WAIT_MS && 2 * OUTCOME_WAIT_MS_MAX * 1000 < COMMITTED_KEPT_US / 2);
