import type { ClientConnection } from '../net/connection/connection.js';
import type { Server } from './server.js';

/**
 * Whether this client's `SCAN`, `KEYS`, `DBSIZE` and `PUBSUB` cover only this node, as in Redis Cluster. With `auto`,
 * that applies to clients that have fetched the topology, since they will probably query each master.
 */
export function isNodeScoped({ config }: Server, { knowsMasters }: ClientConnection): boolean {
  return config.scanScope === 'auto' ? knowsMasters : config.scanScope === 'node';
}

/**
 * Connection names of tools that send the given command to every master. They fetch the topology on a different
 * connection, so `knowsMasters` misses them. Commands that they send to just one node, such as `KEYS`, must still cover
 * all keys.
 */
const FAN_OUT_TOOLS = {
  scan: /^redisinsight-(?:browser|common)-|^redis-commander$/,
  dbsize: /^redisinsight-(?:browser|common)-/,
};

/** Like `isNodeScoped`, but also recognizes tools that are known to send `command` to every master. */
export function isNodeScopedFor(
  command: keyof typeof FAN_OUT_TOOLS,
  server: Server,
  connection: ClientConnection,
): boolean {
  // A tool connected through a Unix socket can reach only one node.
  const isTool = connection.path === undefined && FAN_OUT_TOOLS[command].test(connection.name);
  return isNodeScoped(server, connection) || (isTool && server.config.scanScope === 'auto');
}
