import { Cluster, type ClusterLaunch, startRedis } from '../../harness/processes/launcher.js';

/** Files that a process has open besides the connections. */
export const SPARE_FILES = 300;

/** Starts a single node and a `redis-server`, each accepting `connections` clients. */
export async function startTwo(connections: number, launch?: ClusterLaunch) {
  const options = ['--maxclients', String(connections + SPARE_FILES)];
  const [cluster, redis] = await Promise.all([Cluster.start(1, options, launch), startRedis(options)]);
  return { node: cluster.nodes[0], redis, stop: () => cluster.stop().then(() => redis.kill()) };
}
