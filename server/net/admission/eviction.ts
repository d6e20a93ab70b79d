import type { ClusterNode } from '../../../cluster/node.js';
import type { Config } from '../../config/config.js';

/** As in Redis, nothing is evicted if there is no limit. */
export function evictionPolicy({ maxmemory, maxmemoryPolicy }: Config): Config['maxmemoryPolicy'] {
  return maxmemory === 0 ? 'noeviction' : maxmemoryPolicy;
}

/**
 * Applies the eviction options to a running node. An LFU policy counts uses even without a limit, for `OBJECT FREQ`.
 *
 * Like a Redis replica, a cluster that follows another server evicts nothing: a later `INCR` or `APPEND` from the source would
 * recreate an evicted key with a wrong value. What does not fit in memory stays on disk until the copy ends.
 */
export function evictBy({ evictor, replica }: ClusterNode, config: Config, isFollowing: boolean): void {
  evictor.policy = isFollowing ? 'noeviction' : evictionPolicy(config);
  replica.space.goesByFrequency = countsUses(config);
}

export function countsUses({ maxmemoryPolicy }: Config): boolean {
  return maxmemoryPolicy.endsWith('lfu');
}
