import type { PeerAddress } from '../ports/transport.js';
import type { NodeId, PlacementScheme } from '../ring/ring.js';
import type { Member } from './membership.js';
import { type ListedNode, StaticMembership } from './static-membership.js';

/** The cluster as described by a node's configuration. Membership stored on disk takes precedence. */
export interface MembershipPlan {
  /** This node, with the id that a new node at its address would get. */
  readonly self: Member;
  /**
   * The founding members, including `self`. Must be the same on every founder. For a node that has seeds or is already
   * in a cluster, these are only addresses to probe.
   */
  readonly founders: readonly Member[];
  /** Addresses to contact in order to join or rediscover the cluster. */
  readonly seeds: readonly PeerAddress[];
  /** The id of a dead node that this node replaces. */
  readonly replace: NodeId | undefined;
  readonly partitionCount: number;
  /** The name of this node's machine, if its host does not identify it. */
  readonly machine?: string | undefined;
  /** The lowest `write-zones` of this node's keyspaces with W > 1. */
  readonly writeZones?: number;
  /** The placement of a cluster that this node founds. The default is 'neighbours'. */
  readonly scheme?: PlacementScheme | undefined;
}

/**
 * Builds the plan for a node that founds a cluster with `peers` (alone if empty) or joins through `seeds`. Throws if
 * `peerListError` reports an error.
 */
export function planOf(
  self: ListedNode & { readonly weight: number },
  peers: readonly ListedNode[],
  seeds: readonly PeerAddress[],
  replace: NodeId | undefined,
  partitionCount: number,
): MembershipPlan {
  const list = new StaticMembership(self, peers, partitionCount);
  return {
    self: { ...list.self, zone: self.zone || list.self.zone, weight: self.weight },
    founders: list.members(),
    seeds,
    replace,
    partitionCount,
  };
}
