/** Replies of `CLUSTER SLOTS` and `CLUSTER SHARDS` in the Redis 7.0 format. */
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Reply, writeReply } from '../reply.js';
import { type ClusterMap, portFor, rangesOf, type ShownNode } from './cluster-map.js';

/** Writes `[first, last, master]` per range. `isSecure` means the client uses TLS. */
export function writeSlots(out: ReplyBuffer, map: ClusterMap, isSecure = false): void {
  // `[host, port, id, other endpoints]`. The last is always empty.
  const nodeReply = (node: ShownNode): Reply => [node.host, portFor(node, isSecure), node.member.id, {}];
  const ranges = map.ranges.map(({ first, last, master }) => [first, last, nodeReply(master)]);
  writeReply(out, ranges);
}

/** Writes `{slots: [first, last, …], nodes: [master]}` for each node, even if it has no slots. */
export function writeShards(out: ReplyBuffer, map: ClusterMap): void {
  const shards = map.nodes.map((node) => ({
    slots: rangesOf(map, node).flatMap(({ first, last }) => [first, last]),
    nodes: [shardNode(node)],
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

function shardNode({ member, host, ports, isReachable }: ShownNode): Reply {
  return {
    id: member.id,
    ...(ports.plain !== 0 && { port: ports.plain }),
    ...(ports.tls !== 0 && { 'tls-port': ports.tls }),
    ip: host,
    endpoint: host,
    role: 'master',
    'replication-offset': 0,
    health: isReachable ? 'online' : 'fail',
  };
}
