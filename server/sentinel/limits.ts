import type { RequestLimits } from '../protocol/resp/limits.js';

/** How often a node checks its own readiness. */
export const CHECK_PERIOD_MS = 100;
/** An unchanged state is announced again after this many checks, in case a message was lost. */
export const CHECKS_PER_REPEAT = 30;
/**
 * A node disconnects its clients after this long without a quorum. A brief stall should not cost them their
 * connections.
 */
export const ISOLATED_MS = 2_000;
/** Delay of `+switch-master` after a crash. It must outlast a client's reconnection, even on an overloaded machine. */
export const SWITCH_DELAY_MS = 10_000;
/** Clients that subscribed just after a `+sdown` get it this long after the event. */
export const REPEAT_DELAYS_MS = [1_000, 10_000];
export const REQUEST_LIMITS: RequestLimits = {
  bulkBytesMax: 8 * 1024,
  argumentsMax: 64 * 1024,
  queryBufferBytesMax: 64 * 1024,
};
/** A client with more unread replies than this is disconnected. */
export const OUTPUT_BYTES_MAX = 1024 * 1024;
export const SUBSCRIPTIONS_MAX = 256;
/** Maximum length of a channel or pattern. Event names are far shorter. */
export const TOPIC_BYTES_MAX = 128;
