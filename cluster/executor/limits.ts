import { GROUP_ROWS_MAX } from '../quorum/limits.js';

/**
 * Time slice of a batch. When it runs out, the batch starts no more jobs and commits, so that other requests can run.
 */
export const BATCH_MS_MAX = 20;
/**
 * After this many loads from score indexes, a batch starts no more jobs. With twice as many, it may load the whole
 * sets.
 */
export const SHARED_ORDER_LOADS_MAX = 16;
/**
 * The current tick's batch accepts no more jobs once it has this many writes. It also rejects commands with more
 * arguments than this.
 */
export const TICK_WRITES_MAX = 4_096;
/** A lower write limit for tick batches that contain programs, so that their rows fit in one crash-atomic group. */
export const TICK_ATOMIC_WRITES_MAX = (GROUP_ROWS_MAX * 3) / 4;

/** Maximum keys of a transaction or script. */
export const TRANSACTION_KEYS_MAX = 2 ** 20;
/** A batch with more than `SHARED_KEYS_MAX` keys checks the free memory once in this many accesses. */
export const ACCESSES_PER_MEMORY_CHECK = 1_024;
/** The estimated memory of a page that a batch writes or must load, however small its value is. */
export const PAGE_COST_BYTES = { written: 1_024, missed: 256 } as const;
/** Any batch checks the free memory as that cost grows. A single command stays below `from`. */
export const PAGE_BYTES_CHECKED = { from: 384 * 1024 * 1024, every: 16 * 1024 * 1024 } as const;
/** Programs share a batch only if they declare at most this many keys together. */
export const SHARED_KEYS_MAX = 10_000;
/** Work that proceeds in short steps lets other requests run after this long. */
export const STEPS_SLICE_MS = 4;
/** A script's time limit grows by this much for each of its keys. */
export const GRACE_MS_PER_KEY = 0.5;
/** With each further rerun, a script may pause for this many times more keys. Its total work thus stays linear. */
export const WAITS_GROWTH = 8;
/** Maximum strict keys of a transaction, whose prepared write is one message. */
export const STRICT_KEYS_MAX = 10_000;
/** Maximum reruns of a job because a key that it held from the start has expired meanwhile. */
export const OUTDATED_RUNS_MAX = 3;
/** Maximum reruns of a job caused by undeclared keys. */
export const TRANSACTION_RUNS_MAX = 1_000;
/**
 * After this many wrong guesses about unlocked keys in a batch, jobs no longer run on top of another job's speculative
 * writes.
 */
export const WRONG_ASSUMPTIONS_MAX = 2;
/** A script that seems independent of those jobs still does, until it has run this often. */
export const SPECULATIVE_RUNS_MAX = 8;
/** Maximum members of a sorted set that a run may request by rank after it has guessed a reply. */
export const GUESSED_RANKS_MAX = 2_000;
/** Maximum retries of a job after a leader failure or a concurrent row change, and the delay before each retry. */
export const RETRIES_MAX = 100;
export const RETRY_MS = 40;
/** How long a program is retried while another leader reports no quorum although this node can reach one. */
export const REFUSED_MS_MAX = 4_000;

/** Timeout for trying all locks in parallel. After it, the batch queues for them at one leader at a time. */
export const TRY_LOCK_MS_MAX = 100;
/** How long a program waits for locks that others hold. It must outlast a large transaction. */
export const LOCK_WAIT_MS_MAX = 60_000;
/** After waiting this long, the locks that it holds already start to count as busy. */
export const LONG_WAIT_MS = 1_000;
/** After this wait for a lock, forwarded single-key jobs move to the head of its queue. */
export const PROMOTE_AFTER_MS = 100;
export const READ_BATCH_SIZE = 512;
/**
 * Forwarded jobs are rejected once a lock has been held this long. Their origin retries, which avoids a timeout with an
 * unknown outcome.
 */
export const BUSY_MS = 300;
export const BUSY_CHECK_MS = 100;

/** How often a working batch renews its locks at other leaders. */
export const RENEW_MS = 1_000;
/**
 * How often a batch asks for its locks to be confirmed before it commits. On a slow link, every confirmation is
 * outdated when it arrives. The batch then relies on fencing, as it does if its record is delayed.
 */
export const CONFIRMATIONS_MAX = 3;
/**
 * A batch does not start writing if its locks have been unconfirmed for longer than this, because they may soon be
 * revoked.
 */
export const COMMIT_MS_MAX = 8_000;

/** A commit prefetches the memory of this many element rows at a time. */
export const PREFETCHED_ROWS = 64;

/**
 * How long programs on a large collection or a contended key go straight to its host, and how many such keys a node
 * remembers.
 */
export const HOSTED_MS = { large: 60_000, contended: 1_000 } as const;
export const HOSTED_KEYS_MAX = 4_096;
/** A job may try a host for its contended keys, one for the large collections known so far, and one for all of them. */
export const HOSTS_PER_JOB_MAX = 3;

/**
 * One program in `sampleEvery` is examined. A prefix is reported if at least `jobsMin` of its programs needed several
 * leaders in the last window.
 */
export const SPANNING = {
  sampleEvery: 7,
  windowMs: 10_000,
  jobsMin: 100,
  countedMax: 1_024,
  prefixBytesMax: 128,
  reportedMax: 5,
} as const;

/** A command of another type loads a hash up to this size, to find whether all its fields have expired. */
export const EXPIRING_ROWS_BYTES_MAX = 1024 * 1024;
