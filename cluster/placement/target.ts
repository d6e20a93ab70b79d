import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';

/**
 * A node in a preference list. `peer` is undefined for the local node. The object is reused as long as the link is
 * unchanged.
 */
export interface Target {
  readonly id: NodeId;
  readonly peer: Peer | undefined;
  /** Undefined if the node has no zone. */
  readonly zone?: string | undefined;
  /** The machine on which the node runs, or last ran. */
  readonly machine?: string | undefined;
}

/** Whether this node can reach the target, as far as it knows. */
export function isReachable(target: Target): boolean {
  return target.peer === undefined || target.peer.reachable();
}

/** Counts the reachable targets with an index in [from, to). */
export function countReachable(targets: readonly Target[], from: number, to: number): number {
  let reachable = 0;
  for (let position = from; position < to && position < targets.length; position++) {
    const target = targets[position];
    if (target !== undefined && isReachable(target)) reachable++;
  }
  return reachable;
}

/** Returns the first reachable target among the first `count` that is not in `tried`, if any. */
export function firstReachable(
  targets: readonly Target[],
  count: number,
  tried?: readonly Target[],
): Target | undefined {
  for (let position = 0; position < count && position < targets.length; position++) {
    const target = targets[position];
    if (target !== undefined && isReachable(target) && !tried?.includes(target)) return target;
  }
  return undefined;
}
