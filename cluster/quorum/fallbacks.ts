import { machineOfTarget } from '../placement/machines.js';
import { type Placement, roleAt } from '../placement/placement.js';
import { countReachable, type Target } from '../placement/target.js';
import { zoneOf } from '../placement/zones.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';

/** Assigns fallbacks to the primaries that they replace in one put (Dynamo §4.6). Each fallback is used once. */
export class Fallbacks {
  /** Maps each fallback to the primary that it replaces. */
  readonly primaryOf = new Map<NodeId, NodeId>();

  constructor(
    private readonly placement: Placement,
    private readonly needsZones: boolean,
  ) {}

  /** Assigns the next reachable fallback that is not on the machine `avoided` to `primary`. Returns undefined if none is left. */
  take(primary: NodeId, avoided?: string): Peer | undefined {
    const { targets, written } = this.placement;
    const isFree = (target: Target, position: number): boolean =>
      position >= written &&
      target.peer?.reachable() === true &&
      !this.primaryOf.has(target.id) &&
      machineOfTarget(target) !== avoided;
    const fallback = this.needsZones ? this.#chooseByZone(primary, targets.filter(isFree)) : targets.find(isFree);
    if (fallback !== undefined) this.primaryOf.set(fallback.id, primary);
    return fallback?.peer;
  }

  /** Prefers the primary's zone, and leaves a fallback of another zone to a primary that is down there. */
  #chooseByZone(primary: NodeId, free: readonly Target[]): Target | undefined {
    const own = zoneOf(this.placement, primary);
    const covered = [...this.primaryOf.values()];
    const waiting = unreachablePrimaries(this.placement).filter(({ id }) => !covered.includes(id));
    return (
      free.find(({ zone }) => zone === own) ?? free.find(({ zone }) => waiting.every((other) => other.zone !== zone))
    );
  }
}

/** The primary for which this node acts as a fallback: an unreachable one, or else the first. */
export function primaryCoveredLocally(placement: Placement, needsZones: boolean): NodeId | undefined {
  const { targets, ownPosition } = placement;
  const down = unreachablePrimaries(placement);
  const sameZone = needsZones ? down.find(({ zone }) => zone === targets[ownPosition]?.zone) : undefined;
  return (sameZone ?? down.at(0) ?? targets.at(0))?.id;
}

function unreachablePrimaries({ targets, n }: Placement): Target[] {
  return targets.slice(0, n).filter(({ peer }) => peer?.reachable() === false);
}

/**
 * Whether the local replica counts towards R. It does if this node is a primary, a retiring holder (which receives every put), or a
 * fallback for an unreachable primary. Otherwise the request was misrouted, and the replica lacks recent writes.
 */
export function localReplicaCounts(placement: Placement): boolean {
  const { isPrimary, isOwn, n, ownPosition, targets } = placement;
  if (isPrimary || (isOwn && roleAt(placement, ownPosition) === 'retiring')) return true;
  return countReachable(targets, 0, n) < n;
}

/**
 * Whether a fallback's object is so old that the primaries may since have deleted the key and reaped its tombstone.
 * Sending it to them would resurrect the key. The orphan sweep handles objects that they lack for other reasons.
 */
export function mayBeReaped(node: ReadDependencies, copy: ObjectBytes): boolean {
  return node.hybridClock.ageMs(highestCounter(copy)) > node.strayCopyMaxMs;
}
