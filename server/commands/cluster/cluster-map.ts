/**
 * Describes the cluster in Redis Cluster terms, so that cluster clients route requests straight to coordinators. A
 * slot's current coordinator is shown as its master, the other nodes that hold it as replicas, and nodes still
 * receiving it as loading replicas.
 */

import type { ClientPorts } from '../../../cluster/membership/client-ports.js';
import type { Member } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Placement } from '../../../cluster/placement/placement.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { type Partition, SLOT_COUNT, type Slot, slotsOf } from '../../../cluster/ring/slots.js';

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
  /** Whether too few zones are reachable for the default keyspace's `write-zones`. */
  lacksZones?(partition: Partition): boolean;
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
export interface ShownPlacement extends Pick<Placement, 'n' | 'receivers'> {
  readonly targets: readonly { readonly id: NodeId }[];
}

export interface ShownNode {
  readonly member: Member;
  readonly host: string;
  readonly isReachable: boolean;
  readonly lastSeenMs: number;
  readonly ports: ClientPorts;
}

/** A contiguous range of slots served by the same nodes. */
interface SlotRange {
  readonly first: Slot;
  readonly last: Slot;
  /** The first reachable node that serves these slots. */
  readonly master: ShownNode;
  /** The other primaries, reachable or not, in preference-list order. */
  readonly replicas: readonly ShownNode[];
  /** Nodes that will be primaries, but do not hold the keys yet. */
  readonly receivers: readonly ShownNode[];
}

/** All slot ranges served by the same nodes. */
interface Shard extends Pick<SlotRange, 'master' | 'replicas' | 'receivers'> {
  readonly ranges: readonly SlotRange[];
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
    const { targets, n, receivers: receiverCount } = view.placement(partition as Partition);
    const list = targets.flatMap(({ id }) => shown.get(id) ?? []);
    const master = list.find((node) => node.isReachable) ?? list[0];
    if (master === undefined) continue;
    const replicas = list.slice(0, n).filter((node) => node !== master);
    const receivers = list.slice(n, n + receiverCount).filter((node) => node !== master);
    const { first, last } = slotsOf(partition as Partition, view.partitionCount);
    const writers = (sloppy ? list : list.slice(0, n)).filter((node) => node.isReachable);
    if (writers.length < Math.min(w, n) || view.lacksZones?.(partition as Partition))
      slotsWithoutQuorum += last - first + 1;
    ranges.push({ first, last, master, replicas, receivers });
  }
  const joined = joinRanges(ranges, (a, b) => haveSameServers(a, b) && haveSameOrder(a.receivers, b.receivers));
  return { self: view.self, nodes: [...shown.values()], ranges: joined, slotsWithoutQuorum };
}

function haveSameOrder(a: readonly ShownNode[], b: readonly ShownNode[]): boolean {
  return a.length === b.length && a.every((node, at) => node === b[at]);
}

function haveSameServers(a: SlotRange, b: SlotRange): boolean {
  return a.master === b.master && haveSameOrder(a.replicas, b.replicas);
}

/** Merges adjacent ranges for which `canJoin` is true. */
function joinRanges(ranges: readonly SlotRange[], canJoin: (a: SlotRange, b: SlotRange) => boolean): SlotRange[] {
  const joined: SlotRange[] = [];
  for (const range of ranges) {
    const before = joined.at(-1);
    if (before !== undefined && canJoin(before, range)) joined[joined.length - 1] = { ...before, last: range.last };
    else joined.push(range);
  }
  return joined;
}

/** Returns slot ranges merged by master and replicas, ignoring nodes still receiving data. */
export function servedRanges(map: ClusterMap): SlotRange[] {
  return joinRanges(map.ranges, haveSameServers);
}

/** Groups the ranges by the nodes that serve them. The order of the replicas makes no difference. */
export function shardsOf(map: ClusterMap): Shard[] {
  const shards = new Map<string, Shard & { ranges: SlotRange[] }>();
  for (const range of map.ranges) {
    const { master, replicas, receivers } = range;
    const name = [[master], replicas.toSorted(byId), receivers.toSorted(byId)].map(idsOf).join(' loading ');
    const shard = shards.get(name);
    if (shard === undefined) shards.set(name, { ranges: [range], master, replicas, receivers });
    else shard.ranges.push(range);
  }
  return [...shards.values()];
}

function idsOf(nodes: readonly ShownNode[]): string {
  return nodes.map((node) => node.member.id).join(' ');
}

function byId(a: ShownNode, b: ShownNode): number {
  return a.member.id < b.member.id ? -1 : 1;
}

/**
 * Formats `CLUSTER NODES`, one line per node: `id host:port@peerport flags master ping-sent pong-received epoch
 * link-state slots…`
 *
 * The format has one role per node, so every node is a master, without slots if it serves none. Any message counts as a
 * pong. Ping times and epochs are always 0.
 */
export function nodesText(map: ClusterMap, isSecure = false): string {
  const rangesOf = new Map<ShownNode, string[]>(map.nodes.map((node) => [node, []]));
  for (const { first, last, master } of joinRanges(map.ranges, haveSameMaster)) {
    rangesOf.get(master)?.push(first === last ? `${first}` : `${first}-${last}`);
  }
  return map.nodes.map((node) => `${nodeLine(node, map.self, isSecure, rangesOf.get(node) ?? [])}\n`).join('');
}

/**
 * Returns the TLS or plain port to match the client. As in Redis, falls back to the other port if that one is disabled.
 */
export function portFor({ ports }: Pick<ShownNode, 'ports'>, isSecure: boolean): number {
  const [wanted, other] = isSecure ? [ports.tls, ports.plain] : [ports.plain, ports.tls];
  return wanted === 0 ? other : wanted;
}

/** Whether both have the same master. Replicas are not compared, because they are not shown. */
function haveSameMaster(a: SlotRange, b: SlotRange): boolean {
  return a.master === b.master;
}

function nodeLine(node: ShownNode, self: Member, isSecure: boolean, ranges: readonly string[]): string {
  const { member, host, isReachable, lastSeenMs } = node;
  const flags = [member.id === self.id ? ['myself'] : [], 'master', isReachable ? [] : ['fail?']].flat();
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
