import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isElastic } from '../../cluster/membership/membership.js';
import { ClusterNode } from '../../cluster/node.js';
import type { Log } from '../../cluster/ports/log.js';
import { onLongWork } from '../../cluster/ports/long-work.js';
import { nodeClock } from '../../cluster/ports/node-clock.js';
import { nodeRandom } from '../../cluster/ports/node-random.js';
import type { Unready } from '../../cluster/services/readiness.js';
import { FollowerProcess } from '../commands/replication/follower-process.js';
import { inspectDumpAtStart } from '../commands/saves/save-dump.js';
import type { Server } from '../commands/server.js';
import { keyFunctions } from '../commands/table.js';
import { cacheBytes } from '../config/cache-bytes.js';
import type { Config } from '../config/config.js';
import { Settings } from '../config/settings.js';
import { dataDirOf } from '../config/storage.js';
import { decodeUtf8 } from '../config/text-lines.js';
import type { ConsoleServer, EarlyServer } from '../console/console-server.js';
import type { ReadinessCheck } from '../console/probes.js';
import { commandSetOf } from '../datatypes/key-function.js';
import { nodeHost } from '../monitoring/node/host.js';
import { LatencyRegistry } from '../monitoring/node/latency-registry.js';
import { LatencySpikes } from '../monitoring/node/latency-spikes.js';
import { TimedStore } from '../monitoring/node/timed-store.js';
import type { ClientSocket } from '../net/connection/connection.js';
import type { ClientListener } from '../net/connection/listener.js';
import type { LocalSocket } from '../net/connection/open-ports.js';
import { FaultInjection } from '../net/fault-injection/fault-injection.js';
import { PeerTransport } from '../net/tls/peer-transport.js';
import { SiteTransport } from '../net/tls/site-transport.js';
import { TransportSecurity } from '../net/tls/transport-security.js';
import { Scripting } from '../scripting/scripting.js';
import { warmUpLua } from '../scripting/warm-up.js';
import type { SentinelServer } from '../sentinel/sentinel-server.js';
import { prepareServer } from './assemble-server.js';
import { checkEvictionAtStart, evictionGuard } from './eviction-guards.js';
import type { FileBudget } from './file-budget.js';
import { limitInliningInCluster } from './inlining.js';
import { nodeOptionsOf } from './node-options.js';
import type { OpeningStore } from './open-store.js';
import { startBufferLimiter, startIdleCollector, startMemoryReclaimer } from './reclaim-memory.js';
import { reloadFiles } from './reload-files.js';
import { siteOptionsOf } from './site-options.js';

const CLIENT_GRACE_MS = 2_000;
const SECRET_CHECK_MS = 1_000;
const STARTING: Unready = { state: 'starting', reason: 'this node is loading its data or waiting for its seeds' };

/** What only `start()` gives a node. */
export interface Embedding {
  /** Receives the fault injection before any peer is connected, even if `DEBUG` is disabled. */
  takeFaults(faults: FaultInjection): void;
  /** See `NodeOptions.advancedMs`. */
  readonly advancedMs: number;
}

export interface RunningServer {
  readonly node: ClusterNode;
  /** Port for clients. */
  readonly port: number;
  /** Serves a client of the process itself, which may run any command without logging in. */
  adoptTrusted(socket: ClientSocket): void;
  /** Reloads the TLS files and the ACL file, if any, and logs the result. */
  reload(): void;
  /**
   * Goes on serving for `drainMs` (default `shutdown-drain-ms`), completes running requests, writes everything to the
   * store and closes it. May be called several times.
   */
  stop(drainMs?: number): Promise<void>;
}

/**
 * Waits for the store, joins the peers and serves clients. Rejects with `StoreError`, `ListenError`, `TlsError` or
 * `ConfigError`, whose messages are user-facing. `shutDown` is called when a client asks the process to stop.
 */
