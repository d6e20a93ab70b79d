/** Creates the clusters to benchmark, and wraps them and redis-server as benchmark targets. */
import { join } from 'node:path';
import { localNodes } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import type { RedisServer } from '../../harness/processes/redis-server.js';
import { NAMES } from './comparison.js';
import { processMemory } from './memory.js';
import type { ClusterConfig } from './plan.js';
import type { BenchTarget } from './rounds.js';

/** A cluster running one build of Cartwheel. */
export interface BenchCluster {
  readonly name: string;
  readonly nodes: readonly NodeProcess[];
}

/**
 * Creates a cluster, with data under `dir`, without starting it. `program` defaults to this tree's normal entry point.
 */
export async function makeCluster(
  name: string,
  { name: contender, nodeCount, nodeArgs }: ClusterConfig,
  dir: string,
  program: string | undefined,
): Promise<BenchCluster> {
  const ports = await freePorts(nodeCount * 2);
  const pairs = ports.slice(0, nodeCount).map((port, index) => ({ port, peerPort: ports[nodeCount + index] ?? 0 }));
  const nodes = localNodes(join(dir, `${contender}-${name}`), pairs, nodeArgs);
  return {
    name,
    nodes: program === undefined ? nodes : nodes.map(({ start }) => new NodeProcess({ ...start, program })),
  };
}

/** Wraps a running cluster as a target. Requests go to its first node. */
export function clusterTarget({ name, nodes }: BenchCluster): BenchTarget {
  return { name, port: nodes[0]?.port ?? 0, pids: pidsOf(nodes), isCluster: true };
}

export function redisTarget({ port, pid }: RedisServer): BenchTarget {
  return { name: NAMES.redis, port, pids: pid === undefined ? [] : [pid], isCluster: false };
}

/** Returns the highest current or peak RSS among the nodes, in bytes. */
export function maxRss(nodes: readonly NodeProcess[], which: 'now' | 'most'): number | undefined {
  const known = pidsOf(nodes)
    .map((pid) => processMemory(pid)?.[which])
    .filter((bytes) => bytes !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}

function pidsOf(nodes: readonly NodeProcess[]): number[] {
  return nodes.map(({ pid }) => pid).filter((pid) => pid !== undefined);
}
