/** CPU cost model for transactions: the cost on each participating node, and the messages it is charged to. */

import { decodeBatch } from '../../cluster/quorum/batches/batch-message.js';
import { decodeLockQuery } from '../../cluster/remote-locks/lock-messages.js';
import { FrameDecoder } from '../../cluster/wire/frames.js';
import { PUT, PUT_TOGETHER, QUERY } from '../../cluster/wire/messages.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import { expectRowKeys } from '../../cluster/wire/row-group.js';

const FRAME_BYTES_MAX = 2 ** 26;

/** CPU times in µs. The cost of handling a response is included in the cost of sending its request. */
export interface ServiceTimes {
  /** Cost on the client's node: per transaction, per key, and per leader contacted. */
  readonly origin: { readonly transaction: number; readonly key: number; readonly leader: number };
  /** Cost on a leader: to lock and commit its part, per key, and to unlock in a multi-leader transaction. */
  readonly leader: { readonly part: number; readonly key: number; readonly unlock: number };
  /** Cost on a non-leader replica: per message from a leader, and per key. */
  readonly replica: { readonly part: number; readonly key: number };
}

export function scaled({ origin, leader, replica }: ServiceTimes, factor: number): ServiceTimes {
  return {
    origin: { transaction: origin.transaction * factor, key: origin.key * factor, leader: origin.leader * factor },
    leader: { part: leader.part * factor, key: leader.key * factor, unlock: leader.unlock * factor },
    replica: { part: replica.part * factor, key: replica.key * factor },
  };
}

/**
 * Returns a function that decodes the incoming chunks of one link and returns each chunk's CPU cost to the receiver, in
 * µs.
 */
export function costOfBytes({ leader, replica }: ServiceTimes, partitions: number): (chunk: Buffer) => number {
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
      const request = decodeLockQuery(bytes.subarray(start + 1, end), partitions);
      if (request.kind === 'take') costUs += leader.part / 2;
      else if (request.kind === 'abandon') costUs += leader.part / 2;
      else if (request.kind === 'release') costUs += request.ids.length * leader.unlock;
    }
  };
  const decoder = new FrameDecoder({ frame }, FRAME_BYTES_MAX);
  return (chunk) => {
    costUs = 0;
    decoder.feed(chunk);
    return costUs;
  };
}
