/** Serves `QUERY_KIND.leaders`, whose messages are in `eligibility-message.ts`. */
import { tryDecode } from '../../bytes/byte-fields.js';
import type { NodeId } from '../../ring/ring.js';
import type { QueryResponder } from '../../wire/queries.js';
import { type EligibilityMessage, encodeHintCount, readEligibilityMessage } from './eligibility-message.js';

export type Note = Extract<EligibilityMessage, { readonly members: Buffer }>;

interface Responder {
  reaches(id: NodeId): Promise<boolean>;
  /** Whether a node that is starting should take over its keys step by step. */
  isBusyFor(id: NodeId): Promise<boolean>;
  /** Undefined until hints are loaded. */
  hintCountFor(id: NodeId): number | undefined;
  mayHoldOrphansFor(id: NodeId): boolean;
  confirm(from: NodeId, note: Note, respond: (note: Buffer) => void): void;
}

export function serveEligibility(node: Responder): QueryResponder {
  return (from, body, respond) => {
    const message = tryDecode(() => readEligibilityMessage(body));
    const respondWithFlag = (flag: boolean): void => respond(Buffer.of(Number(flag)));
    if (message === undefined) respond(Buffer.alloc(0));
    else if (message.kind === 'reach') void node.reaches(message.node).then(respondWithFlag);
    else if (message.kind === 'busy') void node.isBusyFor(from).then(respondWithFlag);
    else if (message.kind === 'owed') respond(encodeHintCount(node.hintCountFor(from)));
    else if (message.kind === 'owedTo') {
      const count = node.hintCountFor(message.node);
      respond(encodeHintCount(count === 0 ? Number(node.mayHoldOrphansFor(message.node)) : count));
    } else node.confirm(from, message, respond);
  };
}
