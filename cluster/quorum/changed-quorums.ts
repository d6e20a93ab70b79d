/** Which nodes a read needs besides its quorum, while keys may have been written under another N or W. */

import type { QuorumChange } from '../placement/keyspaces/quorum-changes.js';
import type { Placement } from '../placement/placement.js';
import { isReachable, type Target } from '../placement/target.js';
import type { ReadDependencies } from './dependencies.js';
import { canAcknowledge } from './write-rule.js';

type Node = Pick<ReadDependencies, 'leaders' | 'quorumChanges' | 'replica' | 'routes'>;

/** The targets that are primaries under the other N. */
export function otherPrimaries({ routes }: Node, { partition, targets }: Placement, { other }: QuorumChange): Target[] {
  const ids = routes.ring.firstOf(partition, other.n);
  return targets.filter(({ id }) => ids.includes(id));
}

/** Whether a write that was acknowledged under the other settings may be on none of the `responders`. */
export function mayMissOtherWrites(
  node: Node,
  placement: Placement,
  change: QuorumChange,
  responders: readonly Target[],
): boolean {
  const { own, other } = change;
  const isAbsent = (target: Target): boolean => !responders.includes(target);
  if (node.quorumChanges.isFilled && placement.isPrimary && !isAbsent(placement.targets[placement.ownPosition]))
    return false;
  const primaries = otherPrimaries(node, placement, change);
  const reachable = primaries.filter(isReachable);
  // A cache that evicts may report any key as missing, and with R + W <= N a read may be stale.
  if (node.replica.space.isEvicting) return reachable.some(isAbsent);
  if ([own, other].some(({ n, r, w }) => r + w <= n)) return reachable.length === 0 || reachable.some(isAbsent);
  const rule = { w: Math.min(other.w, primaries.length) };
  if (canAcknowledge(primaries.filter(isAbsent), rule)) return true;
  // Fallbacks may have acknowledged the write, or the nodes that were primaries before a change of the ring.
  const isComplete = (target: Target): boolean => !isAbsent(target) && node.leaders.isNodeCaughtUp(target);
  const hasReceivers = node.routes.placement(placement.partition, other.n).receivers > 0;
  if (!hasReceivers && (!other.sloppy || reachable.every(isComplete))) return false;
  const awaited = rule.w === 1 ? placement.targets.filter(isReachable) : placement.targets;
  return canAcknowledge(awaited.filter(isAbsent), rule);
}
