/**
 * Relays requests through a third node when a key's leader is not directly reachable (`QUERY_KIND.relay`).
 * Little-endian; append-only.
 *
 * ```
 *   request   node 20 | type u8 | body     type 0: query; 1: retired
 *   response  outcome u8 | reply           outcome 0: the target replied; 1: unreachable; 2: timed out; 3: declined
 *             empty: this node cannot relay the request
 *   The relay sends a query on as `QUERY_KIND.onBehalf`: origin node 20 | query
 * ```
 */

import { readFields } from '../../bytes/byte-fields.js';
import { encode, fieldsOf, prefixed, REST } from '../../bytes/codecs.js';
import { NODE_ID } from '../../ring/node-id-codec.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { type CallError, queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type Queries, type QueryResponder } from '../../wire/queries.js';

const QUERY = 0;
const REQUEST = fieldsOf({ to: NODE_ID, query: prefixed(QUERY, REST) });
const ON_BEHALF = fieldsOf({ origin: NODE_ID, query: REST });
const OUTCOMES = ['answered', 'unreachable', 'timeout', 'refused'] as const;

/** Finds the relay for a node. Returns undefined if the node is directly reachable, or no peer reaches it. */
interface Relays {
  via(id: NodeId): Peer | undefined;
}

/** Sends a query to a peer, through a relay if necessary. */
export function queryOrRelay(relays: Relays, peer: Peer, kind: number, body: Buffer): Promise<Buffer | CallError> {
  const via = relays.via(peer.id);
  return via === undefined ? queryPeer(peer, kind, body) : queryThrough(via, peer.id, kind, body);
}

export async function queryThrough(via: Peer, to: NodeId, kind: number, body: Buffer): Promise<Buffer | CallError> {
  const query = Buffer.concat([Buffer.of(kind), body]);
  const answer = await queryPeer(via, QUERY_KIND.relay, encode(REQUEST, { to, query }));
  if (typeof answer === 'string') return answer;
  const outcome = answer.length === 0 ? 'refused' : (OUTCOMES[answer[0] ?? 0] ?? 'refused');
  return outcome === 'answered' ? answer.subarray(1) : outcome;
}

/** Serves `QUERY_KIND.relay`. */
export function serveRelay(others: { get(id: NodeId): Peer | undefined }): QueryResponder {
  return (from, body, answer) => {
    const request = readFields(body, REQUEST.read);
    const to = request && others.get(request.to);
    if (request === undefined || to === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    const query = encode(ON_BEHALF, { origin: from, query: request.query });
    void queryPeer(to, QUERY_KIND.onBehalf, query).then((reply) => {
      if (typeof reply === 'string') answer(Buffer.of(OUTCOMES.indexOf(reply)));
      else answer(Buffer.concat([Buffer.of(0), reply]));
    });
  };
}

/** Serves `QUERY_KIND.onBehalf`: handles a relayed query as if its origin had sent it directly. */
export function serveOnBehalf(queries: Queries): QueryResponder {
  return (_from, body, answer) => {
    const request = readFields(body, ON_BEHALF.read);
    if (request === undefined) answer(Buffer.alloc(0));
    else queries.dispatch(request.origin, request.query, answer);
  };
}
