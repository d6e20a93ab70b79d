/**
 * Which nodes serve the keys of a partition. This follows from the ring, which says which nodes should hold them, and
 * from what the nodes say that they do hold.
 *
 * ```
 *   preference list, N = 3:   A  B  C | D  E        A has just joined and holds nothing yet; D was a primary before
 *
 *   wanted                    A  B  C               the first N of the list
 *   holders                      B  C   D           in the order of the list
 *   ------------------------------------------------------------------------------------------------
 *   primaries                 B  C  D               the first N holders: they are read, and W of them acknowledge
 *   receivers                 A                     wanted, and no holder yet: it is sent every put
 *   fallbacks                 E                     replace unreachable primaries
 *
 *   A holds it too:  primaries A B C, retiring D, fallbacks E
 * ```
 *
 * A holder that should no longer hold the partition is *retiring* once there are N others. It is sent every put until
 * it says that it no longer holds the partition. So all nodes write to the same nodes while the news of a change
 * spreads. A put waits for W acknowledgements, and one more for each receiver and each retiring holder. So whichever N
 * of these nodes a reader asks, W of them have the write.
 */
import type { NodeId } from '../ring/ring.js';
import type { Target } from './target.js';

/**
 * Which nodes serve the keys of a partition in keyspaces with N = n. It is the same object until the ring or the
 * holdings change.
 */
export interface Placement {
  /** The primaries, then the receivers, the retiring holders, and the fallbacks. */
  readonly targets: readonly Target[];
  /** How many are primaries. */
  readonly n: number;
  /** How many receivers follow them. */
  readonly receivers: number;
  /** How many retiring holders follow them. */
  readonly retiring: number;
  /** How many nodes a put is sent to: all before the fallbacks. */
  readonly written: number;
  /** The index of this node in `targets`; -1 if it is not there. */
  readonly ownPlace: number;
  readonly isPrimary: boolean;
  /** Whether this node is a primary or a receiver, or still holds the keys. */
  readonly isOwn: boolean;
  /**
   * Whether the partition is moving: the nodes that hold it are not those that should. Then nothing is reaped or
   * dropped.
   */
  readonly inMotion: boolean;
  /** Placements with the same number have the same nodes in the same roles. Their fallbacks may be in another order. */
  readonly group: number;
  /** Kept by `quorum/eligibility/leads.ts`: at which of its stamps this node was found to lead any of these keys, and since when it has done so (monotonic). */
  ledAt: number;
  ledSinceUs: number;
}

/** The role in which a node serves the keys of a partition. */
export type Role = 'primary' | 'receiver' | 'retiring' | 'fallback';

/** The role of the node at this index of `targets`. */
export function roleAt({ n, receivers, written }: Placement, place: number): Role {
  if (place < n) return 'primary';
  if (place < n + receivers) return 'receiver';
  return place < written ? 'retiring' : 'fallback';
}

/** Whether the node at this index of `targets` was a holder when the placement was made. */
export function isHolder({ n, receivers, retiring, written, inMotion }: Placement, place: number): boolean {
  const noneHolds = inMotion && receivers === 0 && retiring === 0;
  return !noneHolds && place < written && (place < n || place >= n + receivers);
}

/** The nodes of a preference list by their role, each in the order of the list. */
export interface Places {
  readonly primaries: readonly NodeId[];
  readonly receivers: readonly NodeId[];
  readonly retiring: readonly NodeId[];
  readonly fallbacks: readonly NodeId[];
  readonly inMotion: boolean;
}

/**
 * @param list the preference list of the ring, then the nodes that are leaving
 *
 * @param members how many of them are on the ring; no others can be primaries
 * @param n the N of the keyspaces
 * @param holds whether a node holds all keys of the partition in keyspaces with this N
 */
export function placesOf(list: readonly NodeId[], members: number, n: number, holds: (id: NodeId) => boolean): Places {
  const count = Math.min(n, members);
  const wanted = list.slice(0, count);
  const holders = list.filter(holds);
  // If all copies are lost, the nodes that should hold the partition start empty.
  const primaries = holders.length === 0 ? wanted : holders.slice(0, count);
  const receivers = wanted.filter((id) => !primaries.includes(id));
  const retiring = holders.slice(count);
  const placed = [...primaries, ...receivers, ...retiring];
  const fallbacks = list.filter((id) => !placed.includes(id));
  const inMotion = holders.length === 0 || receivers.length > 0 || retiring.length > 0;
  return { primaries, receivers, retiring, fallbacks, inMotion };
}
