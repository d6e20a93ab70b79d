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

import { FieldWriter } from '../../bytes/byte-fields.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { type CallError, queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type Queries, type QueryResponder } from '../../wire/queries.js';

const NODE_ID_BYTES = 20;
const QUERY = 0;
const HEADER_BYTES = NODE_ID_BYTES + 1;
const OUTCOMES = ['answered', 'unreachable', 'timeout', 'refused'] as const;

/** Finds the relay for a node. Returns undefined if the node is directly reachable, or no peer reaches it. */
interface Relays {
  via(id: NodeId): Peer | undefined;
}

/** Sends a query to a peer, through a relay if necessary. */
export function queryOrRelay(relays: Relays, peer: Peer, kind: number, body: Buffer): Promise<Buffer | CallError> {
  const via = relays.via(peer.id);
  return via === undefined
    ? queryPeer(peer, kind, body)
    : sendThrough(via, peer.id, Buffer.concat([Buffer.of(kind), body]));
}

async function sendThrough(via: Peer, to: NodeId, body: Buffer): Promise<Buffer | CallError> {
  const request = new FieldWriter(HEADER_BYTES + body.length).hex(to, NODE_ID_BYTES).u8(QUERY).raw(body).finish();
  const answer = await queryPeer(via, QUERY_KIND.relay, request);
  if (typeof answer === 'string') return answer;
  const outcome = answer.length === 0 ? 'refused' : (OUTCOMES[answer[0] ?? 0] ?? 'refused');
  return outcome === 'answered' ? answer.subarray(1) : outcome;
}

/** Serves `QUERY_KIND.relay`. */
export function serveRelay(others: { get(id: NodeId): Peer | undefined }): QueryResponder {
  return (from, body, answer) => {
    const to = others.get(body.toString('hex', 0, NODE_ID_BYTES) as NodeId);
    if (body[NODE_ID_BYTES] !== QUERY || to === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    const query = Buffer.concat([Buffer.from(from, 'hex'), body.subarray(HEADER_BYTES)]);
    void queryPeer(to, QUERY_KIND.onBehalf, query).then((reply) => {
      if (typeof reply === 'string') answer(Buffer.of(OUTCOMES.indexOf(reply)));
      else answer(Buffer.concat([Buffer.of(0), reply]));
    });
  };
}

/** Serves `QUERY_KIND.onBehalf`: handles a relayed query as if its origin had sent it directly. */
export function serveOnBehalf(queries: Queries): QueryResponder {
  return (_from, body, answer) => {
    queries.dispatch(body.toString('hex', 0, NODE_ID_BYTES) as NodeId, body.subarray(NODE_ID_BYTES), answer);
  };
}
