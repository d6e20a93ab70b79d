/** Builds the Redis interface on a cluster node. The process and the simulator share this assembly. */

import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';
import { AccessControl } from '../acl/access-control.js';
import { serveClientKills } from '../commands/connection/client-kill.js';
import { serveClientLists } from '../commands/connection/client-list.js';
import { serveUnblocks } from '../commands/connection/client-pause.js';
import { Dispatcher } from '../commands/dispatch/dispatch.js';
import { registerCopiesHandler } from '../commands/dynamo/dynamo-can-stop.js';
import { registerPlacementHandler } from '../commands/dynamo/dynamo-placement.js';
import { registerStatusHandler } from '../commands/dynamo/dynamo-status.js';
import { receiveJobs } from '../commands/forwarding/received-jobs.js';
import { Server, type ServerDeps } from '../commands/server.js';
import { commandRows } from '../commands/table.js';
import { renamedCommands } from '../config/renamed-commands.js';
import { Statistics } from '../monitoring/node/statistics.js';
import { ClientRegistry } from '../net/connection/client-registry.js';
import { ClientListener } from '../net/connection/listener.js';
import { CommandTable } from '../protocol/catalog/command-table.js';
import { clientLimitsOf } from './client-limits.js';

type Assembled = 'node' | 'clients' | 'commands' | 'access' | 'statistics' | 'clock';

interface ServerParts extends Omit<ServerDeps, Assembled> {
  /** The machine's clock. Commands use the node's clock, which follows the cluster's. */
  readonly clock: Clock;
}

export interface AssembledServer {
  readonly server: Server;
  readonly listener: ClientListener;
}

/**
 * Builds the parts that need no node, so that a `ConfigError` is thrown before the node joins its peers. The returned
 * function completes the server once the node is open.
 */
export function prepareServer(parts: ServerParts): (node: ClusterNode) => AssembledServer {
  const { settings, clock, timers, log } = parts;
  const limits = clientLimitsOf(settings);
  const clients = new ClientRegistry(parts, limits);
  const commands = new CommandTable(commandRows, renamedCommands(settings.config.foreign, commandRows));
  const access = new AccessControl({ settings, commands, clients, clock, timers, log });
  return (node) => {
    const statistics = new Statistics(timers, clients.totals);
    const server = new Server({ ...parts, node, clients, commands, access, statistics, clock: node.clock });
    registerStatusHandler(server);
    registerPlacementHandler(server);
    registerCopiesHandler(server);
    const listener = new ClientListener(parts, clients, server.clientIds, limits, new Dispatcher(server, commands));
    const timeoutUs = 1000 * Math.min(settings.config.requestTimeoutMs, settings.config.peerTimeoutMs);
    node.delays.onLag = (lagUs) => clients.window.adjust(lagUs / timeoutUs);
    receiveJobs(server, listener);
    serveClientLists(server);
    serveClientKills(server);
    serveUnblocks(server);
    return { server, listener };
  };
}
