import { resolve } from 'node:path';
import { isElastic } from '../../cluster/membership/membership.js';
import { ClusterNode } from '../../cluster/node.js';
import type { Log } from '../../cluster/ports/log.js';
import { nodeClock } from '../../cluster/ports/node-clock.js';
import { nodeRandom } from '../../cluster/ports/node-random.js';
import { AccessControl } from '../acl/access-control.js';
import { Dispatcher } from '../commands/dispatch.js';
import { answerStatus } from '../commands/dynamo/dynamo-status.js';
import { FollowerProcess } from '../commands/replication/follower-process.js';
import { receiveScripts } from '../commands/scripting/received-scripts.js';
import { Server } from '../commands/server.js';
import { commandRows, keyFunctions } from '../commands/table.js';
import { cacheBytes } from '../config/cache-bytes.js';
import type { Config } from '../config/config.js';
import { newNames } from '../config/new-names.js';
import { Settings } from '../config/settings.js';
import { readable } from '../config/text-lines.js';
import { commandSetOf } from '../datatypes/key-function.js';
import { LatencyBook } from '../monitoring/node/latency-book.js';
import { LatencySpikes } from '../monitoring/node/latency-spikes.js';
import { Statistics } from '../monitoring/node/statistics.js';
import { WatchedStore } from '../monitoring/node/watched-store.js';
import { ClientRegistry } from '../net/connection/client-registry.js';
import { ClientListener } from '../net/connection/listener.js';
import type { LocalSocket } from '../net/connection/open-ports.js';
import { FaultInjection } from '../net/fault-injection/fault-injection.js';
import { PeerTransport } from '../net/tls/peer-transport.js';
import { TransportSecurity } from '../net/tls/transport-security.js';
import { CommandTable } from '../protocol/catalog/command-table.js';
import { clientLimitsOf } from './client-limits.js';
import type { FileShares } from './file-shares.js';
import { giveBackMemory } from './give-back.js';
import { nodeOptionsOf } from './node-options.js';
import type { OpeningStore } from './open-store.js';

const CLIENT_GRACE_MS = 2_000;

/** A running server. */
export interface RunningServer {
  /** Port for clients. */
  readonly port: number;
  /** Reads the certificate files again, if there are any. The log has the result. */
  reload(): void;
  /** Completes running requests, writes everything to the store and closes it. May be called several times. */
  stop(): Promise<void>;
}

/**
 * Waits for the store, joins the peers and serves clients. Rejects with `StoreError`, `ListenError`, `TlsFault` or `ConfigError`, whose
 * messages are for people. `shutDown` is called when a client asks the process to stop.
 */
