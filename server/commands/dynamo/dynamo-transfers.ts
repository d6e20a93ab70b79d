import type { Member } from '../../../cluster/membership/membership.js';
import type { TransferProgress } from '../../../cluster/repair/rebalance/progress.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Reply, writeReply } from '../reply.js';

/** One entry of `DYNAMO TRANSFERS`: partitions that move to or from one other node. */
export interface ShownTransfer extends TransferProgress {
  /** Undefined if it is no longer in the cluster. */
  readonly member: Member | undefined;
}

/**
 * `[{direction, node, address, partitions-done, partitions, keys, bytes, bytes-a-second, eta-seconds, started,
 * waits-since}, …]`. Keys and bytes are those so far. `eta-seconds` is null while it is not known. `waits-since` is
 * null unless this node waits for the other one, which is down and should take over data: it must come back or be
 * forgotten.
 */
export function writeTransfers(out: ReplyBuffer, transfers: readonly ShownTransfer[]): void {
  const shown = (value: string | number | null): Reply =>
    typeof value === 'number' ? Math.round(value) : (value ?? undefined);
  const rows = transfers.map((one) => new Map(transferFields(one).map(([name, value]) => [name, shown(value)])));
  writeReply(out, rows);
}

export function transferFields(transfer: ShownTransfer): [name: string, value: string | number | null][] {
  const { direction, peer, member, etaSeconds, waitsSinceMs } = transfer;
  return [
    ['direction', direction],
    ['node', peer],
    ['address', member === undefined ? '' : `${member.host}:${member.port}`],
    ['partitions-done', transfer.partitionsDone],
    ['partitions', transfer.partitionsTotal],
    ['keys', transfer.keys],
    ['bytes', transfer.bytes],
    ['bytes-a-second', transfer.bytesPerSecond],
    ['eta-seconds', etaSeconds === undefined ? null : Math.ceil(etaSeconds)],
    ['started', new Date(transfer.startedMs).toISOString()],
    ['waits-since', waitsSinceMs === undefined ? null : new Date(waitsSinceMs).toISOString()],
  ];
}
