import { type Placement, roleAt } from '../placement/placement.js';
import { countReachable, type Target } from '../placement/target.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';

/** Assigns fallbacks to the primaries that they stand in for, in one put (Dynamo §4.6). Each fallback is asked once. */
export class Fallbacks {
  readonly #targets: readonly Target[];
  readonly #meantFor = new Map<NodeId, NodeId>();
  #next: number;

  constructor({ targets, written }: Placement) {
    this.#targets = targets;
    this.#next = written;
  }

  /** The next reachable fallback, which then stands in for `primary`. Undefined: none is left. */
  take(primary: NodeId): Peer | undefined {
    while (this.#next < this.#targets.length) {
      const peer = this.#targets[this.#next++]?.peer;
      if (peer === undefined || !peer.reachable()) continue;
      this.#meantFor.set(peer.id, primary);
      return peer;
    }
    return undefined;
  }

  /** The primary that a node received the object for: itself, if it is a primary. */
  meantFor(id: NodeId): NodeId {
    return this.#meantFor.get(id) ?? id;
  }

  /** Whether this fallback stands in for a primary. */
  has(id: NodeId): boolean {
    return this.#meantFor.has(id);
  }
}

/**
 * The primary that this node keeps an object for, if it is not a primary itself: the first one that can't be reached.
 */
export function primaryCoveredLocally(targets: readonly Target[], n: number): NodeId | undefined {
  let first: NodeId | undefined;
  for (let place = 0; place < n && place < targets.length; place++) {
    const target = targets[place];
    if (target?.peer?.reachable() === false) return target.id;
    first ??= target?.id;
  }
  return first;
}

/**
 * Whether this node's own copy counts towards R. It does if the node is a primary; if it is a retiring holder, which is
 * sent every put; or if it stands in for a primary that can't be reached. Otherwise it was asked by mistake, and its
 * copy lacks recent writes.
 */
export function localReplicaCounts(placement: Placement): boolean {
  const { isPrimary, isOwn, n, ownPlace, targets } = placement;
  if (isPrimary || (isOwn && roleAt(placement, ownPlace) === 'retiring')) return true;
  return countReachable(targets, 0, n) < n;
}
