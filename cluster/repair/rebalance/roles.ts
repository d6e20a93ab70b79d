/**
 * Computes which nodes hold a replication group, which should hold it, and which transfers it to which. Pure.
 *
 * ```
 *   preference list:   A    B    D    C    E  | leaving: L        N = 3
 *   wanted             A    B    D                                the first N of the list
 *   holders            A    B         C                           have announced ownership
 *   primaries          A    B         C                           the first N holders: they serve requests
 *   receivers                    D                                wanted, but not primaries
 *   displaced                         C                           primaries, but not wanted: the k-th sends to the k-th receiver
 * ```
 */

import type { Membership } from '../../membership/membership.js';
import { assignRoles, type NodesByRole } from '../../placement/placement.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';

/** A partition, restricted to keys whose keyspace has this N. */
export interface ReplicationGroup {
  readonly partition: Partition;
  readonly n: number;
}

/** The nodes in each role for a replication group, in preference list order. */
export interface Roles extends NodesByRole {
  readonly displaced: readonly NodeId[];
  /** Whether no node is known to hold the group. */
  readonly isLost: boolean;
}

export function rolesOf(membership: Membership, { partition, n }: ReplicationGroup): Roles {
  const members = membership.members();
  const listed = membership.ring().preferenceList(partition);
  const ids = new Set(listed);
  const leaving = membership.nodes().flatMap(({ id }) => (ids.has(id) ? [] : [id]));
  const holds = (id: NodeId): boolean => membership.holds(id, partition, n);
  const positions = assignRoles([...listed, ...leaving.sort()], members.length, n, holds);
  const wanted = wantedOf(membership, { partition, n });
  return {
    ...positions,
    displaced: positions.primaries.filter((id) => !wanted.includes(id)),
    isLost: !positions.primaries.some(holds),
  };
}

/** The nodes to which the ring assigns the group. */
function wantedOf(membership: Membership, { partition, n }: ReplicationGroup): readonly NodeId[] {
  return membership.ring().firstOf(partition, n);
}

/** Whether the group is assigned to this node, which does not hold it yet. */
export function mustReceive(membership: Membership, group: ReplicationGroup): boolean {
  const { id } = membership.self;
  return wantedOf(membership, group).includes(id) && !membership.holds(id, group.partition, group.n);
}

/** Whether fewer nodes hold the group than the ring assigns it to. */
export function lacksCopy(membership: Membership, group: ReplicationGroup): boolean {
  const holders = membership.nodes().filter(({ id }) => membership.holds(id, group.partition, group.n));
  return holders.length < wantedOf(membership, group).length;
}

/**
 * Returns the nodes that must take over the group before this node may release it. Returns undefined if this node does
 * not hold the group, or must keep it.
 */
export function awaitedFor(membership: Membership, group: ReplicationGroup): readonly NodeId[] | undefined {
  const { partition, n } = group;
  const { id } = membership.self;
  if (!membership.holds(id, partition, n)) return undefined;
  const wanted = wantedOf(membership, group);
  if (wanted.length === 0 || wanted.includes(id)) return undefined;
  return wanted.filter((other) => !membership.holds(other, partition, n));
}

/** The nodes from which receiver `id` may pull the group, starting with the one that it displaces. */
export function sourcesOf({ receivers, displaced, primaries, isLost }: Roles, id: NodeId): NodeId[] {
  if (isLost) return [];
  const own = displaced[receivers.indexOf(id)];
  const first = own === undefined ? primaries : [own, ...primaries];
  return [...new Set(first)].filter((source) => source !== id);
}

/**
 * Whether a receiver has every acknowledged write after syncing with the nodes in `synced`. That is so if it pulled
 * everything from the node that it displaces and synced with it, or synced with enough primaries to overlap every write
 * quorum.
 */
export function isComplete(
  roles: Roles,
  id: NodeId,
  { n, w }: { n: number; w: number },
  source: NodeId | '',
  synced: ReadonlySet<NodeId>,
): boolean {
  const own = roles.displaced[roles.receivers.indexOf(id)];
  if (own !== undefined && own === source && synced.has(own)) return true;
  const others = roles.primaries.filter((primary) => primary !== id);
  return others.filter((primary) => synced.has(primary)).length >= Math.min(others.length, Math.max(1, n - w + 1));
}
