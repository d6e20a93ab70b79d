/**
 * The calls of `QUERY_KIND.clients`. A request is a code (u8) and the call's fields. An empty response is a failure.
 * Codes are never reused.
 */
import {
  type Codec,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  TEXT,
  U32,
  U64,
  UTF8,
} from '../../../cluster/bytes/codecs.js';

export interface ClientCall<Request, Response> {
  readonly code: number;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

function call<Q, R>(code: number, request: Codec<Q>, response: Codec<R>): ClientCall<Q, R> {
  return { code, request, response };
}

const IDS = listOf(U64);
/** All arguments of a command. */
const WORDS = listOf(TEXT);
/** Each is a list of key names, or absent for all keys. */
const INVALIDATIONS = listOf(maybe(listOf(TEXT)));

export const CLIENT_CALLS = {
  /** Responds with the ids of the clients that are connected to the node. */
  find: call(1, IDS, IDS),
  /** Responds with the lines of `CLIENT LIST`. */
  list: call(2, WORDS, UTF8),
  /** Responds with the number of closed connections. */
  kill: call(3, WORDS, U32),
  /** Responds with whether the client was blocked. */
  unblock: call(4, fieldsOf({ id: U64, isError: FLAG }), FLAG),
  /**
   * Carries invalidations by `REDIRECT` target, and renews the stream's lease. Responds with the targets that are
   * gone, or with nothing if the lease has ended.
   */
  invalidate: call(5, fieldsOf({ stream: U64, isFirst: FLAG, byTarget: mapOf(U64, INVALIDATIONS) }), maybe(IDS)),
};
