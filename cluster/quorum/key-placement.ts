/** HOT PATH. The replicas and the leader of a key. */

import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import { lacksSecondMachine, secondMachine } from '../placement/machines.js';
import type { Placement } from '../placement/placement.js';
import { countReachable, firstReachable, type Target } from '../placement/target.js';
import { countZones, writableZones } from '../placement/zones.js';
import type { Address } from '../ring/address.js';
import type { PlacementDependencies, QuorumDependencies } from './dependencies.js';
import { isDiskFull, isRetryable, type WriteQuorumFailure } from './outcome.js';

type PlacementNode = Pick<PlacementDependencies, 'keyspaces' | 'routes'>;
type LeaderNode = Pick<QuorumDependencies, 'keyspaces' | 'routes' | 'leaders'>;

export function placementOf({ keyspaces, routes }: PlacementNode, address: Address): Placement {
  return routes.placement(address.partition, keyspaces.ofRow(address).n);
}

export function isPrimary(node: PlacementNode, address: Address): boolean {
  return placementOf(node, address).isPrimary;
}

/** The first reachable primary that is not among `tried`; in a sloppy keyspace, otherwise the first such fallback. */
export function coordinatorOf(node: PlacementNode, address: Address, tried: readonly Target[]): Target | undefined {
  const { targets, n } = placementOf(node, address);
  return firstReachable(targets, node.keyspaces.ofRow(address).sloppy ? targets.length : n, tried);
}

/**
 * The claimant of the key's prefix, or else the first eligible primary. If there is none, the first reachable node
 * leads, and can run the commands that merge.
 */
export function leaderOf(node: LeaderNode, address: Address): Target | undefined {
  return node.leaders.leaderOf(placementOf(node, address), address) ?? coordinatorOf(node, address, []);
}

/** Whether this node is the key's leader, as far as it knows. */
export function isLeader(node: LeaderNode, address: Address): boolean {
  const leader = leaderOf(node, address);
  return leader !== undefined && leader.peer === undefined;
}

/** Resolves to whether this node may act as the key's leader. If so, no earlier leader still holds its lock. */
export function confirmLeadership({ leaders }: LeaderNode, address: Address): Promise<boolean> {
  return new Promise((resolve) =>
    leaders.begin({ address, begin: () => resolve(true), redirect: () => resolve(false) }),
  );
}

/** Returns a quorum failure if too few replicas are reachable to write the key now. */
export function unreachableQuorum(node: PlacementNode, address: Address): Failure | undefined {
  return missingWriters(placementOf(node, address), node.keyspaces.ofRow(address));
}

/** Like `unreachableQuorum`, for all keys of a keyspace in one partition. */
export function missingWriters(placement: Placement, keyspace: KeyspaceRow): WriteQuorumFailure | undefined {
  const { w, sloppy, writeZones } = keyspace;
  const { targets, n } = placement;
  const needed = Math.min(w, n);
  const answered = countReachable(targets, 0, sloppy ? targets.length : n);
  if (answered < needed) return { code: 'WriteQuorumNotMet', answered, needed, attempted: false };
  if (writeZones !== undefined) {
    const zones = writableZones(placement, keyspace);
    if (zones < writeZones)
      return { code: 'WriteQuorumNotMet', answered: zones, needed: writeZones, attempted: false, countsZones: true };
  }
  if (!lacksSecondMachine(placement, keyspace)) return undefined;
  return { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false, countsMachines: true };
}

/** Whether any two of the key's primaries are a write quorum. */
export function isPairEnough(node: PlacementNode, address: Address): boolean {
  const [placement, keyspace] = [placementOf(node, address), node.keyspaces.ofRow(address)];
  const { n, sharedMachines, targets } = placement;
  const { w, writeZones = 1 } = keyspace;
  if (Math.min(w, n) > 2 || (writeZones > 1 && countZones(targets.slice(0, n)) < n)) return false;
  return secondMachine(placement, keyspace) === 'ignored' || sharedMachines?.ofPrimaries === n;
}

/**
 * Whether another node failed, without writing, for lack of a quorum that this node can reach. That node will probably
 * reconnect or be replaced soon.
 */
export function isTransientRefusal(node: PlacementNode, address: Address, failure: Failure): boolean {
  if (!('needed' in failure) || !isRetryable(failure) || isDiskFull(failure)) return false;
  if ('countsZones' in failure) return unreachableQuorum(node, address) === undefined;
  const [placement, keyspace] = [placementOf(node, address), node.keyspaces.ofRow(address)];
  if (failure.code === 'WriteQuorumNotMet' && lacksSecondMachine(placement, keyspace)) return false;
  const { targets, n } = placement;
  const candidates = keyspace.sloppy ? targets.length : n;
  return countReachable(targets, 0, candidates) >= Math.min(failure.needed, candidates);
}

/** The failure to report when no node accepted the request. */
export function noQuorum(node: PlacementNode, address: Address, onlyReads: boolean): Failure {
  const { r, w } = node.keyspaces.ofRow(address);
  const { n } = placementOf(node, address);
  if (onlyReads) return { code: 'ReadQuorumNotMet', answered: 0, needed: Math.min(r, n) };
  return { code: 'WriteQuorumNotMet', answered: 0, needed: Math.min(w, n), attempted: false };
}

/** By what factor the lag of the key's primaries lengthens timeouts. */
export function stretchOf(node: PlacementDependencies, address: Address, nowUs: number): number {
  const { targets, n } = placementOf(node, address);
  return Math.max(1, ...targets.slice(0, n).map(({ peer }) => peer?.stretch(nowUs) ?? 1));
}
