import { type Placement, roleAt } from '../placement/placement.js';
import { countReachable, type Target } from '../placement/target.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';

/** Assigns fallbacks to the primaries that they replace in one put (Dynamo §4.6). Each fallback is used once. */
export class Fallbacks {
  readonly #targets: readonly Target[];
  /** Maps each fallback to the primary that it replaces. */
  readonly primaryOf = new Map<NodeId, NodeId>();
  #next: number;

  constructor({ targets, written }: Placement) {
    this.#targets = targets;
    this.#next = written;
  }

  /** Assigns the next reachable fallback to `primary`. Returns undefined if none is left. */
  take(primary: NodeId): Peer | undefined {
    while (this.#next < this.#targets.length) {
      const peer = this.#targets[this.#next++]?.peer;
      if (peer === undefined || !peer.reachable()) continue;
      this.primaryOf.set(peer.id, primary);
      return peer;
    }
    return undefined;
  }
}

/** The primary for which this node acts as a fallback: the first unreachable one, or else the first. */
export function primaryCoveredLocally(targets: readonly Target[], n: number): NodeId | undefined {
  const primaries = targets.slice(0, n);
  return (primaries.find(({ peer }) => peer?.reachable() === false) ?? primaries.at(0))?.id;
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
