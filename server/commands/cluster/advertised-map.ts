/** The cluster topology that this node advertises to clients. */
import { lacksSecondMachine } from '../../../cluster/placement/machines.js';
import { writableZones } from '../../../cluster/placement/zones.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Server } from '../server.js';
import { type ClusterMap, clusterMap } from './cluster-map.js';

/**
 * Overrides the advertised host if this node does not know its own address. As in Redis the host is then empty, so
 * clients keep their current one. ioredis drops such nodes, so it gets the connection's local address instead.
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
    leaderOf: (partition) => node.leadership.masterOf(partition)?.id,
    lacksDomains: (partition) => {
      const placement = node.routes.placement(partition, keyspace.n);
      const lacksZones = keyspace.writeZones !== undefined && writableZones(placement, keyspace) < keyspace.writeZones;
      return lacksZones || lacksSecondMachine(placement, keyspace);
    },
    isReachable: (id) => node.isReachable(id),
    lastSeenMs: (id) => {
      const agoMs = node.peers.get(id)?.silenceMs();
      return agoMs === undefined ? 0 : server.clock.nowMs() - agoMs;
    },
    ownHost: connection && ownHost(server, connection),
    portsOf: (member) => node.portRegistry.portsOf(member),
  });
}
