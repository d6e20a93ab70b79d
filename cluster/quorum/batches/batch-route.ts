/** HOT PATH. Chooses the nodes that receive a commit record, and the rows that each of them stores. */
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import { countReachable, type Target } from '../../placement/target.js';
import type { Address } from '../../ring/address.js';
import type { Peer } from '../../wire/peer.js';
import type { QuorumDependencies } from '../dependencies.js';
import { placementOf } from '../key-placement.js';

/** The replicas and settings that some rows of a record share. */
export interface ReplicaSet {
  readonly keyspace: KeyspaceRow;
  readonly placement: Placement;
  /** One of the rows. */
  readonly address: Address;
}

export interface BatchRoute {
  readonly sets: readonly ReplicaSet[];
  /** The witnesses: the reachable primaries of all sets, and the leaders at which the batch holds locks. */
  readonly peers: readonly Peer[];
  /** Whether a peer may be a witness. */
  readonly admits: (peer: Peer) => boolean;
}

const NO_PEERS: readonly Peer[] = [];

/** Adds the replica sets of these rows to `sets`, unless they are in it already. */
export function addReplicaSets(
  { keyspaces, routes }: QuorumDependencies,
  sets: ReplicaSet[],
  rows: Iterable<{ readonly address: Address }>,
): ReplicaSet[] {
  let last = sets.at(-1);
  for (const { address } of rows) {
    const keyspace = keyspaces.ofRow(address);
    const placement = routes.placement(address.partition, keyspace.n);
    if (last?.keyspace === keyspace && last.placement.group === placement.group) continue;
    last = sets.find((set) => set.keyspace === keyspace && set.placement.group === placement.group);
    if (last !== undefined) continue;
    last = { keyspace, placement, address };
    sets.push(last);
  }
  return sets;
}

export function routeOf(
  node: QuorumDependencies,
  sets: readonly ReplicaSet[],
  admits: BatchRoute['admits'],
  leaders = NO_PEERS,
): BatchRoute {
  const peers: Peer[] = [];
  const add = (peer: Peer): void => {
    if (!peers.includes(peer) && admits(peer)) peers.push(peer);
  };
  for (const { placement } of sets) {
    for (let at = 0; at < placement.n; at++) {
      const peer = placement.targets[at]?.peer;
      if (peer?.reachable() === true) add(peer);
    }
  }
  for (const peer of leaders) if (peer.reachable() || node.leaders.via(peer.id) !== undefined) add(peer);
  return { sets, peers, admits };
}

/** The nodes that hold a record if none of the route's witnesses does: the next ones in its preference lists. */
export function furtherWitnesses(node: QuorumDependencies, { sets, peers, admits }: BatchRoute): Peer[] {
  const placement = placementOf(node, sets[0].address);
  const isFurther = (peer: Peer | undefined): peer is Peer =>
    peer?.reachable() === true && !peers.includes(peer) && admits(peer);
  return placement.targets
    .map(({ peer }) => peer)
    .filter(isFurther)
    .slice(0, placement.n);
}

/** An undefined `peer` is this node. */
export function isPrimaryIn({ targets, n }: Placement, peer: Peer | undefined): boolean {
  for (let at = 0; at < n; at++) if (targets[at] !== undefined && targets[at].peer === peer) return true;
  return false;
}

/** Returns the indexes of the rows of which `peer` is a primary, or undefined if it is a primary of all. */
export function shareOf(
  node: QuorumDependencies,
  { sets }: BatchRoute,
  rows: readonly { readonly address: Address }[],
  peer: Peer | undefined,
): number[] | undefined {
  if (sets.every(({ placement }) => isPrimaryIn(placement, peer))) return undefined;
  const share: number[] = [];
  for (const [at, { address }] of rows.entries()) if (isPrimaryIn(placementOf(node, address), peer)) share.push(at);
  return share;
}

/** The primaries of the set that the route leaves out. */
export function absentPrimaries({ peers }: BatchRoute, { targets, n }: Placement): readonly Target[] {
  return targets.filter(({ peer }, at) => at < n && peer !== undefined && !peers.includes(peer));
}

/** Whether this node alone is a write quorum of every set. */
export function isQuorumAlone({ sets }: Pick<BatchRoute, 'sets'>): boolean {
  return sets.every(
    ({ keyspace: { w, sloppy }, placement: { n, isPrimary } }) => Math.min(w, n) === 1 && (isPrimary || sloppy),
  );
}

/** Whether one other primary can validate the versions that a leader has read, in place of a quorum read. */
export function canCheck(
  { leaders, replica }: QuorumDependencies,
  { r, w }: KeyspaceRow,
  placement: Placement,
): boolean {
  const { isPrimary, n, ownPosition, targets } = placement;
  if (!isPrimary || Math.min(r, n) !== 2 || w < 2 || replica.health.mayLackOwnWrites) return false;
  return leaders.isNodeCaughtUp(targets[ownPosition]) && countReachable(targets, 0, n) >= Math.min(w, n);
}

/** Whether the leader must record a write's receipts on another node before it applies the write. False if W = 1. */
export function hasWitness(node: QuorumDependencies, address: Address): boolean {
  return Math.min(node.keyspaces.ofRow(address).w, placementOf(node, address).n) > 1;
}
