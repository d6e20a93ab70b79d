import type { Member } from '../../../cluster/membership/membership.js';
import type { PartitionSync } from '../../../cluster/repair/anti-entropy/anti-entropy.js';
import type { ExchangeReport } from '../../../cluster/repair/anti-entropy/exchange.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Fields, writeReply } from '../reply.js';
import { nodeFields } from './dynamo-replies.js';

type MemberOf = (id: NodeId) => Member | undefined;

/**
 * Writes the anti-entropy summary: the numbers of `partitions`, Merkle trees `built`, `keys` and partitions `compared`
 * with a peer. `repaired` lists the partitions whose last exchange found differences.
 */
export function writeSync(out: ReplyBuffer, partitions: readonly PartitionSync[], memberOf: MemberOf): void {
  const repaired = partitions.flatMap(({ partition, last }) =>
    last !== undefined && last.pushed + last.pulled + last.failed > 0 ? { partition, last } : [],
  );
  writeReply(out, {
    partitions: partitions.length,
    built: partitions.filter(({ built }) => built).length,
    keys: partitions.reduce((sum, { keys }) => sum + keys, 0),
    compared: partitions.filter(({ last }) => last !== undefined).length,
    repaired: repaired.map(({ partition, last }) => ({ partition, ...exchangeFields(last, memberOf) })),
  });
}

/**
 * Writes a partition's state after an anti-entropy exchange with every other reachable primary. Replicas in sync have
 * the same Merkle `root`. `fault` is the reason an exchange was aborted, or null.
 */
export function writePartitionSync(
  out: ReplyBuffer,
  { partition, built, keys, root }: PartitionSync,
  reports: readonly ExchangeReport[],
  memberOf: MemberOf,
): void {
  const exchanges = reports.map(({ peer, atMs, partitions, fault }) => {
    const totals = partitions.get(partition) ?? { pushed: 0, pulled: 0, failed: 0 };
    return { ...exchangeFields({ peer, atMs, ...totals }, memberOf), fault };
  });
  writeReply(out, { partition, built, keys, root, exchanges });
}

/** Describes one exchange: the peer, the time, and the numbers of keys pushed, pulled and failed. */
function exchangeFields(exchange: NonNullable<PartitionSync['last']>, memberOf: MemberOf): Fields {
  const { peer, atMs, pushed, pulled, failed } = exchange;
  return { ...nodeFields(peer, memberOf(peer)), at: new Date(atMs).toISOString(), pushed, pulled, failed };
}
