/** Size limits and timeouts of the peer protocol, and the invariants between them. */
import assert from 'node:assert';
import { DB_COUNT } from '../ring/address.js';

/** Maximum frame size until the handshake completes. */
export const HANDSHAKE_FRAME_BYTES_MAX = 1024;
/** Maximum accepted links with an unfinished handshake. Beyond this, one of them is closed. */
export const UNAUTHENTICATED_LINKS_MAX = 64;
/** From dialling or accepting to the end of the handshake, not counting the name lookup. */
export const HANDSHAKE_TIME_LIMIT_MS = 1_500;
/** How long a dial waits for a name lookup. A dead name server usually delays each query by five seconds. */
export const LOOKUP_TIMEOUT_MS = 15_000;
/** How long it waits if the name has been resolved before, and the last answer can be used instead. */
export const LOOKUP_FALLBACK_MS = 50;
/** Maximum host names whose last answer is kept. */
export const KNOWN_HOSTS_MAX = 4096;
/** Longest text of a CLOSING frame. */
export const CLOSING_TEXT_BYTES_MAX = 400;

/** Maximum length of a client key. */
export const KEY_BYTES_MAX = 65_536;
/** An element's row key consists of its collection's key, a length and the element name. */
const ELEMENT_KEY_BYTES_MAX = KEY_BYTES_MAX + 3 + 64 * 2 ** 20;
/** Nodes without the feature `longValues` accept an element whose key and name have this many bytes together. */
export const EARLIER_KEY_AND_NAME_BYTES_MAX = 2 * KEY_BYTES_MAX;
export const EARLIER_ELEMENT_KEY_BYTES_MAX = EARLIER_KEY_AND_NAME_BYTES_MAX + 3;
export const DURABILITY_MAX = 2;
/** Flag in the durability byte: the sender writes as the key's leader. */
export const AS_LEADER = 64;
/** Maximum frame bytes besides the object and a long element name: the PUT fields and the key. */
export const FRAME_OVERHEAD_BYTES_MAX = EARLIER_ELEMENT_KEY_BYTES_MAX + 1024;
/** Hard limit regardless of configuration, because a frame must fit in one Buffer. */
const FRAME_BYTES_LIMIT = 2 ** 30;
/** Every node accepts a frame of this size plus the overhead, whatever its release and options. */
export const FRAME_BYTES_MIN = 16 * 2 ** 20;
const VALUE_BYTES_LIMIT = 512 * 2 ** 20;

/** Initial output buffer size. Small, because a node has two per peer and most are idle. */
export const OUT_BYTES_INITIAL = 512;
/** When an output buffer is handed to the socket, its replacement has the same size, up to this limit. */
export const OUT_BYTES_DEFAULT = 32 * 1024;
/** An output buffer is flushed at this size without waiting for the end of the tick. */
export const OUT_BYTES_FLUSH = 64 * 1024;
/**
 * Objects of at least this size are sent without copying. For smaller ones, a copy is cheaper than a separate write.
 */
export const ZERO_COPY_BYTES_MIN = 64 * 1024;
/** A small batch of frames is held back until it reaches one of these limits on frames, bytes and ticks. */
export const HELD_FRAMES_MAX = 16;
export const HELD_BYTES_MAX = 16 * 1024;
export const HELD_TICKS_MAX = 3;
/** Maximum requests from one tick that form a batch, within which requests do not wait for each other. */
export const TICK_BATCH_MAX = 64;
/** A larger output buffer is released once it is empty. */
export const OUT_BYTES_KEPT = 1024 * 1024;
/** Maximum frames to look ahead for prefetching. */
export const FRAMES_AHEAD_MAX = 32;
/** Partial frames larger than this use a pooled buffer. */
export const PARTIAL_FRAME_BYTES_KEPT = 256 * 1024;

/** Maximum in-flight requests per peer. Further requests are refused. Must be a power of two. */
export const OUTSTANDING_MAX = 262_144;
export const OUTSTANDING_INITIAL = 16;

