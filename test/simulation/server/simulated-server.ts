import type { ClusterNode } from '../../../cluster/node.js';
import type { World } from '../../../cluster/ports/world.js';
import { completeConfig } from '../../../server/config/config.js';
import { Settings } from '../../../server/config/settings.js';
import type { Host } from '../../../server/monitoring/node/host.js';
import { LatencyRegistry } from '../../../server/monitoring/node/latency-registry.js';
import { LatencySpikes } from '../../../server/monitoring/node/latency-spikes.js';
import { TransportSecurity } from '../../../server/net/tls/transport-security.js';
import { type AssembledServer, prepareServer } from '../../../server/process/assemble-server.js';

/** Latency histograms would take much of a run's time. */
const CONFIG = completeConfig({ latencyTracking: false });

const servers = new WeakMap<ClusterNode, AssembledServer>();

/** Returns the server that was assembled on the node, if any. */
export function serverOf(node: ClusterNode): AssembledServer | undefined {
  return servers.get(node);
}

/** Assembles the real server on a simulated node. */
export function simulatedServer(world: Omit<World, 'transport' | 'latencies'>, node: ClusterNode): AssembledServer {
  const { clock, timers } = world;
  const settings = new Settings(CONFIG);
  const host: Host = {
    cpuUs: () => clock.monotonicUs(),
    diskSpace: () => Promise.resolve({ freeBytes: 2 ** 40, allBytes: 2 ** 40 }),
    readFile: () => '',
    replaceFile: () => Promise.resolve(),
  };
  const assembled = prepareServer({
    ...world,
    host,
    settings,
    latency: new LatencyRegistry(timers),
    spikes: new LatencySpikes(clock, () => 0),
    security: new TransportSecurity(world, settings),
    faults: undefined,
    shutDown: () => undefined,
  })(node);
  servers.set(node, assembled);
  return assembled;
}
