/**
 * Maximum total size of all function libraries, or of all users, including names. An update or a response must fit in
 * one frame.
 */
export const CONFIG_BYTES_MAX = 8 * 1024 * 1024;

/** Maximum deletions remembered. A node that misses more than this while down may resurrect a deleted entry. */
export const DELETIONS_MAX = 10_000;

/** Retry interval for a failed write of the state. */
export const RETRY_MS = 1_000;

/** How long a starting node waits for the users of peers that it has just reached. */
export const FIRST_SYNC_TIMEOUT_MS = 5_000;

/** Maximum dropped indexes remembered. It is lower, because tests drop many, and every change sends the whole list. */
export const DROPPED_INDEXES_MAX = 1_000;

/** A node that reaches too few others asks them for the indexes this often, and at this interval. */
export const INDEX_SYNC_ATTEMPTS = 20;
export const INDEX_SYNC_RETRY_MS = 100;
