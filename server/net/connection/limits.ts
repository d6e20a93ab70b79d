import { REPLY_CHUNK_BYTES, type RequestLimits } from '../../protocol/resp/limits.js';

/** Limits that can be reconfigured at runtime, so they are read on every use. */
export interface ClientLimits extends RequestLimits {
  /** Maximum concurrent clients (`maxclients`). */
  readonly clientsMax: number;
  /** Seconds until an idle client is closed; 0: never (`timeout`). */
  readonly idleTimeoutS: number;
  /** Seconds between keep-alive probes; 0: none (`tcp-keepalive`). */
  readonly keepAliveS: number;
  /** Maximum pending reply bytes before a client is disconnected (`client-output-buffer-limit`). */
  readonly outputBytesMax: number;
  /** Output buffer limits for subscribers. */
  readonly messages: MessageLimits;
}

/** Limits at which a slow subscriber is disconnected. 0 disables a limit. */
export interface MessageLimits {
  /** Disconnect immediately when the pending bytes exceed this. */
  readonly hardBytes: number;
  /** Disconnect when the pending bytes stay above `softBytes` for longer than `softS`. */
  readonly softBytes: number;
  readonly softS: number;
}

/** Maximum in-flight commands per connection. Beyond that, reading pauses. */
export const OUTSTANDING_MAX = 1024;
/**
 * While the in-flight commands of all clients exceed `ALL_OUTSTANDING_MAX`, each client is limited to
 * `OUTSTANDING_SMALL`. Otherwise command objects live long enough for V8's garbage collector to copy them repeatedly.
 */
export const ALL_OUTSTANDING_MAX = 2048;
export const OUTSTANDING_SMALL = 64;
/** Maximum request bytes of a connection's in-flight commands. */
export const OUTSTANDING_REQUEST_BYTES_MAX = 16 * 1024 * 1024;
/**
 * Pending reply bytes at which reading from a client pauses. Generous, because simple clients send a whole pipeline
 * before reading the first reply. Capped at a quarter of `outputBytesMax`.
 */
export const OUTPUT_HOLD_BYTES = 16 * 1024 * 1024;
export const OUTPUT_HOLD_SHARE = 4;
/**
 * While the pending replies of all clients exceed `ALL_OUTPUT_BYTES_MAX`, reading pauses at `OUTPUT_HOLD_BYTES_SMALL`
 * per client.
 */
export const ALL_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
export const OUTPUT_HOLD_BYTES_SMALL = 64 * 1024;
/**
 * Maximum estimated bytes of one client's in-flight replies, or of the values they are computed from. Needed because
 * many responses can arrive from another node in one read, and so in one tick. A single reply may exceed it.
 */
export const EXPECTED_REPLY_BYTES_MAX = 2 * 1024 * 1024;
/** Initial estimate of the reply size on a new connection. */
export const REPLY_BYTES_ESTIMATE = 512 * 1024;
/** A client that does not read its replies for this long is disconnected. */
export const OUTPUT_STALL_US = 60_000_000;
/** After this node has ended a connection, the client has this long to close its side. */
export const LINGER_US = 2_000_000;
/** At shutdown, the further time for the running commands of a client that has asked for a closing notice. */
export const NOTICE_GRACE_MS = 15_000;
/** Maximum input buffered from a blocked client. Beyond that, reading stops and a disconnect goes unnoticed. */
export const BLOCKED_INPUT_BYTES_MAX = 1024 * 1024;
/**
 * Bytes read consecutively from one client before yielding to others. Only reads of at least `FULL_READ_BYTES` count.
 */
export const TICK_READ_BYTES_MAX = 256 * 1024;
export const FULL_READ_BYTES = 32 * 1024;
/** How often to look for idle, stalled and lingering clients. */
export const SWEEP_PERIOD_MS = 1000;
/** Reply slots that a connection keeps for reuse. */
export const FREE_SLOTS_MAX = 64;
/** Replies are written to the socket in chunks of this size, so that a slow reader's progress can be detected. */
export const WRITE_BYTES_MAX = REPLY_CHUNK_BYTES;
/**
 * Maximum bytes written to one client per tick, give or take one chunk, so that a fast reader cannot starve other
 * clients.
 */
