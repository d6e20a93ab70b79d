/**
 * Which nodes hold a place, which should hold it, and who gives it to whom. Pure.
 *
 * ```
 *   list of the partition:   A    B    D    C    E  | leaving: L        N = 3
 *   wanted                   A    B    D                                the first N of the ring's list
 *   holders                  A    B         C                           who has said so
 *   primaries                A    B         C                           the first N holders: they serve
 *   receivers                          D                                wanted, not among the primaries
 *   displaced                               C                           primaries, not wanted: the k-th gives to the k-th receiver
 * ```
 */

import type { Membership } from '../../membership/membership.js';
import { type Places, placesOf } from '../../placement/placement.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';

/** A partition, restricted to keys whose keyspace has this N. */
export interface Place {
  readonly partition: Partition;
  readonly n: number;
}

/** The roles of nodes for a place, each in the order of the preference list. */
export interface Roles extends Places {
  readonly displaced: readonly NodeId[];
  /** Whether no node holds the place, as far as this node knows. */
  readonly isLost: boolean;
}

export function rolesOf(membership: Membership, { partition, n }: Place): Roles {
  const members = membership.members();
  const listed = membership.ring().preferenceList(partition);
  const ids = new Set(listed);
  const leaving = membership.nodes().flatMap(({ id }) => (ids.has(id) ? [] : [id]));
  const holds = (id: NodeId): boolean => membership.holds(id, partition, n);
  const places = placesOf([...listed, ...leaving.sort()], members.length, n, holds);
  const wanted = wantedOf(membership, { partition, n });
  return {
    ...places,
    displaced: places.primaries.filter((id) => !wanted.includes(id)),
    isLost: !places.primaries.some(holds),
  };
}

/** The nodes that should hold the place. */
function wantedOf(membership: Membership, { partition, n }: Place): readonly NodeId[] {
  return membership.ring().firstOf(partition, n);
}

/** Whether this node should hold the place, and does not hold it yet. */
export function isToReceive(membership: Membership, place: Place): boolean {
  const { id } = membership.self;
  // For most places this node has nothing to do.
  return wantedOf(membership, place).includes(id) && !membership.holds(id, place.partition, place.n);
}

/**
 * The nodes that still have to take over a place which this node should not hold. []: it may give the place up.
 * Undefined: it must keep it.
 */
export function awaitedFor(membership: Membership, place: Place): readonly NodeId[] | undefined {
  const { partition, n } = place;
  const { id } = membership.self;
  if (!membership.holds(id, partition, n)) return undefined;
  const wanted = wantedOf(membership, place);
  if (wanted.length === 0 || wanted.includes(id)) return undefined;
  return wanted.filter((other) => !membership.holds(other, partition, n));
}

/** The nodes from which a receiver may take the place. The one that it displaces comes first. */
export function sourcesOf({ receivers, displaced, primaries, isLost }: Roles, id: NodeId): NodeId[] {
  if (isLost) return [];
  const own = displaced[receivers.indexOf(id)];
  const first = own === undefined ? primaries : [own, ...primaries];
  return [...new Set(first)].filter((source) => source !== id);
}

/**
 * Whether a copy has every write that `w` nodes have acknowledged, after it was made equal to those of `met`. It has
 * them if it came completely from the node that it displaces (`source`), or if it has met so many nodes that at least
 * one of any W is among them.
 */
export function isWhole(
  roles: Roles,
  id: NodeId,
  { n, w }: { n: number; w: number },
  source: NodeId | '',
  met: ReadonlySet<NodeId>,
): boolean {
  const own = roles.displaced[roles.receivers.indexOf(id)];
  if (own !== undefined && own === source && met.has(own)) return true;
  const others = roles.primaries.filter((primary) => primary !== id);
  return others.filter((primary) => met.has(primary)).length >= Math.min(others.length, Math.max(1, n - w + 1));
}
