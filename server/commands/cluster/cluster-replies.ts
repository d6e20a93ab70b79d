/** `CLUSTER SLOTS` and `CLUSTER SHARDS` as Redis 7.0 shapes them. */
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Reply, writeReply } from '../reply.js';
import { type ClusterMap, portFor, type ShownNode, servedRanges, shardsOf } from './cluster-map.js';

/**
 * `[first, last, master, replica…]` for each range. As in Redis, it has no replicas that are unreachable or still
 * receive data. `isSecure`: the client uses TLS.
 */
export function writeSlots(out: ReplyBuffer, map: ClusterMap, isSecure = false): void {
  // `[host, port, id, further names]`. A node has only one name here.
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

/** A link in each direction for each other node, as there are in Redis. */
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
