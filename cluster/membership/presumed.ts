import type { NodeId, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';

/**
 * A founder that has not declared its ownership yet is presumed to hold the partitions for which it is a primary in the
 * founders' ring.
 */
export function isPresumedToHold(ring: Ring, id: NodeId, partition: Partition, n: number): boolean {
  return ring.firstOf(partition, n).includes(id);
}
