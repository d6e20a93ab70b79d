import type { Member } from '../../../cluster/membership/membership.js';
import type { TransferProgress } from '../../../cluster/repair/rebalance/progress.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Reply, writeReply } from '../reply.js';

/** One entry of `DYNAMO TRANSFERS`: partitions that move to or from one other node. */
export interface ShownTransfer extends TransferProgress {
  /** Undefined if the peer has left the cluster. */
  readonly member: Member | undefined;
}

/**
 * Writes one map per transfer. `keys` and `bytes` are the progress so far. `eta-seconds` is null if unknown.
 * `waits-since` is set only while the receiving peer is down: it must recover or be removed with `CLUSTER FORGET`.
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
