import type { ClientPorts } from '../../cluster/membership/client-ports.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';
import type { Log } from '../../cluster/ports/log.js';
import type { Random } from '../../cluster/ports/random.js';
import type { Timers } from '../../cluster/ports/timers.js';
import type { AccessControl } from '../acl/access-control.js';
import type { Config } from '../config/config.js';
import type { Settings } from '../config/settings.js';
import { BackupTimes } from '../migration/backups/backup-times.js';
import { Following } from '../migration/from-redis/following.js';
import { ClusterReports } from '../monitoring/cluster/cluster-reports.js';
import { ScatterGather } from '../monitoring/cluster/scatter-gather.js';
import { ClientSurvey } from '../monitoring/node/client-survey.js';
import { CommandTimings } from '../monitoring/node/command-timings.js';
import { DiskMeter } from '../monitoring/node/disk-meter.js';
import { EventLoopMonitor } from '../monitoring/node/event-loop-monitor.js';
import type { Host } from '../monitoring/node/host.js';
import type { HotKeys } from '../monitoring/node/hot-keys.js';
import type { LatencyRegistry } from '../monitoring/node/latency-registry.js';
import type { LatencySpikes } from '../monitoring/node/latency-spikes.js';
import { LostPeers } from '../monitoring/node/lost-peers.js';
import { MemoryMeter } from '../monitoring/node/memory-meter.js';
import { Monitors } from '../monitoring/node/monitors.js';
import { SlowLog } from '../monitoring/node/slow-log.js';
import type { Statistics } from '../monitoring/node/statistics.js';
import { ClientPause } from '../net/admission/client-pause.js';
import { configureEviction } from '../net/admission/eviction.js';
import { memoryBackpressure, WriteBackpressure } from '../net/admission/write-backpressure.js';
import { ClientIds } from '../net/cluster-clients/client-ids.js';
import { PeerClients } from '../net/cluster-clients/peer-clients.js';
import type { ClientRegistry } from '../net/connection/client-registry.js';
import type { FaultInjection } from '../net/fault-injection/fault-injection.js';
import type { TransportSecurity } from '../net/tls/transport-security.js';
import { KeyspaceEvents } from '../notifications/keyspace-events/keyspace-events.js';
import { Subscribers } from '../notifications/pubsub/subscribers.js';
import { RedirectReceiver } from '../notifications/tracking/redirect-receiver.js';
import { RedirectSender } from '../notifications/tracking/redirect-sender.js';
import { TrackedClients } from '../notifications/tracking/tracked-clients.js';
import type { CommandTable } from '../protocol/catalog/command-table.js';
import { Scripting } from '../scripting/scripting.js';
import { newSearchCounters } from '../search/coordination/counters.js';
import { Search } from '../search/search.js';
import { LongValues } from './long-values.js';
import { Saves } from './saves/saves.js';
import { UnsavedChanges } from './saves/unsaved-changes.js';

/** The components that a `Server` is built from. */
export interface ServerDeps {
  /** Given if it was warmed up before the node opened. */
  readonly scripting?: Scripting;
  readonly settings: Settings;
  readonly node: ClusterNode;
  readonly latency: LatencyRegistry;
  readonly clients: ClientRegistry;
  readonly commands: CommandTable;
  readonly statistics: Statistics;
  readonly spikes: LatencySpikes;
  readonly timers: Timers;
  readonly access: AccessControl;
  readonly security: TransportSecurity;
  readonly clock: Clock;
  readonly random: Random;
  readonly host: Host;
  readonly log: Log;
  /** Fault injection for `DEBUG`. Undefined if `enable-debug-command` is `no`. */
  readonly faults: FaultInjection | undefined;
  /** Starts the process shutdown, which also closes the connections. */
  readonly shutDown: () => void;
}

/** The state and services available to command handlers. */
export class Server {
  /** The current options. `CONFIG SET` replaces the whole frozen object. */
  config: Config;
  readonly settings: Settings;
  readonly node: ClusterNode;
  readonly latency: LatencyRegistry;
  readonly clients: ClientRegistry;
  readonly commands: CommandTable;
  readonly statistics: Statistics;
  readonly access: AccessControl;
  readonly security: TransportSecurity;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly faults: FaultInjection | undefined;
  readonly shutDown: () => void;
  readonly startedMs: number;
  readonly slowLog: SlowLog;
  readonly spikes: LatencySpikes;
  readonly times: CommandTimings;
  /** The current or most recent `HOTKEYS` tracking session. */
  hotKeys: HotKeys | undefined = undefined;
  /** The master that this node's Sentinel port names, if that is another node. */
  sentinelMaster: { readonly host: string; readonly ports: ClientPorts } | undefined = undefined;
  /** Number of keys that the last dump for `redis-cli --rdb` could not represent exactly. */
  lastDumpInexactKeys = 0;
  readonly monitors: Monitors;
  readonly subscribers: Subscribers;
  readonly tracking: TrackedClients;
  readonly events: KeyspaceEvents;
  readonly clientSurvey: ClientSurvey;
  readonly longValues: LongValues;
  readonly memory: MemoryMeter;
  readonly disk: DiskMeter;
  readonly lostPeers: LostPeers;
  readonly pause: ClientPause;
  readonly following: Following;
  readonly backupTimes: BackupTimes;
  readonly waitingWrites: WriteBackpressure;
  readonly waitingForMemory: WriteBackpressure;
  readonly saves: Saves;
  readonly unsaved: UnsavedChanges;
  /** The runs of `BGREWRITEAOF`. */
  readonly flushes: Saves;
  readonly scripting: Scripting;
  readonly search: Search;
  readonly clientIds: ClientIds;
  readonly peerClients: PeerClients;
  readonly allNodes: ScatterGather;
  readonly insight: ClusterReports;
  readonly #loopWatch: EventLoopMonitor;
  readonly #redirectSender: RedirectSender;
  readonly #redirectReceiver: RedirectReceiver;
  /** 40 random hex digits, regenerated on every start. */
  readonly runId: string;

