import type { Member } from '../../../cluster/membership/membership.js';
import type { PartitionSync } from '../../../cluster/repair/anti-entropy/anti-entropy.js';
import type { ExchangeReport } from '../../../cluster/repair/anti-entropy/exchange.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Fields, writeReply } from '../reply.js';
import { nodeFields } from './dynamo-replies.js';

type MemberOf = (id: NodeId) => Member | undefined;

/**
 * `{partitions, built, keys, compared, repaired: [{…}, …]}`: the number of partitions, how many have their trees, the
 * keys in them, how many were compared with another node, and those whose last comparison repaired something.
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
 * `{partition, built, keys, root, exchanges: [{…}, …]}`: one partition after a comparison with each other reachable
 * primary. Replicas with the same keys have the same root. `fault` says why an exchange ended early; it is null if it
 * did not.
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

/**
 * Six pairs: the node, its address, the time, and the numbers of keys sent there, fetched from there, and not repaired.
 */
function exchangeFields(exchange: NonNullable<PartitionSync['last']>, memberOf: MemberOf): Fields {
  const { peer, atMs, pushed, pulled, failed } = exchange;
  return { ...nodeFields(peer, memberOf(peer)), at: new Date(atMs).toISOString(), pushed, pulled, failed };
}