/** While a link lags and its peer keeps responding, requests time out later. */
export const PATIENCE = {
  /** The lag is measured once a request has used this share of its timeout. */
  probeShare: 0.25,
  /** A request may take this multiple of the lag, because it passes through several queues. */
  lags: 32,
  timeoutsMax: 5,
} as const;

/** A PING is sent after the peer has been silent for this long. */
export const PING_AFTER_MS = 500;
/** How often a listener reports that a long frame is arriving. */
export const RECEIVING_PERIOD_MS = 200;
/** Maximum interval between checks of an idle link. The interval grows with the number of links. */
const IDLE_CHECK_PERIOD_MAX_MS = 16_000;
/** Multiplied by the cube of the link count to get the idle check interval. */
const IDLE_CHECK_PERIOD_FACTOR_MS = 0.016;
/**
 * A link is closed after this much silence while a reply or PONG is outstanding. `peer-timeout-ms` can only raise it,
 * so other code may rely on it as a minimum.
 */
export const SILENT_MAX_MS = 1_000;
/** Upper bound of `peer-timeout-ms`. A link that is silent from the start must time out before it counts as stable. */
export const PEER_TIMEOUT_MS_MAX = 8_000;
/**
 * A node asks its peers to tolerate a stall of a multiple of `stepMs`. It withdraws that `sweeps` sweeps after the
 * work has ended.
 */
export const STALLS = { stepMs: 500, msMax: PEER_TIMEOUT_MS_MAX - SILENT_MAX_MS, sweeps: 4 } as const;
/**
 * Idle timeout for accepted links. The dialler sends pings, so this much silence means it is gone. Grows with
 * `peer-timeout-ms`.
 */
const ACCEPTED_SILENT_MAX_MS = 20_000;
/**
 * If a peer's first data arrives long after the handshake, it may be stale, and forwarded requests are declined for
 * this long.
 */
export const DECLINE_WINDOW_MS = 100;
/** How often the listening side looks for late handshakes and silent links. */
export const SWEEP_PERIOD_MS = 250;
/** Authenticated links are checked only every Nth sweep. */
export const SWEEPS_PER_FULL_CHECK = 8;

export const RECONNECT_DELAY_MIN_MS = 50;
export const RECONNECT_DELAY_MAX_MS = 300;
/** If a link fails before this age, the next link to that peer starts on probation. */
export const STABLE_MS = 10_000;
/** How long a link on probation must stay up before its peer counts as reachable. */
export const PROBATION_MS = 1_000;
/** Maximum interval between checks of an active link. */
export const TICK_MAX_MS = 100;
/** Deadline for detecting that a peer has recovered, even if a dial attempt has just started and hangs. */
export const RECOVERY_DETECTION_MS = 2_000;

/** A send queue may hold this many bytes, or this many of its longest frames so far, but only a few of the maximum size. */
export const QUEUED_BYTES_MIN = 64 * 2 ** 20;
export const QUEUED_FRAMES_MAX = 64;
export const QUEUED_LONGEST_FRAMES_MAX = 4;
/** Reading from a peer is paused when its unsent replies exceed this size. */
export const REPLY_BYTES_PAUSE = 4 * 2 ** 20;
/** How often to check whether a paused link can resume. */
export const RESUME_CHECK_MS = 5;

/** Maximum log lines that unauthenticated connections can cause per window. Further lines are only counted. */
export const LOG_LINES_MAX = 10;
export const LOG_WINDOW_MS = 30_000;

/** HOT PATH. Returns an error message if the row key is too long. */
export function keyError(db: number, keyBytes: number): string | undefined {
  const limit = db < DB_COUNT ? KEY_BYTES_MAX : ELEMENT_KEY_BYTES_MAX;
  return keyBytes <= limit ? undefined : `key of ${keyBytes} bytes is longer than ${limit}`;
}