  constructor(deps: ServerDeps) {
    this.settings = deps.settings;
    this.config = deps.settings.config;
    this.node = deps.node;
    this.backupTimes = new BackupTimes(deps.node.following);
    this.following = new Following(deps.node.following, deps.clients);
    const applyEviction = (): void => configureEviction(this.node, this.config, this.following.id !== undefined);
    applyEviction();
    this.following.onChange(applyEviction);
    deps.settings.onChange((config) => {
      this.config = config;
      applyEviction();
    });
    this.latency = deps.latency;
    this.clients = deps.clients;
    this.commands = deps.commands;
    this.statistics = deps.statistics;
    this.access = deps.access;
    this.security = deps.security;
    this.clock = deps.clock;
    this.timers = deps.timers;
    this.random = deps.random;
    this.runId = deps.random.bytes(20).toString('hex');
    this.log = deps.log;
    this.faults = deps.faults;
    this.shutDown = deps.shutDown;
    this.startedMs = deps.clock.nowMs();
    if (this.config.clusterUsers) deps.access.enableReplication(deps.node);
    this.pause = new ClientPause(deps.clock, deps.node.clientTimers);
    this.waitingWrites = new WriteBackpressure(deps, deps.node.writes, () => this.config.requestTimeoutMs);
    this.waitingForMemory = memoryBackpressure(deps, deps.node.replica, () => this.config.requestTimeoutMs);
    this.clientSurvey = new ClientSurvey(deps.node, deps.clients);
    this.longValues = new LongValues(deps.node);
    this.memory = new MemoryMeter(deps.node, () => this.config.maxmemory);
    deps.statistics.onSample = () => this.memory.samplePeak();
    this.disk = new DiskMeter(deps.host, deps.timers);
    this.lostPeers = new LostPeers(deps.node, deps.host, deps.log);
    this.saves = new Saves(deps.clock);
    this.flushes = new Saves(deps.clock);
    this.scripting = deps.scripting ?? new Scripting(deps.timers, deps.host.cpuUs);
    deps.node.scripts.onFlush = () => this.scripting.engine.reset();
    this.search = new Search(deps);
    this.allNodes = new ScatterGather(deps.node, deps.timers, deps.log);
    this.unsaved = new UnsavedChanges({
      node: deps.node,
      allNodes: this.allNodes,
      timers: deps.timers,
      runId: this.runId,
      databaseCount: this.config.databases,
      writeCommands: () => deps.statistics.writeCommands(deps.commands),
    });
    this.slowLog = new SlowLog(deps.clock, () => this.config.slowlogMaxLen);
    this.insight = new ClusterReports({ ...deps, disk: this.disk }, this.slowLog, this.allNodes);
    this.spikes = deps.spikes;
    this.#loopWatch = new EventLoopMonitor(deps.settings, deps.spikes, deps.clock, deps.timers);
    this.times = new CommandTimings(deps.settings, deps.latency, this.slowLog, this.spikes);
    this.monitors = new Monitors(deps.clock);
    this.subscribers = new Subscribers((topics) => deps.node.pubSub.changed(topics));
    deps.node.pubSub.serve(this.subscribers);
    this.events = new KeyspaceEvents(deps, this.subscribers);
    this.clientIds = new ClientIds(deps.clock, deps.node.membership);
    this.peerClients = new PeerClients(deps.node, deps.clients);
    this.#redirectSender = new RedirectSender(deps.timers, this.peerClients, () => this.clientIds.next());
    this.#redirectReceiver = new RedirectReceiver(deps.timers, deps.clients, this.peerClients, deps.node.peers);
    this.tracking = new TrackedClients({
      timers: deps.timers,
      writes: deps.node.tracking,
      clients: deps.clients,
      redirects: this.#redirectSender,
      commands: deps.commands,
      keysMax: () => this.config.trackingTableMaxKeys,
      commitNow: () => deps.node.commitNow(),
    });
    deps.node.tracking.keysMax = () => this.config.trackingTableMaxKeys;
    deps.settings.onChange(() => this.tracking.evictKeys());
  }

  /** Stops the server's background work. The injected components must be stopped by their owner. */
  close(): void {
    this.#loopWatch.close();
    this.#redirectSender.close();
    this.#redirectReceiver.close();
    this.insight.close();
    this.search.close();
    this.disk.close();
    this.unsaved.close();
    this.lostPeers.close();
    this.pause.end();
    this.waitingForMemory.end();
    this.waitingWrites.end();
    this.statistics.close();
  }

  /** Resets all counts and measurements (`CONFIG RESETSTAT`). */
  resetStatistics(): void {
    this.times.slotStats?.reset();
    this.statistics.reset(this.commands);
    this.latency.reset();
    this.memory.resetPeak();
    this.insight.history.local.onCountersReset();
    this.access.resetCounts();
    this.security.resetCounts();
    this.clients.totals.reset();
    this.node.counters.reset();
    Object.assign(this.search.coordinator.counters, newSearchCounters());
    this.node.replica.expiry.reset();
    this.node.evictor.evicted = 0;
    this.node.scripts.evicted = 0;
  }
}
