/** HOT PATH. Chooses how a plain write reaches its replicas. */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { isReachable } from '../placement/target.js';
import { coordinatorOf, isPrimary, leaderOf, missingWriters, unreachableQuorum } from '../quorum/key-placement.js';
import { isLinearizable } from '../quorum/linearizable.js';
import type { Address } from '../ring/address.js';
import type { RoutingDependencies } from './dependencies.js';

/**
 * - `unordered`: any primary coordinates it (Dynamo §4.5). The key need not be linearizable, or no leader can be
 *   reached, even through a relay.
 * - `here`: this node leads the key, and no job uses it, so a quorum write that starts now is in order.
 * - `leader`: it is sent to the leader (`leader-put.ts`), which may be this node. If a job uses the key, it waits as a
 *   job.
 */
export type PutRoute = 'unordered' | 'here' | 'leader';

export function putRouteOf(
  node: RoutingDependencies,
  address: Address,
  keyspace: KeyspaceRow = node.quorum.keyspaces.ofRow(address),
  placement: Placement = node.quorum.routes.placement(address.partition, keyspace.n),
): PutRoute {
  const { features, quorum } = node;
  if (!features.has('ordering') || !isLinearizable(keyspace, placement)) return 'unordered';
  const leader = quorum.leaders.leaderOf(placement, address);
  if (leader === undefined || !(isReachable(leader) || quorum.leaders.mayReach(leader.id))) return 'unordered';
  if (leader.peer === undefined && isFreeAtLeader(node, address, placement)) return 'here';
  return missingWriters(placement, keyspace) === undefined ? 'leader' : 'unordered';
}

/**
 * Whether an unordered write must be forwarded, and the key's leader may coordinate it. It then travels like an ordered
 * one, whose outcome can be recovered, and which can wait for a lock without timing out.
 */
export function isCoordinatedByLeader({ features, quorum }: RoutingDependencies, address: Address): boolean {
  if (!features.has('putReceipts') || isPrimary(quorum, address)) return false;
  const leader = leaderOf(quorum, address);
  if (leader?.peer === undefined || unreachableQuorum(quorum, address)) return false;
  const { r, w, n } = quorum.keyspaces.ofRow(address);
  return r + w > n ? isReachable(leader) : leader === coordinatorOf(quorum, address, []);
}

/** Whether this node leads the key and no job uses it, so that a quorum write that starts now is in order. */
export function isFreeAtLeader(
  { quorum, table }: RoutingDependencies,
  address: Address,
  placement: Placement,
): boolean {
  return quorum.leaders.canLead(placement, address) && (table.isEmpty || table.isFree(address.name));
}
