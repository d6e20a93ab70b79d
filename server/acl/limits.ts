/** Identical denials within this window are merged into one `ACL LOG` entry, as in Redis. */
export const LOG_MERGE_MS = 60_000;
/** Maximum length of a user name or key in `ACL LOG`, since untrusted clients choose them. */
export const LOG_TEXT_BYTES_MAX = 1024;
/** Number of recent entries searched for an identical denial. */
export const LOG_SCAN_MAX = 10;

/** Number of failed logins allowed from an address before delays begin. */
export const FAILURES_FREE = 4;
/** Initial login delay. It doubles with each further failure, up to `login-delay-max-ms`. */
export const DELAY_FIRST_MS = 50;
/** An address's failure count drops by one per interval. */
export const FAILURE_DECAY_MS = 2_000;
/** Cap on an address's failure count, so that its delay wears off in bounded time. */
export const FAILURES_MAX = 24;
/** Maximum number of addresses whose failures are tracked. The oldest is evicted first. */
export const ADDRESSES_MAX = 10_000;
/**
 * Maximum delayed logins per address. Further logins get the same delay and are then rejected without a password check.
 */
export const WAITING_MAX = 16;
/** Deleting an unknown user is replicated only if its name is at most this long. */
export const UNKNOWN_NAME_BYTES_MAX = 1024;
