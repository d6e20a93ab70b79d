import { REPLY_CHUNK_BYTES, type RequestLimits } from '../../protocol/resp/limits.js';

/** Limits that an operator may change. They are read again at each use. */
export interface ClientLimits extends RequestLimits {
  /** Most clients at a time (`maxclients`). */
  readonly clientsMax: number;
  /** Seconds until an idle client is closed; 0: never (`timeout`). */
  readonly idleTimeoutS: number;
  /** Seconds between keep-alive probes; 0: none (`tcp-keepalive`). */
  readonly keepAliveS: number;
  /** Most bytes of replies that wait for one client. Beyond that it is disconnected (`client-output-buffer-limit`). */
  readonly outputBytesMax: number;
  /** The same for subscribers. */
  readonly messages: MessageLimits;
}

/** When a subscriber that reads too slowly is disconnected. 0: such a limit does not exist. */
export interface MessageLimits {
  /** At once with so many bytes waiting. */
  readonly hardBytes: number;
  /** With so many bytes waiting for longer than this time. */
  readonly softBytes: number;
  readonly softS: number;
}

/** Most unanswered commands of one connection. Beyond that its requests are not read. */
export const OUTSTANDING_MAX = 1024;
/**
 * If all clients together have more unanswered commands than the first figure, each client may have only as many as the
 * second. Otherwise the objects of a command live for so long that V8 copies them again and again, which takes a fifth
 * of a node's time.
 */
export const ALL_OUTSTANDING_MAX = 2048;
export const OUTSTANDING_SMALL = 64;
/** Most bytes of the requests of those commands. */
export const OUTSTANDING_REQUEST_BYTES_MAX = 16 * 1024 * 1024;
/**
 * Replies that may wait for one client before its requests are no longer read. This is generous, because simple clients
 * send a whole pipeline before they read the first reply. Never more than a quarter of `outputBytesMax`.
 */
export const OUTPUT_HOLD_BYTES = 16 * 1024 * 1024;
export const OUTPUT_HOLD_SHARE = 4;
/** If the waiting replies of all clients exceed the first figure, the second is the limit for each client. */
export const ALL_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
export const OUTPUT_HOLD_BYTES_SMALL = 64 * 1024;
/**
 * Bytes of the answers that one client may wait for, or of the values that they are made from. Many answers can arrive
 * in one read from another node, and so in one turn of the event loop. A single answer may be longer.
 */
export const AWAITED_BYTES_MAX = 2 * 1024 * 1024;
/** The assumed length of an answer, until the first ones of the connection have arrived. */
export const ANSWER_BYTES_GUESSED = 512 * 1024;
/** A client that does not read its replies for this long is disconnected. */
export const OUTPUT_STALL_US = 60_000_000;
/** After this node has ended a connection, the client has this long to close its side. */
export const LINGER_US = 2_000_000;
/**
 * How much is read from a client whose command waits. Beyond that the node does not notice if it disconnects.
 */
export const LISTENING_BYTES_MAX = 1024 * 1024;
/** How often to check whether waiting writes have room by now, or have waited too long. */
export const ROOM_CHECK_MS = 10;
/** A write is refused if no waiting write has begun during this many request timeouts. */
export const ROOM_TIMEOUTS_MAX = 5;
/** Most waiting writes that begin in one turn. */
export const WRITES_LET_GO_MAX = 128;
/**
 * How much a client may send at a stretch before others get their turn. Only reads of at least the second figure count.
 */
export const TURN_BYTES_READ = 256 * 1024;
export const FULL_READ_BYTES = 32 * 1024;
/** A long pause is checked again after this time, because no timer may be longer than 2^31 ms. */
export const PAUSE_STEP_MS_MAX = 3_600_000;
/** How often to look for idle, stalled and lingering clients. */
export const SWEEP_PERIOD_MS = 1000;
/** Reply slots that a connection keeps for reuse. */
export const SLOTS_KEPT = 64;
/** Replies are given to the socket in pieces of this size, so that the progress of a slow reader can be seen. */
export const WRITE_BYTES_MAX = REPLY_CHUNK_BYTES;
/**
 * What the socket of one client gets at a stretch, plus one piece. So a client that reads very fast does not keep
 * others waiting.
 */
export const TURN_BYTES_MAX = 1024 * 1024;
/** Most clients beyond `clientsMax` that are told the reason at a time. Others are closed without a reply. */
export function refusedMax(clientsMax: number): number {
  return Math.min(256, Math.max(16, Math.floor(clientsMax / 8)));
}

/** Limits for what one client may send between `MULTI` and `EXEC`. */
export const TRANSACTION_REQUESTS_MAX = 100_000;
export const TRANSACTION_BYTES_MAX = 64 * 1024 * 1024;
/** What each argument counts beside its bytes, even if it is empty. */
export const TRANSACTION_ARGUMENT_BYTES = 96;
/** Memory for short arguments is allocated in pieces of this size. */
export const TRANSACTION_PIECE_BYTES = 1024;
/** Most keys that one client may watch. A key counts each time that it is named. */
export const WATCHED_KEYS_MAX = 100_000;
/** The bytes of those keys. They are strings, for which a node has less memory than for other data. */
export const WATCHED_BYTES_MAX = 16 * 1024 * 1024;
