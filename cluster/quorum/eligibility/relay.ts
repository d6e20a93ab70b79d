/**
 * Where a node can't reach the lead of a key, but others can, one of these passes on what it asks (`QUERY_KIND.relay`). Little-endian; append-only.
 *
 * ```
 *   question  node 20 | what u8 | body          what 0: a question; 1: an operation, as it is forwarded
 *   answer    outcome u8 | reply                outcome 0: that node has answered this; 1: it can't be reached; 2: it is silent; 3: it declined
 *             nothing: this node can't pass it on
 *   passed on, a question is one of `QUERY_KIND.onBehalf`: node 20, which asks | question
 * ```
 */

import { FieldWriter } from '../../bytes/byte-fields.js';
import type { NodeId } from '../../ring/ring.js';
import { decodeStamp, encodeStamp, STAMP_BYTES, type Stamp } from '../../wire/forward-stamp.js';
import type { Peer } from '../../wire/peer.js';
import { ask, askWith, type CallFault } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND, type Queries } from '../../wire/queries.js';

const NODE_ID_BYTES = 20;
const QUESTION = 0;
const OPERATION = 1;
const HEADER_BYTES = NODE_ID_BYTES + 1;
const OUTCOMES = ['answered', 'unreachable', 'timeout', 'refused'] as const;

/** Who passes something on. Undefined: the node can be reached itself, or nobody reaches it. */
interface KnowsWays {
  via(id: NodeId): Peer | undefined;
}

/** Asks a node a question, through another one if need be. */
export function askAnyway(ways: KnowsWays, peer: Peer, kind: number, body: Buffer): Promise<Buffer | CallFault> {
  const via = ways.via(peer.id);
  return via === undefined
    ? ask(peer, kind, body)
    : askThrough(via, peer.id, QUESTION, Buffer.concat([Buffer.of(kind), body]));
}

/** Forwards an operation to a node that only `via` can reach. */
export function forwardThrough(via: Peer, to: NodeId, body: Buffer): Promise<Buffer | CallFault> {
  return askThrough(via, to, OPERATION, body);
}

async function askThrough(via: Peer, to: NodeId, what: number, body: Buffer): Promise<Buffer | CallFault> {
  const question = new FieldWriter(HEADER_BYTES + body.length).hex(to, NODE_ID_BYTES).u8(what).raw(body).finish();
  const answer = await ask(via, QUERY_KIND.relay, question);
  if (typeof answer === 'string') return answer;
  const outcome = answer.length === 0 ? 'refused' : (OUTCOMES[answer[0] ?? 0] ?? 'refused');
  return outcome === 'answered' ? answer.subarray(1) : outcome;
}

/** Answers `QUERY_KIND.relay`. `stampNow`: an operation gets the time of this node, by which the other one knows it. */
export function answerRelay(
  others: { get(id: NodeId): Peer | undefined },
  stampNow: (withinMs: number) => Stamp,
): AnswerQuery {
  return (from, body, answer) => {
    const to = others.get(body.toString('hex', 0, NODE_ID_BYTES) as NodeId);
    if (body.length < HEADER_BYTES || to === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    const sent = Buffer.from(body.subarray(HEADER_BYTES));
    const isOperation = body[NODE_ID_BYTES] === OPERATION;
    const stamp = isOperation ? decodeStamp(sent) : undefined;
    const passed =
      stamp === undefined
        ? Buffer.concat([Buffer.of(QUERY_KIND.onBehalf), Buffer.from(from, 'hex'), sent])
        : Buffer.concat([encodeStamp(stampNow(stamp.withinMs)), sent.subarray(STAMP_BYTES)]);
    void askWith(to, isOperation ? 'forward' : 'query', passed).then((reply) => {
      if (typeof reply === 'string') answer(Buffer.of(OUTCOMES.indexOf(reply)));
      else answer(Buffer.concat([Buffer.of(0), reply]));
    });
  };
}

/** Answers `QUERY_KIND.onBehalf`: what another node asks that can't reach this one. */
export function answerOnBehalf(queries: Queries): AnswerQuery {
  return (_from, body, answer) => {
    queries.answer(body.toString('hex', 0, NODE_ID_BYTES) as NodeId, body.subarray(NODE_ID_BYTES), answer);
  };
}
