import assert from 'node:assert/strict';

/**
 * Interval at which a node re-registers its blocked clients with the leaders. It bounds the delay caused by a lost
 * message.
 */
export const RENEW_MS = 1_000;
/** A leader drops a waiter whose registration has not been renewed within this time. */
export const WAITER_TTL_MS = 5_000;
/**
 * During a wake-up, the interval at which the leader checks that the client's node is reachable. If it is not, the next
 * client is woken.
 */
export const WAKE_CHECK_MS = 250;
/** How long the clients of a node that has never been reachable keep their positions. */
export const FIRST_LINK_MS_MAX = 3_000;
export const FIRST_LINK_POLL_MS = 20;
/** Maximum clients of one wait queue that are woken concurrently. */
export const WAKE_WINDOW_MAX = 128;
/**
 * Maximum time for which a leader holds back a pop or a response for the clients ahead. Far below the request timeout.
 */
export const HOLD_MS_MAX = 100;
/** How long after its timeout a command still waits for the clients ahead, which may leave it an element. */
export const OVERDUE_MS_MAX = 10_000;
/** Meanwhile, the pause between its attempts. */
export const OVERDUE_CHECK_MS = 250;
/** A new command waits outside the queue until its timeout, but at least this long. Then it joins the queue. */
export const UNQUEUED_MS_MIN = 1_000;
/** Maximum stream readers woken concurrently. */
export const READER_WAKE_CONCURRENCY = 16;
/** Maximum wait for leaders to acknowledge a registration. After that the client counts as blocked anyway. */
export const ENTER_MS_MAX = 1_000;
/** After a change of leaders, a client is registered once its first attempt has taken one to two of these periods. */
export const FIRST_ATTEMPT_CHECK_MS = 40;
/** Approximate maximum size of a registration message. */
export const MESSAGE_BYTES = 256 * 1024;
/** A waiter with at least this many keys registers them as one set per leader. */
export const SET_KEYS_MIN = 9;
/** Maximum size of such a set. The keys of a larger one are registered individually. */
export const SET_BYTES_MAX = 1024 * 1024;
/**
 * A waiter with more keys registers none, because each renewal would take most of `RENEW_MS`. It polls instead, and
 * pauses for `pauses` times as long as its last attempt took.
 */
export const POLLING = { keysAbove: 65_536, pauses: 2 } as const;
/** A command with more keys reads them in batches. All at once, they would time out in the replicas' queues. */
export const READS_PER_STEP = 4_096;
/** How long deregistering a key set may be delayed, so that it can share a message with the client's next wait. */
export const LEAVE_DELAY_MS = 50;
/** Without a replica's response in this time, its keys have unknown versions and are read instead. */
export const VERSIONS_WAIT_MS = 500;
/** A key has an unknown version while its deadline is within this time, plus the skew of the clocks. */
export const DEADLINE_MARGIN_MS = 100;

assert(ENTER_MS_MAX > 2 * HOLD_MS_MAX);
assert(WAITER_TTL_MS > 2 * RENEW_MS);
