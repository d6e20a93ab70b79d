/** Wraps clusters and redis-server as benchmark targets. */
import type { Cluster } from '../../harness/processes/launcher.js';
import type { RedisServer } from '../../harness/processes/redis-server.js';
import { NAMES } from './comparison.js';
import { processMemory } from './memory.js';
import type { BenchTarget } from './rounds.js';

/** Wraps a running cluster as a target. Requests go to its first node. */
export function clusterTarget({ ports, pids }: Cluster, name: string = NAMES.present): BenchTarget {
  return { name, port: ports[0], pids, isCluster: true };
}

export function redisTarget({ port, pid }: RedisServer): BenchTarget {
  return { name: NAMES.redis, port, pids: pid === undefined ? [] : [pid], isCluster: false };
}

/** Returns the highest current or peak RSS among the nodes, in bytes. */
export function maxRss({ pids }: Cluster, which: 'now' | 'most'): number | undefined {
  const known = pids.map((pid) => processMemory(pid)?.[which]).filter((bytes) => bytes !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}
