/**
 * Describes the cluster in Redis Cluster terms, so that cluster clients route requests straight to leaders. A
 * slot's current leader is shown as its master. No replicas are shown: a Redis node has one role, and clients that
 * see a node as a replica leave it out of scans.
 */

import type { ClientPorts } from '../../../cluster/membership/client-ports.js';
import type { Member } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Placement } from '../../../cluster/placement/placement.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { type HashSlot, type Partition, SLOT_COUNT, slotsOf } from '../../../cluster/ring/slots.js';

/** This node's view of the cluster. */
interface ClusterView {
  readonly self: Member;
  /** All nodes, including those that are leaving. */
  readonly members: readonly Member[];
  readonly partitionCount: number;
  /** The default keyspace. Its W says how many nodes a write needs. */
  readonly keyspace: Pick<KeyspaceRow, 'w' | 'sloppy'>;
  /** Returns the nodes that serve this partition in the default keyspace. */
  placement(partition: Partition): ShownPlacement;
  /** The partition's leader in the default keyspace. Defaults to the first reachable node that serves it. */
  leaderOf?(partition: Partition): NodeId | undefined;
  /** Whether too few zones or machines are reachable for writes to the default keyspace. */
  lacksDomains?(partition: Partition): boolean;
  /** Whether node `id` is reachable. True for the local node. */
  isReachable(id: NodeId): boolean;
  /** Unix time in ms of the last message from node `id`. 0 if there was none, and for the local node. */
  lastSeenMs(id: NodeId): number;
  /** Overrides the host advertised for this node. An empty string makes clients keep their current host. */
  readonly ownHost?: string | undefined;
  /** Returns a node's client ports. Defaults to the port in the membership. */
  portsOf?(member: Member): ClientPorts;
}

/** The fields of `Placement` that are exposed to clients. */
export interface ShownPlacement extends Pick<Placement, 'n'> {
  readonly targets: readonly { readonly id: NodeId }[];
}

export interface ShownNode {
  readonly member: Member;
  readonly host: string;
  readonly isReachable: boolean;
  readonly lastSeenMs: number;
  readonly ports: ClientPorts;
}

/** A contiguous range of slots with the same master. */
interface SlotRange {
  readonly first: HashSlot;
  readonly last: HashSlot;
  readonly master: ShownNode;
}

export interface ClusterMap {
  readonly self: Member;
  /** In the same order as the member list. */
  readonly nodes: readonly ShownNode[];
  /** In order and without gaps. Each slot has a master, even if its nodes are lost. */
  readonly ranges: readonly SlotRange[];
  /** Number of slots for which this node cannot reach a write quorum in the default keyspace. */
  readonly slotsWithoutQuorum: number;
}

/** Takes a snapshot of the topology. Each `CLUSTER` reply is built from a single snapshot. */
export function clusterMap(view: ClusterView): ClusterMap {
  const shown = new Map<NodeId, ShownNode>();
  for (const member of view.members) {
    const { id } = member;
    const ports = view.portsOf?.(member) ?? { plain: member.port, tls: 0 };
    const host = (id === view.self.id ? view.ownHost : undefined) ?? member.host;
    shown.set(id, { member, host, isReachable: view.isReachable(id), lastSeenMs: view.lastSeenMs(id), ports });
  }
  const { w, sloppy } = view.keyspace;
  const ranges: SlotRange[] = [];
  let slotsWithoutQuorum = 0;
  for (let partition = 0; partition < view.partitionCount; partition++) {
    const { targets, n } = view.placement(partition as Partition);
    const list = targets.flatMap(({ id }) => shown.get(id) ?? []);
    const leader = view.leaderOf?.(partition as Partition);
    const master = (leader && shown.get(leader)) ?? list.find((node) => node.isReachable) ?? list[0];
    if (master === undefined) continue;
    const { first, last } = slotsOf(partition as Partition, view.partitionCount);
    const writers = (sloppy ? list : list.slice(0, n)).filter((node) => node.isReachable);
    if (writers.length < Math.min(w, n) || view.lacksDomains?.(partition as Partition))
      slotsWithoutQuorum += last - first + 1;
    const before = ranges.at(-1);
    if (before?.master === master) ranges[ranges.length - 1] = { ...before, last };
    else ranges.push({ first, last, master });
  }
  return { self: view.self, nodes: [...shown.values()], ranges, slotsWithoutQuorum };
}

export function rangesOf(map: ClusterMap, node: ShownNode): SlotRange[] {
  return map.ranges.filter(({ master }) => master === node);
}

/**
 * Formats `CLUSTER NODES`, one line per node: `id host:port@peerport flags master ping-sent pong-received epoch
 * link-state slots…`
 *
 * Any message counts as a pong. Ping times and epochs are always 0.
 */
export function nodesText(map: ClusterMap, isSecure = false): string {
  return map.nodes.map((node) => `${nodeLine(map, node, isSecure)}\n`).join('');
}

/**
 * Returns the TLS or plain port to match the client. As in Redis, falls back to the other port if that one is disabled.
 */
export function portFor({ ports }: Pick<ShownNode, 'ports'>, isSecure: boolean): number {
  const [wanted, other] = isSecure ? [ports.tls, ports.plain] : [ports.plain, ports.tls];
  return wanted === 0 ? other : wanted;
}

function nodeLine(map: ClusterMap, node: ShownNode, isSecure: boolean): string {
  const ranges = rangesOf(map, node).map(({ first, last }) => (first === last ? first : `${first}-${last}`));
  const { member, host, isReachable, lastSeenMs } = node;
  const flags = [member.id === map.self.id ? ['myself'] : [], 'master', isReachable ? [] : ['fail?']].flat();
  const address = `${host}:${portFor(node, isSecure)}@${member.peerPort}`;
  const link = isReachable ? 'connected' : 'disconnected';
  return [member.id, address, flags.join(','), '-', 0, lastSeenMs, 0, link, ...ranges].join(' ');
}

/**
 * `CLUSTER INFO`. The state is `fail` while this node can't write to some slot with the default keyspace; clients
 * should then ask another node. This is only the view of this node, so failures count as possible ones (`pfail`).
 */
export function infoText(map: ClusterMap): string {
  const { slotsWithoutQuorum } = map;
  const masters = new Set(map.ranges.map((range) => range.master));
  const fields: readonly (readonly [string, string | number])[] = [
    ['cluster_state', slotsWithoutQuorum === 0 ? 'ok' : 'fail'],
    ['cluster_slots_assigned', SLOT_COUNT],
    ['cluster_slots_ok', SLOT_COUNT - slotsWithoutQuorum],
    ['cluster_slots_pfail', slotsWithoutQuorum],
    ['cluster_slots_fail', 0],
    ['cluster_known_nodes', map.nodes.length],
    ['cluster_size', masters.size],
    ['cluster_current_epoch', 0],
    ['cluster_my_epoch', 0],
    ['cluster_stats_messages_sent', 0],
    ['cluster_stats_messages_received', 0],
    ['total_cluster_links_buffer_limit_exceeded', 0],
  ];
  return fields.map(([name, value]) => `${name}:${value}\r\n`).join('');
}
