import type { ElasticMembership, Membership } from '../../membership/membership.js';
import type { QuorumChanges } from '../../placement/keyspaces/quorum-changes.js';
import type { ExchangeNode } from '../anti-entropy/exchange-node.js';
import type { HandoffNode } from '../handoff/handoff-node.js';
import type { ReplicationGroup } from './roles.js';

/** The membership operations that rebalancing depends on. */
export type RebalanceMembership = Membership &
  Pick<ElasticMembership, 'declare' | 'gone' | 'state' | 'unchangedSinceUs'>;

/** The parts of a node that rebalancing depends on. */
export interface RebalanceNode extends HandoffNode, Omit<ExchangeNode, 'peers'> {
  readonly world: ExchangeNode['world'];
  readonly membership: RebalanceMembership;
  readonly quorumChanges: Pick<QuorumChanges, 'keyspacesAt' | 'otherNsAt'>;
  /** Whether this node is still a voter for the group's strict keys. Defaults to false. */
  readonly votesOn?: (group: ReplicationGroup) => boolean;
  /** Whether this node is about to become such a voter. Defaults to false. */
  readonly awaitsVote?: (group: ReplicationGroup) => boolean;
  /** False while this node preloads the large collections of a received partition. Defaults to true. */
  readonly isReadyFor?: (partition: ReplicationGroup['partition']) => boolean;
}

/** Yields every replication group: each partition, once per distinct N. */
export function* everyGroup({ forest }: RebalanceNode): Iterable<ReplicationGroup> {
  for (let partition = 0; partition < forest.partitionCount; partition++) {
    for (const n of forest.ns) yield { partition: partition as ReplicationGroup['partition'], n };
  }
}

/** The lowest W among the keyspaces with this N. */
export function minW({ keyspaces }: RebalanceNode, n: number): number {
  return keyspaces.rows().reduce((min, row) => (row.n === n ? Math.min(min, row.w) : min), n);
}