export const TICK_WRITE_BYTES_MAX = 1024 * 1024;
/** Maximum rejected connections kept open at a time to receive an error reply. Any more are closed without one. */
export function refusedMax(clientsMax: number): number {
  return Math.min(256, Math.max(16, Math.floor(clientsMax / 8)));
}

/** Maximum requests and bytes that a client may queue between `MULTI` and `EXEC`. */
export const TRANSACTION_REQUESTS_MAX = 1_000_000;
export const TRANSACTION_BYTES_MAX = 256 * 1024 * 1024;
/** Overhead charged per queued argument, in addition to its length. */
export const TRANSACTION_ARGUMENT_BYTES = 96;
/** Short arguments are copied into chunks of this size. */
export const TRANSACTION_CHUNK_BYTES = 1024;
/** Maximum keys that one client may watch, counting duplicates. */
export const WATCHED_KEYS_MAX = 2 ** 20;
/** Maximum total bytes of those keys. They are held as strings, for which less memory is available than for buffers. */
export const WATCHED_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Recent writes remembered per `NOLOOP` client, to suppress invalidations when other replicas report the same write.
 */
export const OWN_WRITES_MAX = 256;

/**
 * Maximum keys remembered per client as changed while its requests were in flight. Beyond that, all keys those requests
 * read count as changed.
 */
export const RACING_KEYS_MAX = 1024;

/**
 * The time slice of one client, and the budget of all clients per tick, in µs. A running request is never preempted.
 */
export const CLIENT_SLICE_US = 2_500;

export const TICK_BUDGET_US = 20_000;
/** Maximum requests that start before their time is charged. */
export const UNTIMED_REQUESTS_MAX = 8;

/**
 * The per-tick budget shared by heavy clients, which exhausted their slice in an earlier tick and have more work.
 * Bounds how long they delay light clients.
 */
export const HEAVY_BUDGET_US = 4_000;

/** Maximum queued requests of one client dispatched before yielding to other clients. */
export const REQUESTS_PER_TICK = 32;

/**
 * A command with up to `UNBATCHED_KEYS_MAX` keys requests them all together. A larger one uses batches of
 * `KEYS_PER_BATCH`.
 */
export const UNBATCHED_KEYS_MAX = 1024;

export const KEYS_PER_BATCH = 256;
/** The same for reads of keys that a transaction has in memory. */
export const LOCKED_KEYS_PER_BATCH = 8_192;

/** Maximum bytes of values that a multi-key command requests at a time, estimated from earlier values. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/** Lower bound for the estimated size of one value. */
export const VALUE_BYTES_ESTIMATE_MIN = 32 * 1024;

/** Maximum pipelined commands that run as one job. */
export const JOINED_COMMANDS_MAX = 64;
/** A command with more keys holds back the connection's later requests while it waits for earlier ones. */
export const DELAYED_KEYS_MAX = 128;

/** The admission window. */
export const WINDOW = {
  /** The limit shrinks above `longLag` and grows up to `shortLag`, both as shares of the timeout. */
  longLag: 0.125,
  shortLag: 0.08,
  /** A long lag sets the limit to at most half of the commands in flight plus `headroom`, but not below `min`. */
  headroom: 32,
  min: 16,
  growth: 1.5,
  /** Growth waits until the last peak has decayed, by this factor at each sample, because single samples are noisy. */
  lagDecay: 0.8,
  /**
   * A command stops counting after this many samples. It probably waits for a lock or an element, and costs nothing.
   */
  countedAge: 6,
  /** The limit is lifted after this many samples in which it was not needed. */
  unneededAge: 24,
} as const;
