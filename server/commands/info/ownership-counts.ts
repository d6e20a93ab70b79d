/** Counts the partitions that each node holds, will receive and will hand over, according to this node's view. */
import type { Member, Membership } from '../../../cluster/membership/membership.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';

/** One node's partition counts. A partition is counted if it qualifies in any keyspace. */
export interface OwnershipCounts {
  /** Number of ring tokens that the node owns, one per partition. */
  readonly tokens: number;
  readonly held: number;
  /** Number of partitions that the node will be a primary for but does not hold yet. */
  readonly toReceive: number;
  /** Number of partitions that the node holds but will no longer be a primary for. */
  readonly toHandOver: number;
}

/** Returns the counts per node. `ns` lists the distinct replication factors of the keyspaces. */
export function ownershipCounts(
  membership: Membership,
  nodes: readonly Member[],
  ns: readonly number[],
): Map<NodeId, OwnershipCounts> {
  const ring = membership.ring();
  const memberCount = membership.members().length;
  const nMax = Math.min(Math.max(0, ...ns), memberCount);
  const counts = new Map(nodes.map(({ id }) => [id, { tokens: 0, held: 0, toReceive: 0, toHandOver: 0 }]));
  for (let index = 0; index < ring.partitionCount; index++) {
    const partition = index as Partition;
    const wanted = ring.firstOf(partition, nMax);
    for (const [id, count] of counts) {
      const position = wanted.indexOf(id);
      let isHeld = false;
      let isToCome = false;
      let isToGo = false;
      for (const n of ns) {
        const isWanted = position >= 0 && position < n;
        const holds = membership.holds(id, partition, n);
        isHeld ||= holds;
        isToCome ||= isWanted && !holds;
        isToGo ||= holds && !isWanted;
      }
      if (isHeld) count.held++;
      if (isToCome) count.toReceive++;
      if (isToGo) count.toHandOver++;
    }
  }
  for (const owner of ring.owners) {
    const count = counts.get(owner);
    if (count !== undefined) count.tokens++;
  }
  return counts;
}
