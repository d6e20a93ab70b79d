import type { ClientConnection } from '../net/connection/connection.js';
import type { Server } from './server.js';

/**
 * Whether `SCAN`, `KEYS` and `DBSIZE` of this client see only the keys of this node, and `PUBSUB` its subscribers, as in Redis Cluster. A
 * client that has asked which nodes are masters will probably ask each of them.
 */
export function isToldOfNode({ config }: Server, { knowsMasters }: ClientConnection): boolean {
  return config.scanScope === 'auto' ? knowsMasters : config.scanScope === 'node';
}

/**
 * Tools that take any node for one of a Redis Cluster, by the names of their connections. They learn of the masters through one connection,
 * and send these commands to each master through others. What they send to a single node, such as `KEYS`, has to see all keys.
 */
const ASKING_EACH_MASTER = {
  scan: /^redisinsight-(?:browser|common)-|^redis-commander$/,
  dbsize: /^redisinsight-(?:browser|common)-/,
};

/** As `isToldOfNode`, for a command that some tools are known to send to each master. */
export function isToldOfNodeBy(
  command: keyof typeof ASKING_EACH_MASTER,
  server: Server,
  connection: ClientConnection,
): boolean {
  // Through a Unix socket they reach one node only.
  const isTool = connection.path === undefined && ASKING_EACH_MASTER[command].test(connection.name);
  return isToldOfNode(server, connection) || (isTool && server.config.scanScope === 'auto');
}
