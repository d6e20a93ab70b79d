import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';

/**
 * A node in a preference list. Without `peer` it is this node. It is the same object while the connection is the same.
 */
export interface Target {
  readonly id: NodeId;
  readonly peer: Peer | undefined;
}

/** Whether this node can reach the target, as far as it knows. */
export function isReachable(target: Target): boolean {
  return target.peer === undefined || target.peer.reachable();
}

/** How many targets with an index from `from` to before `to` can be reached. */
export function countReachable(targets: readonly Target[], from: number, to: number): number {
  let reachable = 0;
  for (let place = from; place < to && place < targets.length; place++) {
    const target = targets[place];
    if (target !== undefined && isReachable(target)) reachable++;
  }
  return reachable;
}

/** The first reachable one of the first `count` targets that is not in `tried`. Undefined: there is none. */
export function firstReachable(
  targets: readonly Target[],
  count: number,
  tried?: readonly Target[],
): Target | undefined {
  for (let place = 0; place < count && place < targets.length; place++) {
    const target = targets[place];
    if (target !== undefined && isReachable(target) && !tried?.includes(target)) return target;
  }
  return undefined;
}
