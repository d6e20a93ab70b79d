import type { ClusterNode } from '../../../cluster/node.js';
import { cacheBytes } from '../../config/cache-bytes.js';
import type { Config } from '../../config/config.js';

/** Returns the effective policy. As in Redis, nothing is evicted if `maxmemory` is 0. */
export function evictionPolicy({ maxmemory, maxmemoryPolicy }: Config): Config['maxmemoryPolicy'] {
  return maxmemory === 0 ? 'noeviction' : maxmemoryPolicy;
}

/**
 * Applies the eviction options to a running node. An LFU policy counts accesses even without a limit, for `OBJECT
 * FREQ`.
 *
 * Like a Redis replica, a cluster that replicates from another server evicts nothing: a later `INCR` or `APPEND` from
 * the source would recreate an evicted key with a wrong value. Data that does not fit in memory stays on disk until
 * replication ends. A linked site evicts nothing either, even at a node that has joined it with an evicting policy.
 */
export function configureEviction(
  { evictor, replica, sites }: ClusterNode,
  config: Config,
  isFollowing: boolean,
): void {
  if (replica.storeMemory !== undefined)
    replica.storeMemory.dataBytesMax = config.maxmemory === 0 ? Number.POSITIVE_INFINITY : cacheBytes(config.maxmemory);
  evictor.policy = isFollowing || sites?.isLinked ? 'noeviction' : evictionPolicy(config);
  replica.space.isLfu = isLfuPolicy(config);
}

export function isLfuPolicy({ maxmemoryPolicy }: Config): boolean {
  return maxmemoryPolicy.endsWith('lfu');
}
