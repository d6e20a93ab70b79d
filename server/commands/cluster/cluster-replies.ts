/** Replies of `CLUSTER SLOTS` and `CLUSTER SHARDS` in the Redis 7.0 format. */
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Reply, writeReply } from '../reply.js';
import { type ClusterMap, portFor, type ShownNode, servedRanges, shardsOf } from './cluster-map.js';

/**
 * Writes `[first, last, master, replica…]` per range. Like Redis, omits unreachable and loading replicas. `isSecure`
 * means the client uses TLS.
 */
export function writeSlots(out: ReplyBuffer, map: ClusterMap, isSecure = false): void {
  // `[host, port, id, other endpoints]`. The last is always empty.
  const nodeReply = (node: ShownNode): Reply => [node.host, portFor(node, isSecure), node.member.id, {}];
  const ranges = servedRanges(map).map(({ first, last, master, replicas }) => {
    const shown = [master, ...replicas.filter((replica) => replica.isReachable)];
    return [first, last, ...shown.map(nodeReply)];
  });
  writeReply(out, ranges);
}

/**
 * `{slots: [first, last, …], nodes: [{…}, …]}` for each shard. The master comes first, nodes that still receive data
 * last.
 */
export function writeShards(out: ReplyBuffer, map: ClusterMap): void {
  const shards = shardsOf(map).map(({ ranges, master, replicas, receivers }) => ({
    slots: ranges.flatMap(({ first, last }) => [first, last]),
    nodes: [
      shardNode(master, 'master', 'online'),
      ...replicas.map((node) => shardNode(node, 'replica', 'online')),
      ...receivers.map((node) => shardNode(node, 'replica', 'loading')),
    ],
  }));
  writeReply(out, shards);
}

/** The `CLUSTER LINKS` entries for a peer: one per direction, as in Redis. */
export function linksTo({ id, sinceMs }: { readonly id: string; readonly sinceMs: number }): Reply[] {
  return ['to', 'from'].map((direction) => ({
    direction,
    node: id,
    'create-time': Math.trunc(sinceMs),
    events: 'r',
    'send-buffer-allocated': 0,
    'send-buffer-used': 0,
  }));
}

function shardNode({ member, host, ports, isReachable }: ShownNode, role: 'master' | 'replica', health: string): Reply {
  return {
    id: member.id,
    ...(ports.plain !== 0 && { port: ports.plain }),
    ...(ports.tls !== 0 && { 'tls-port': ports.tls }),
    ip: host,
    endpoint: host,
    role,
    'replication-offset': 0,
    health: isReachable ? health : 'fail',
  };
}
