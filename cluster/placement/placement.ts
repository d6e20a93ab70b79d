/**
 * Determines which nodes serve a partition, from the ring (which nodes should hold it) and the ownership declarations
 * (which nodes do).
 *
 * ```
 *   preference list, N = 3:   A  B  C | D  E        A has just joined and holds nothing yet; D was a primary before
 *
 *   wanted                    A  B  C               the first N of the list
 *   holders                      B  C   D           nodes that have the data, in list order
 *   ------------------------------------------------------------------------------------------------
 *   primaries                 B  C  D               the first N holders: they serve reads, and W of them acknowledge writes
 *   receivers                 A                     wanted but not a holder yet: receives every put
 *   fallbacks                 E                     replace unreachable primaries
 *
 *   once A has the data:  primaries A B C, retiring D, fallbacks E
 * ```
 *
 * A holder that is no longer wanted is *retiring* once there are N other holders. It receives every put until it
 * declares that it has released the partition, so all nodes write to the same set while a change propagates. A put
 * waits for W acknowledgements, plus one per receiver and retiring holder. Any N of these nodes therefore include W
 * that have the write.
 */
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Target } from './target.js';

/**
 * The nodes that serve a partition, for keyspaces with a given N. The object is reused until the ring or partition
 * ownership changes.
 */
export interface Placement {
  readonly partition: Partition;
  /** In order: primaries, nodes receiving the partition, former primaries that still hold it, and fallbacks. */
  readonly targets: readonly Target[];
  /** The number of primaries. */
  readonly n: number;
  /** The number of receivers. */
  readonly receivers: number;
  /** The number of retiring holders. */
  readonly retiring: number;
  /** The number of nodes that receive each put: all targets except the fallbacks. */
  readonly written: number;
  /** The index of this node in `targets`; -1 if it is not there. */
  readonly ownPosition: number;
  readonly isPrimary: boolean;
  /** Whether this node is a primary, is receiving the partition, or still holds it as a former primary. */
  readonly isOwn: boolean;
  /**
   * Whether the partition is being rebalanced, so that its holders differ from the ring's assignment. Nothing is reaped
   * or dropped in that time.
   */
  readonly isMoving: boolean;
  /** Placements with the same number have the same nodes in the same roles. Their fallbacks may be in another order. */
  readonly group: number;
  /** Undefined if each target has a machine of its own, or if all primaries are on one. */
  readonly sharedMachines?: MachineCounts | undefined;
  /**
   * Maintained by `cluster/quorum/eligibility/led-placements.ts`: marks that this node may lead these keys without
   * waiting, and the monotonic time since which all their writes have gone through it.
   */
  ledAt: number;
  ledSinceUs: number;
}

/** The numbers of machines that run a partition's primaries, and all of its targets. */
export interface MachineCounts {
  readonly ofPrimaries: number;
  readonly ofTargets: number;
}

/** The role in which a node serves the keys of a partition. */
export type Role = 'primary' | 'receiver' | 'retiring' | 'fallback';

/** The role of the node at this index of `targets`. */
export function roleAt({ n, receivers, written }: Placement, position: number): Role {
  if (position < n) return 'primary';
  if (position < n + receivers) return 'receiver';
  return position < written ? 'retiring' : 'fallback';
}

/** Whether the node at this index of `targets` held the partition's data when the placement was computed. */
export function isHolder({ n, receivers, retiring, written, isMoving }: Placement, position: number): boolean {
  const noneHolds = isMoving && receivers === 0 && retiring === 0;
  return !noneHolds && position < written && (position < n || position >= n + receivers);
}

/** The nodes of a preference list by their role, each in the order of the list. */
export interface NodesByRole {
  readonly primaries: readonly NodeId[];
  readonly receivers: readonly NodeId[];
  readonly retiring: readonly NodeId[];
  readonly fallbacks: readonly NodeId[];
  readonly isMoving: boolean;
}

/**
 * @param list the preference list of the ring, then the nodes that are leaving
 *
 * @param members how many of them are on the ring; no others can be primaries
 * @param n the N of the keyspaces
 * @param holds whether a node holds all keys of the partition in keyspaces with this N
 */
export function assignRoles(
  list: readonly NodeId[],
  members: number,
  n: number,
  holds: (id: NodeId) => boolean,
): NodesByRole {
  const count = Math.min(n, members);
  const wanted = list.slice(0, count);
  const holders = list.filter(holds);
  // If all replicas are lost, the nodes that should hold the partition start empty.
  const primaries = holders.length === 0 ? wanted : holders.slice(0, count);
  const receivers = wanted.filter((id) => !primaries.includes(id));
  const retiring = holders.slice(count);
  const placed = [...primaries, ...receivers, ...retiring];
  const fallbacks = list.filter((id) => !placed.includes(id));
  const isMoving = holders.length === 0 || receivers.length > 0 || retiring.length > 0;
  return { primaries, receivers, retiring, fallbacks, isMoving };
}
