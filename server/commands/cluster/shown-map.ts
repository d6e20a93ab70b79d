/** The map of the cluster as this node shows it to a client. */
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Server } from '../server.js';
import { type ClusterMap, clusterMap } from './cluster-map.js';

/**
 * What this node tells a client of its own host. Where it does not know it, the host is empty, as in Redis: clients then go on with the one
 * that they use. Only ioredis leaves out such nodes, so it gets the address at which its connection has arrived.
 */
function ownHost({ config }: Server, { name, localAddress }: ClientConnection): string | undefined {
  if (config.isAddressKnown) return undefined;
  return name.startsWith('ioredis-cluster') ? localAddress.replace(/:\d+$/, '').replace(/^\[|\]$/g, '') : '';
}

export function mapOf(server: Server, connection?: ClientConnection): ClusterMap {
  const { node } = server;
  const keyspace = node.keyspaces.of('');
  return clusterMap({
    self: node.membership.self,
    members: node.membership.nodes(),
    partitionCount: node.routes.partitionCount,
    keyspace,
    placement: (partition) => node.routes.placement(partition, keyspace.n),
    isReachable: (id) => node.isReachable(id),
    heardMs: (id) => {
      const agoMs = node.peers.get(id)?.heardMsAgo();
      return agoMs === undefined ? 0 : server.clock.nowMs() - agoMs;
    },
    ownHost: connection && ownHost(server, connection),
    portsOf: (member) => node.portBook.portsOf(member),
  });
}