export async function runServer(
  config: Config,
  opening: OpeningStore,
  shutDown: () => void,
  embedding?: Embedding,
): Promise<RunningServer> {
  const { log, timers, files } = opening;
  const settings = capMaxClients(new Settings(config), files, log);
  const security = new TransportSecurity({ clock: nodeClock, timers, log }, settings);
  const latency = new LatencyRegistry(timers);
  let checkReadiness: ReadinessCheck = () => STARTING;
  // Open the console port first, so that the probes answer during a long start.
  const webConsole = await openConsole({ clock: nodeClock, config, log, security }, () => checkReadiness());
  const site = await siteOptionsOf(settings, new SiteTransport({ clock: nodeClock, log }, security), log);
  const diskStore = await opening.store;
  await checkEvictionAtStart(config, diskStore);
  const host = nodeHost(dataDirOf(config));
  const options = { ...nodeOptionsOf(config, log), site, cpuUs: host.cpuUs, commands: commandSetOf(keyFunctions) };
  const isDebugEnabled = config.enableDebugCommand !== 'no';
  let opened: ClusterNode | undefined;
  const faults =
    isDebugEnabled || embedding ? new FaultInjection(timers, () => opened?.membership.nodes() ?? []) : undefined;
  if (faults !== undefined) embedding?.takeFaults(faults);
  const peerTransport = new PeerTransport({ clock: nodeClock, timers, log }, security);
  const transport = faults?.transport(peerTransport) ?? peerTransport;
  const clock = faults?.clock(nodeClock) ?? nodeClock;
  const world = { clock, timers, random: nodeRandom, transport, latencies: latency, log };
  const spikes = new LatencySpikes(nodeClock, () => settings.config.latencyMonitorThreshold);
  const scripting = new Scripting(timers, host.cpuUs);
  // This blocks, so it must end before peers send requests.
  warmUpLua(scripting.engine);
  const assemble = prepareServer({
    ...world,
    scripting,
    clock: nodeClock,
    host,
    settings,
    latency,
    spikes,
    security,
    faults: isDebugEnabled ? faults : undefined,
    shutDown,
  });
  const store = new TimedStore(faults?.store(diskStore) ?? diskStore, spikes, nodeClock);
  const node = await ClusterNode.open(world, store, { ...options, advancedMs: embedding?.advancedMs });
  // Shut down once the node has left the cluster and handed over all its data.
  node.rebalancer?.onGone(shutDown);
  if (isElastic(node.membership)) node.membership.onDuplicate(shutDown);
  opened = node;
  const stopAnnouncing = onLongWork(node.expectWork);
  limitInliningInCluster(node.membership);
  settings.addGuard(evictionGuard(node));
  settings.onChange((changed) => {
    log.setLogLevel(changed.loglevel);
    node.replica.setMemoryLimit(cacheBytes(changed.maxmemory));
  });
  const { server, listener } = assemble(node);
  await node.whenClusterKnown();
  // Sync the ACL users first, so that a user deleted while this node was down cannot log in.
  await node.whenUsersSynced();
  await inspectDumpAtStart(server);
  // Open the client port last, so that a PONG implies that the console and metrics are up too.
  webConsole?.serve(server, (socket) => listener.adopt(socket));
  const sentinel = await openSentinel(server, () => checkReadiness());
  const port = await listenForClients(listener, config, security);
  const chosen = config.clientPort === 0 ? { port } : {};
  node.replica.lifecycle.start();
  checkReadiness = () => node.readiness.check();
  sentinel?.readinessChanged();
  const secure = config.tlsPort === 0 ? {} : { tlsPort: config.tlsPort };
  const shown = webConsole === undefined ? {} : { consolePort: config.consolePort };
  log.info({ ...chosen, ...secure, ...shown, node: node.membership.self.id }, 'ready to accept connections');
  // Test harnesses wait for Redis's exact words, and those written for Cartwheel for the line above.
  for (const kind of listenerKindsOf(config)) log.info({}, `Ready to accept connections ${kind}`);
  const adoptTrusted = (socket: ClientSocket): void => server.access.trust(listener.adopt(socket).login);
  const follower = new FollowerProcess(server, adoptTrusted);
  const reclaimer = startMemoryReclaimer(timers, () => node.takeHeldBytes());
  const limiter = startBufferLimiter(timers, () => node.replica.memoryBytesMax);
  const collector = startIdleCollector(timers, host.cpuUs);
  // Handshakes are rare, and an operator needs the result of a reload in the log before the next step.
  const secretCheck = timers.every(SECRET_CHECK_MS, () => void options.secrets());
  let stopping: Promise<void> | undefined;
  const stop = async (drainMs: number): Promise<void> => {
    log.info({}, 'stopping');
    node.readiness.isStopping = true;
    sentinel?.readinessChanged();
    if (drainMs > 0) await pause(drainMs);
    follower.stop();
    reclaimer.stop();
    limiter.stop();
    collector.stop();
    secretCheck.stop();
    webConsole?.stopServing();
    await Promise.all([server.saves.close(), listener.close(CLIENT_GRACE_MS)]);
    await sentinel?.close();
    await node.drain();
    server.close();
    stopAnnouncing();
    await node.close();
    await store.close();
    await webConsole?.close();
    security.close();
    latency.close();
    log.info({}, config.storage === 'memory' ? 'stopped' : 'stopped; everything is in the store');
  };
  return {
    node,
    port,
    adoptTrusted,
    reload: () => reloadFiles(server),
    stop: (drainMs = server.config.shutdownDrainMs) => {
      stopping ??= stop(drainMs);
      return stopping;
    },
  };
}

