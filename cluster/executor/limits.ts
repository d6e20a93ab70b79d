import { GROUP_ROWS_MAX } from '../quorum/limits.js';

/** Maximum jobs per batch of single-key jobs, and per batch of programs. */
export const KEY_JOBS_MAX = 256;
export const PROGRAM_JOBS_MAX = 128;
/** A batch that single-key jobs share takes no further key once it has this many writes. */
export const SHARED_WRITES_MAX = 512;
/** A batch starts no further job after this time. It commits, and other requests run. */
export const BATCH_MS_MAX = 20;
/** The batch of the running tick takes no job once it has this many writes, and no command with more arguments. */
export const TICK_WRITES_MAX = 4_096;
/** With programs it takes fewer, so that its rows are one group, which a crash cannot split. */
export const TICK_ATOMIC_WRITES_MAX = (GROUP_ROWS_MAX * 3) / 4;

/** A program with more keys runs without locks, so other jobs can come between its commands. */
export const TRANSACTION_KEYS_MAX = 10_000;
/** How often a job may run again because it has used keys that it does not declare. */
export const TRANSACTION_RUNS_MAX = 1_000;
/** After this many wrong assumptions in a batch, no job builds on the assumptions of another. */
export const WRONG_ASSUMPTIONS_MAX = 2;
/** How often a job is retried because a leader has gone or rows have changed, and the pause before that. */
export const RETRIES_MAX = 50;
export const RETRY_MS = 40;
/** How long a program is retried while another leader lacks a quorum that this node reaches. */
export const REFUSED_MS_MAX = 4_000;

/** How long a batch waits to hear that its keys are free, before it queues for them at one leader after the other. */
export const TRY_LOCK_MS_MAX = 100;
/** How long a program waits for locks that others hold. */
export const LOCK_WAIT_MS_MAX = 10_000;
export const KEYS_READ_AT_ONCE = 512;
/** Forwarded jobs do not wait for a lock that has been held this long. Their origin retries, so that they do not time out in doubt. */
export const BUSY_MS = 300;
export const BUSY_CHECK_MS = 100;

/** How often a working batch renews its locks at other leaders. */
export const RENEW_MS = 1_000;
/** A batch does not start to write if its locks were last confirmed longer ago, because they may soon be revoked. */
export const COMMIT_MS_MAX = 8_000;
/** More changed elements than this are encoded and written in steps. */
export const ENCODED_AT_ONCE_MAX = 4_096;

/** A commit prefetches the memory of this many element rows at a time. */
export const PREFETCHED_ROWS = 64;
/** The origin of a forwarded command gets the key's object with the reply if it is no longer than this. */
export const OBJECT_ANSWERED_MAX = 4 * 1024;
