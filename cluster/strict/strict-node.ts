/** The dependencies shared by the strict-mode components. */

import type { Pause } from '../background/pause.js';
import type { LargeCollections } from '../collections/large-collections.js';
import type { LockTable } from '../executor/lock-table.js';
import type { Failure } from '../failure.js';
import type { Membership } from '../membership/membership.js';
import type { PeerSet } from '../membership/peers.js';
import type { Placement } from '../placement/placement.js';
import { firstReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { ExchangeNode } from '../repair/anti-entropy/exchange-node.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { DeferredReplies } from '../routing/deferred-replies.js';
import type { Session } from '../routing/session.js';
import type { DirectoryIds } from './directory-ids.js';
import type { StrictDisk } from './disk.js';
import { nIn, partitionIn, type StrictGroup, strictGroup } from './epoch-config.js';
import type { Queries } from './queries.js';
import type { StrictRpc } from './rpc.js';

export interface StrictNode extends QuorumDependencies, StrictBase, Pick<ExchangeNode, 'forest' | 'throttle'> {
  readonly self: NodeId;
  readonly membership: Membership;
  readonly peers: PeerSet;
  readonly databases: Databases;
  readonly disk: StrictDisk;
  readonly dirIds: DirectoryIds;
  readonly queries: Queries;
  readonly rpc: StrictRpc;
  /** Its sleeps are cancelled when the node stops. */
  readonly pause: Pause;
}

export function groupOf({ keyspaces }: QuorumDependencies, address: Address): StrictGroup {
  return strictGroup(address.partition, keyspaces.ofRow(address).n);
}

/** Returns the group's placement on the ring. */
export function placementOf({ routes }: QuorumDependencies, group: StrictGroup): Placement {
  return routes.placement(partitionIn(group), nIn(group));
}

/** Returns the nodes that receive a group's writes: its primaries, and any nodes it is moving between. */
export function writeTargetsOf(node: QuorumDependencies, group: StrictGroup): NodeId[] {
  const { targets, written } = placementOf(node, group);
  return targets.slice(0, written).map(({ id }) => id);
}

/**
 * Returns the group's leader in this node's view. A wrong result causes delay but does not affect safety. A group whose
 * N is no longer configured has one too, which resolves its prepared writes.
 */
export function leaderOfGroup(node: QuorumDependencies, group: StrictGroup): NodeId | undefined {
  const placement = placementOf(node, group);
  return (node.leaders.leaderOf(placement) ?? firstReachable(placement.targets, placement.n))?.id;
}

/** Whether a majority of the group's primaries is available. The primaries are nearly always its voters. */
export function hasPrimaryMajority(
  node: QuorumDependencies,
  group: StrictGroup,
  isAvailable: (id: NodeId) => boolean,
): boolean {
  const { targets, n } = placementOf(node, group);
  let count = 0;
  for (let at = 0; at < n; at++) if (isAvailable(targets[at].id)) count++;
  return 2 * count > n;
}

export function noMajority(group: StrictGroup): Failure {
  return { code: 'Unavailable', reason: `no majority of the voters of partition ${partitionIn(group)} answers` };
}

/** The command execution services that strict mode builds on. */
export interface StrictBase {
  readonly table: LockTable;
  readonly large: LargeCollections;
  readonly longAnswers: DeferredReplies;
  /** The locks of strict batches. */
  grants(): { readonly hasGrants: boolean; unlock(owner: NodeId, id: number): void };
  openSession(): Session;
}
