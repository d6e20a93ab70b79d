/** Membership limits and intervals, with assertions on how they relate. */
import assert from 'node:assert';

/** Interval between gossip rounds. */
export const GOSSIP_PERIOD_MS = 1_000;
/** Delay before an update is gossiped, which limits gossip to four rounds per second. */
export const UPDATE_DELAY_MS = 250;
/** Percentage of gossip rounds with a peer in the local zone, if there is one. */
export const OWN_ZONE_PERCENT = 70;
/** A seed is contacted once in this many rounds. */
export const SEED_ROUNDS = 15;
/** While any node is unreachable, all seeds are contacted once in this many rounds. */
export const DEGRADED_SEED_ROUNDS = 3;
/** Maximum bytes of events and ownership records per message. The rest is sent in the next round. */
export const GOSSIP_BYTES_MAX = 1024 * 1024;
/** Maximum events in the membership log. More would noticeably slow down replay and gossip. */
export const EVENTS_MAX = 100_000;
/** Log replay keeps a snapshot for each of this many most recent events. */
export const RECENT_FOLDS = 16;
/** For older events, log replay keeps one snapshot per this many events. */
export const FOLD_STRIDE = 64;
/** How long a joining node waits before it asks its seeds again. */
export const SEED_RETRY_MS = 10_000;
/** How often a joining node logs why it is still waiting. */
export const WAITING_LOG_PERIOD_MS = 30_000;
/** How long a replacement node waits for its seeds to learn of the node that it replaces. */
export const REPLACE_WAIT_MS = 60_000;
/**
 * After a peer adopts this node's log, this node joins no other cluster for this long. That gives the peer time to
 * announce its join.
 */
export const ADOPTION_HOLD_MS = 15_000;
/** Maximum attempts of a `CLUSTER MEET`. */
export const MEET_ATTEMPTS_MAX = 4;
/** It starts no attempt after this long, so that a silent address costs only one timeout. */
export const MEET_RETRY_MS = 1_000;
/** Maximum members that a leaving node notifies before it exits. */
export const LEAVE_NOTIFY_COUNT = 3;
/** Minimum interval between log lines for the same rejection and node. */
export const REFUSAL_LOG_PERIOD_MS = 60_000;
/** Maximum bytes of a host or zone name in an event. */
export const TEXT_BYTES_MAX = 255;

assert(SEED_RETRY_MS < WAITING_LOG_PERIOD_MS && SEED_RETRY_MS < REPLACE_WAIT_MS);
assert(UPDATE_DELAY_MS < GOSSIP_PERIOD_MS);
assert(ADOPTION_HOLD_MS > 2 * GOSSIP_PERIOD_MS);
assert(DEGRADED_SEED_ROUNDS <= SEED_ROUNDS);
assert(GOSSIP_BYTES_MAX > 4 * TEXT_BYTES_MAX);

/**
 * How long an empty node without peers waits to be dialled at its start: three of its former peers' retry intervals.
 */
export const LONE_DIAL_WAIT_MS = 900;
/** How long it then waits for their membership log. */
export const LONE_ADOPTION_WAIT_MS = 30_000;
export const LONE_POLL_MS = 100;