export async function runServer(config: Config, opening: OpeningStore, shutDown: () => void): Promise<RunningServer> {
  const { log, timers, files } = opening;
  const settings = withFewerClients(new Settings(config), files, log);
  const security = new TransportSecurity({ clock: nodeClock, timers, log }, settings);
  const latency = new LatencyBook(timers);
  const folderStore = await opening.store;
  const options = { ...nodeOptionsOf(config), commands: commandSetOf(keyFunctions) };
  const isDebugged = config.enableDebugCommand !== 'no';
  let opened: ClusterNode | undefined;
  const faults = isDebugged ? new FaultInjection(timers, () => opened?.membership.nodes() ?? []) : undefined;
  const peerTransport = new PeerTransport({ clock: nodeClock, timers, log }, security);
  const transport = faults?.transport(peerTransport) ?? peerTransport;
  const clock = faults?.clock(nodeClock) ?? nodeClock;
  const world = { clock, timers, random: nodeRandom, transport, latencies: latency, log };
  const limits = clientLimitsOf(settings);
  const clients = new ClientRegistry(world, limits);
  const commands = new CommandTable(commandRows, newNames(config.foreign, commandRows));
  const access = new AccessControl({ settings, commands, clients, clock: nodeClock, timers, log });
  const spikes = new LatencySpikes(nodeClock, () => settings.config.latencyMonitorThreshold);
  const store = new WatchedStore(faults?.store(folderStore) ?? folderStore, spikes, nodeClock);
  const node = await ClusterNode.open(world, store, options);
  // A node that has left and handed everything over has nothing more to do.
  node.transfer?.onGone(shutDown);
  if (isElastic(node.membership)) node.membership.onCopy(shutDown);
  opened = node;
  settings.guardedBy(({ maxmemoryPolicy }, names) =>
    names.includes('maxmemory-policy') && maxmemoryPolicy !== 'noeviction' && node.strict.isOn
      ? 'strict keyspaces lose nothing, so it must be noeviction'
      : undefined,
  );
  settings.onChange((changed) => {
    log.keepFrom(changed.loglevel);
    node.replica.boundMemory(cacheBytes(changed.maxmemory));
  });
  const statistics = new Statistics(timers, clients.totals);
  const server = new Server({
    settings,
    node,
    latency,
    clients,
    commands,
    statistics,
    spikes,
    timers,
    access,
    security,
    clock: node.clock,
    log,
    faults,
    shutDown,
  });
  answerStatus(server);
  const listener = new ClientListener(world, clients, limits, new Dispatcher(server, commands));
  receiveScripts(server, listener);
  // Nobody is to log in here who was deleted while this node was away.
  await node.usersHeard();
  // Clients come last: who gets a PONG finds the console and the metrics too.
  const page = config.consolePort === 0 ? undefined : await openConsole(server, listener);
  const port = await listenForClients(listener, config, security);
  const chosen = config.clientPort === 0 ? { port } : {};
  node.replica.start();
  const secure = config.tlsPort === 0 ? {} : { tlsPort: config.tlsPort };
  const shown = page === undefined ? {} : { consolePort: config.consolePort };
  log.info({ ...chosen, ...secure, ...shown, node: node.membership.self.id }, 'ready to accept connections');
  const follower = new FollowerProcess(server, (socket) => access.trust(listener.adopt(socket).login));
  const givingBack = giveBackMemory(timers, () => node.takeHeldBytes());
  let stopping: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    log.info({}, 'stopping');
    follower.stop();
    givingBack.stop();
    await page?.close();
    await listener.close(CLIENT_GRACE_MS);
    security.close();
    server.close();
    await node.close();
    await store.close();
    latency.close();
    log.info({}, 'stopped; everything is in the store');
  };
  return {
    port,
    reload: () => {
      if (security.isUsed) security.reload('SIGHUP');
      else log.info({}, 'SIGHUP is ignored: without TLS there is nothing to read again');
    },
    stop: () => {
      stopping ??= stop();
      return stopping;
    },
  };
}

/** A node without a console does not even load it. */
async function openConsole(server: Server, listener: ClientListener): Promise<{ close(): Promise<void> }> {
  const { ConsoleServer } = await import('../console/console-server.js');
  return ConsoleServer.open(server, (socket) => listener.adopt(socket));
}

/** As in Redis, `maxclients` is what the limit for open files allows. */
function withFewerClients(settings: Settings, { openMax, clientsMax }: FileShares, log: Log): Settings {
  const { maxclients } = settings.config;
  if (maxclients > clientsMax) {
    settings.change([['maxclients', String(clientsMax)]]);
    log.warn({ asked: maxclients, maxclients: clientsMax, openMax }, "maxclients is lowered: see 'ulimit -n'");
  }
  settings.guardedBy((next, names) =>
    names.includes('maxclients') && next.maxclients > clientsMax
      ? `The operating system is not able to handle the specified number of clients, try with ${clientsMax}`
      : undefined,
  );
  return settings;
}

function localSocketOf({ foreign, dir, tcpBacklog: backlog }: Config): LocalSocket | undefined {
  const { unixsocket = '', unixsocketperm = '0' } = foreign;
  if (unixsocket === '') return undefined;
  // As in Redis, 0 leaves it to the system.
  const mode = Number.parseInt(unixsocketperm, 8) || undefined;
  return { path: resolve(dir, readable(unixsocket)), mode, backlog };
}

/** Returns the port without TLS, if there is one, else the one with TLS. */
async function listenForClients(
  listener: ClientListener,
  config: Config,
  security: TransportSecurity,
): Promise<number> {
  const { bind, tcpBacklog: backlog, port, tlsPort } = config;
  const local = localSocketOf(config);
  if (local !== undefined) await listener.listenLocally(local);
  // As in Redis, there may be only that.
  if (local !== undefined && port === 0 && tlsPort === 0) return 0;
  if (tlsPort !== 0) await listener.listen({ bind, port: tlsPort, backlog, door: security.clients });
  return port === 0 && tlsPort !== 0 ? tlsPort : listener.listen({ bind, port, backlog });
}
