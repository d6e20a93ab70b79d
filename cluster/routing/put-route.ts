/** HOT PATH. Chooses how a plain write reaches its replicas. */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { isReachable } from '../placement/target.js';
import { missingWriters } from '../quorum/key-placement.js';
import { isLinearizable } from '../quorum/linearizable.js';
import type { Address } from '../ring/address.js';
import type { RoutingDependencies } from './dependencies.js';

/**
 * - `unordered`: any primary coordinates it (Dynamo §4.5). The key need not be linearizable, or has no reachable
 *   leader.
 * - `here`: this node leads the key, and no job uses it, so a quorum write that starts now is in order.
 * - `leader`: it is sent to the leader (`leader-put.ts`), which may be this node. If a job uses the key, it waits as a
 *   job.
 */
export type PutRoute = 'unordered' | 'here' | 'leader';

export function putRouteOf(
  { features, quorum, table }: RoutingDependencies,
  address: Address,
  keyspace: KeyspaceRow = quorum.keyspaces.ofRow(address),
  placement: Placement = quorum.routes.placement(address.partition, keyspace.n),
): PutRoute {
  if (!features.has('ordering') || !isLinearizable(keyspace, placement)) return 'unordered';
  const leader = quorum.leaders.leaderOf(placement, address);
  if (leader === undefined || !isReachable(leader)) return 'unordered';
  const isLedHere = leader.peer === undefined && quorum.leaders.canLead(placement, address);
  if (isLedHere && (table.isEmpty || table.isFree(address.name))) return 'here';
  return missingWriters(placement, keyspace) === undefined ? 'leader' : 'unordered';
}
