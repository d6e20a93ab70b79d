import { join } from 'node:path';
import { localNode } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';

const READY_MS = 60_000;
/** Files that a process has open besides the connections. */
export const SPARE_FILES = 300;

interface TwoServers {
  readonly node: NodeProcess;
  readonly redis: RedisServer;
  readonly stop: () => void;
}

/**
 * Starts a single node and a `redis-server`, each accepting `connections` clients. The node's data goes in `dir/name`.
 */
export async function startTwo(
  dir: string,
  name: string,
  connections: number,
  runtimeFlags: readonly string[] = [],
): Promise<TwoServers> {
  const options = ['--maxclients', String(connections + SPARE_FILES)];
  const [port = 0, peerPort = 0, redisPort = 0] = await freePorts(3);
  const { start } = localNode(join(dir, name), { port, peerPort }, options);
  const node = new NodeProcess({ ...start, runtimeFlags });
  const redis = RedisServer.launch(redisPort, dir, options);
  const stop = (): void => {
    node.signal('SIGKILL');
    redis.kill();
  };
  process.once('exit', stop);
  void node.launch();
  await Promise.all([node.ready(0, READY_MS), redis.ready(READY_MS)]);
  return { node, redis, stop };
}