/** Imported lazily, so that a node without a console never loads its code. */
async function openConsole(server: EarlyServer, checkReadiness: ReadinessCheck): Promise<ConsoleServer | undefined> {
  if (server.config.consolePort === 0) return undefined;
  const { ConsoleServer } = await import('../console/console-server.js');
  return ConsoleServer.open(server, checkReadiness);
}

async function openSentinel(server: Server, checkReadiness: ReadinessCheck): Promise<SentinelServer | undefined> {
  if (server.config.sentinelPort === 0) return undefined;
  const { SentinelServer } = await import('../sentinel/sentinel-server.js');
  const sentinel = new SentinelServer(server, checkReadiness);
  await sentinel.listen();
  return sentinel;
}

/** As in Redis, `maxclients` is capped by the open-file limit. */
function capMaxClients(settings: Settings, { openMax, clientsMax }: FileBudget, log: Log): Settings {
  const { maxclients } = settings.config;
  if (maxclients > clientsMax) {
    settings.change([['maxclients', String(clientsMax)]]);
    log.warn({ asked: maxclients, maxclients: clientsMax, openMax }, "maxclients is lowered: see 'ulimit -n'");
  }
  settings.addGuard((next, names) =>
    names.includes('maxclients') && next.maxclients > clientsMax
      ? `The operating system is not able to handle the specified number of clients, try with ${clientsMax}`
      : undefined,
  );
  return settings;
}

function localSocketOf({ foreign, dir, tcpBacklog: backlog }: Config): LocalSocket | undefined {
  const { unixsocket = '', unixsocketperm = '0' } = foreign;
  if (unixsocket === '') return undefined;
  // As in Redis, 0 keeps the system's default permissions.
  const mode = Number.parseInt(unixsocketperm, 8) || undefined;
  return { path: resolve(dir, decodeUtf8(unixsocket)), mode, backlog };
}

function listenerKindsOf(config: Config): string[] {
  const others = [...(localSocketOf(config) ? ['unix'] : []), ...(config.tlsPort === 0 ? [] : ['tls'])];
  return config.port === 0 && others.length > 0 ? others : ['tcp', ...others];
}

/** Returns the plaintext port if there is one, otherwise the TLS port. */
async function listenForClients(
  listener: ClientListener,
  config: Config,
  security: TransportSecurity,
): Promise<number> {
  const { bind, tcpBacklog: backlog, port, tlsPort } = config;
  const local = localSocketOf(config);
  if (local !== undefined) await listener.listenUnix(local);
  // As in Redis, the Unix socket may be the only listener.
  if (local !== undefined && port === 0 && tlsPort === 0) return 0;
  if (tlsPort !== 0) await listener.listen({ bind, port: tlsPort, backlog, acceptor: security.clients });
  return port === 0 && tlsPort !== 0 ? tlsPort : listener.listen({ bind, port, backlog });
}
