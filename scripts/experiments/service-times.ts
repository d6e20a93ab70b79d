/** What a transaction costs the processors of the nodes that take part, and which messages it is charged for. */

import { decodeQuestion } from '../../cluster/compat/lock-messages.js';
import { decodeBatch } from '../../cluster/quorum/batches/batch-message.js';
import { FrameDecoder } from '../../cluster/wire/frames.js';
import { PUT, PUT_TOGETHER, QUERY } from '../../cluster/wire/messages.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import { expectRowKeys } from '../../cluster/wire/row-group.js';

const FRAME_BYTES_MAX = 2 ** 26;

/** In µs. What a node spends on the answers that it gets is part of what it has asked for. */
export interface ServiceTimes {
  /** The node of the client, for a transaction, for each of its keys, and for each lead that it asks. */
  readonly asked: { readonly transaction: number; readonly key: number; readonly lead: number };
  /** A lead, for taking and committing its part, for each key of it, and for letting go where there are several leads. */
  readonly lead: { readonly part: number; readonly key: number; readonly letGo: number };
  /** Another replica, for what a lead sends it, and for each key. */
  readonly replica: { readonly part: number; readonly key: number };
}

export function scaled({ asked, lead, replica }: ServiceTimes, by: number): ServiceTimes {
  return {
    asked: { transaction: asked.transaction * by, key: asked.key * by, lead: asked.lead * by },
    lead: { part: lead.part * by, key: lead.key * by, letGo: lead.letGo * by },
    replica: { part: replica.part * by, key: replica.key * by },
  };
}

/** Tells what the bytes of one link cost the node that receives them. */
export function costOfBytes({ lead, replica }: ServiceTimes, partitions: number): (chunk: Buffer) => number {
  let costUs = 0;
  const frame = (kind: number, _id: number, bytes: Buffer, start: number, end: number): undefined => {
    if (kind === PUT) costUs += replica.part + replica.key;
    else if (kind === PUT_TOGETHER) {
      costUs += replica.part;
      const expect = (): void => {
        costUs += replica.key;
      };
      expectRowKeys({ expect, fetch: () => undefined }, bytes, start, end);
    } else if (kind === QUERY && bytes[start] === QUERY_KIND.batch) {
      const { rows } = decodeBatch(bytes.subarray(start + 1, end), partitions);
      if (rows.length > 0) costUs += replica.part + rows.length * replica.key;
    } else if (kind === QUERY && bytes[start] === QUERY_KIND.transaction) {
      const question = decodeQuestion(bytes.subarray(start + 1, end), partitions);
      if (question.kind === 'take') costUs += lead.part / 2;
      else if (question.kind === 'commit') costUs += lead.part / 2 + question.own * lead.key;
      else if (question.kind === 'let go') costUs += question.ids.length * lead.letGo;
    }
  };
  const decoder = new FrameDecoder({ frame }, FRAME_BYTES_MAX);
  return (chunk) => {
    costUs = 0;
    decoder.feed(chunk);
    return costUs;
  };
}