/**
 * Derives the maximum frame size from the maximum value size. The factor allows for several siblings per object. The
 * result should be the same on all nodes.
 */
export function frameBytesMax(valueBytesMax: number): number {
  assert(valueBytesMax <= VALUE_BYTES_LIMIT, 'values are longer than a frame can be');
  return Math.min(FRAME_BYTES_LIMIT, Math.max(FRAME_BYTES_MIN, valueBytesMax * 16) + FRAME_OVERHEAD_BYTES_MAX);
}

/** The same for nodes without the feature `longValues`. */
export function earlierFrameBytesMax(valueBytesMax: number): number {
  return frameBytesMax(valueBytesMax / 4);
}

/**
 * Returns the interval between checks of each idle link. It grows with the cube of the link count: up to 18 links are
 * all checked on every tick, and with up to 800 a node sends at most 50 PINGs per second.
 */
export function idleCheckPeriodMs(links: number): number {
  return Math.min(IDLE_CHECK_PERIOD_MAX_MS, links ** 3 * IDLE_CHECK_PERIOD_FACTOR_MS);
}

/** The peer timeout for a node that has announced a stall of `busyMs`. */
export function busyTimeoutMs(peerTimeoutMs: number, busyMs: number): number {
  return Math.min(peerTimeoutMs + busyMs, PEER_TIMEOUT_MS_MAX);
}

/** Returns the idle timeout for accepted links. */
export function acceptedSilentMaxMs(peerTimeoutMs: number): number {
  return ACCEPTED_SILENT_MAX_MS + peerTimeoutMs - SILENT_MAX_MS;
}

assert(CLOSING_TEXT_BYTES_MAX + 64 < HANDSHAKE_FRAME_BYTES_MAX);
assert(Number.isInteger(Math.log2(OUTSTANDING_MAX)) && Number.isInteger(Math.log2(OUTSTANDING_INITIAL)));
assert(OUTSTANDING_INITIAL <= OUTSTANDING_MAX);
assert(PING_AFTER_MS < SILENT_MAX_MS && PING_AFTER_MS * 4 < ACCEPTED_SILENT_MAX_MS);
assert(IDLE_CHECK_PERIOD_MAX_MS + PING_AFTER_MS + SILENT_MAX_MS < ACCEPTED_SILENT_MAX_MS);
assert(HANDSHAKE_TIME_LIMIT_MS + RECONNECT_DELAY_MAX_MS + TICK_MAX_MS < RECOVERY_DETECTION_MS);
assert(RECONNECT_DELAY_MAX_MS + PROBATION_MS + TICK_MAX_MS < RECOVERY_DETECTION_MS);
assert(SILENT_MAX_MS <= PROBATION_MS && PROBATION_MS < STABLE_MS);
assert(SILENT_MAX_MS <= PEER_TIMEOUT_MS_MAX && PING_AFTER_MS + PEER_TIMEOUT_MS_MAX + PROBATION_MS < STABLE_MS);
assert(SWEEP_PERIOD_MS < HANDSHAKE_TIME_LIMIT_MS);
assert(
  OUT_BYTES_INITIAL <= OUT_BYTES_DEFAULT && OUT_BYTES_DEFAULT <= OUT_BYTES_FLUSH && OUT_BYTES_FLUSH < OUT_BYTES_KEPT,
);
assert(REPLY_BYTES_PAUSE < QUEUED_BYTES_MIN && QUEUED_BYTES_MIN <= QUEUED_LONGEST_FRAMES_MAX * frameBytesMax(0));
assert(
  frameBytesMax(VALUE_BYTES_LIMIT) <= FRAME_BYTES_LIMIT &&
    VALUE_BYTES_LIMIT + FRAME_OVERHEAD_BYTES_MAX < FRAME_BYTES_LIMIT,
);

/** Notices on an otherwise idle link are written once they take this many bytes. */
export const NOTICE_BYTES_HELD_MAX = 16 * 1024;
