import { randomBytes } from 'node:crypto';
import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';
import type { Log } from '../../cluster/ports/log.js';
import type { Timers } from '../../cluster/ports/timers.js';
import type { AccessControl } from '../acl/access-control.js';
import type { Config } from '../config/config.js';
import type { Settings } from '../config/settings.js';
import { Following } from '../migration/from-redis/following.js';
import { AllNodes } from '../monitoring/cluster/all-nodes.js';
import { Insight } from '../monitoring/cluster/insight.js';
import { AnswerTimes } from '../monitoring/node/answer-times.js';
import { DiskMeter } from '../monitoring/node/disk-meter.js';
import type { HotKeys } from '../monitoring/node/hot-keys.js';
import type { LatencyBook } from '../monitoring/node/latency-book.js';
import type { LatencySpikes } from '../monitoring/node/latency-spikes.js';
import { LoopWatch } from '../monitoring/node/loop-watch.js';
import { MemoryMeter } from '../monitoring/node/memory-meter.js';
import { Monitors } from '../monitoring/node/monitors.js';
import { SlowLog } from '../monitoring/node/slow-log.js';
import type { Statistics } from '../monitoring/node/statistics.js';
import { ClientPause } from '../net/admission/client-pause.js';
import { evictBy } from '../net/admission/eviction.js';
import { WaitingWrites } from '../net/admission/waiting-writes.js';
import type { ClientRegistry } from '../net/connection/client-registry.js';
import type { FaultInjection } from '../net/fault-injection/fault-injection.js';
import type { TransportSecurity } from '../net/tls/transport-security.js';
import { KeyspaceEvents } from '../notifications/keyspace-events/keyspace-events.js';
import { Subscribers } from '../notifications/pubsub/subscribers.js';
import { TrackedClients } from '../notifications/tracking/tracked-clients.js';
import type { CommandTable } from '../protocol/catalog/command-table.js';
import { Saves } from './saves.js';

/** The parts of a server. */
export interface ServerParts {
  readonly settings: Settings;
  readonly node: ClusterNode;
  readonly latency: LatencyBook;
  readonly clients: ClientRegistry;
  readonly commands: CommandTable;
  readonly statistics: Statistics;
  readonly spikes: LatencySpikes;
  readonly timers: Timers;
  readonly access: AccessControl;
  readonly security: TransportSecurity;
  readonly clock: Clock;
  readonly log: Log;
  /** The faults that `DEBUG` can cause. Undefined if `enable-debug-command` is `no`. */
  readonly faults: FaultInjection | undefined;
  /** Begins to stop the process, which also closes the connections. */
  readonly shutDown: () => void;
}

/** Everything that a command can reach. There is one in a process. */
export class Server {
  /** The present options. `CONFIG SET` replaces the whole frozen object. */
  config: Config;
  readonly settings: Settings;
  readonly node: ClusterNode;
  readonly latency: LatencyBook;
  readonly clients: ClientRegistry;
  readonly commands: CommandTable;
  readonly statistics: Statistics;
  readonly access: AccessControl;
  readonly security: TransportSecurity;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly faults: FaultInjection | undefined;
  readonly shutDown: () => void;
  readonly startedMs: number;
  readonly slowLog: SlowLog;
  readonly spikes: LatencySpikes;
  readonly times: AnswerTimes;
  /** What `HOTKEYS` has counted, or counts. */
  hotKeys: HotKeys | undefined = undefined;
  /** Keys that the last dump file for `redis-cli --rdb` could not hold completely. */
  lastDumpInexactKeys = 0;
  readonly monitors: Monitors;
  readonly subscribers: Subscribers;
  readonly tracking: TrackedClients;
  readonly events: KeyspaceEvents;
  readonly memory: MemoryMeter;
  readonly disk: DiskMeter;
  readonly pause: ClientPause;
  readonly following: Following;
  readonly waitingWrites: WaitingWrites;
  readonly saves: Saves;
  readonly allNodes: AllNodes;
  readonly insight: Insight;
  readonly #loopWatch: LoopWatch;
  /** 40 hex digits, different for each start. */
  readonly runId = randomBytes(20).toString('hex');

  constructor(parts: ServerParts) {
    this.settings = parts.settings;
    this.config = parts.settings.config;
    this.node = parts.node;
    this.following = new Following(parts.node.following, parts.clients);
    const applyEviction = (): void => evictBy(this.node, this.config, this.following.id !== undefined);
    applyEviction();
    this.following.onChange(applyEviction);
    parts.settings.onChange((config) => {
      this.config = config;
      applyEviction();
    });
    this.latency = parts.latency;
    this.clients = parts.clients;
    this.commands = parts.commands;
    this.statistics = parts.statistics;
    this.access = parts.access;
    this.security = parts.security;
    this.clock = parts.clock;
    this.timers = parts.timers;
    this.log = parts.log;
    this.faults = parts.faults;
    this.shutDown = parts.shutDown;
    this.startedMs = parts.clock.nowMs();
    if (this.config.clusterUsers) parts.access.share(parts.node);
    this.pause = new ClientPause(parts.clock, parts.timers);
    this.waitingWrites = new WaitingWrites(parts, parts.node.writes, () => this.config.requestTimeoutMs);
    this.memory = new MemoryMeter(parts.node, parts.clients);
    this.disk = new DiskMeter(this.config.dir, parts.timers);
    this.saves = new Saves(parts.node, parts.clock);
    this.allNodes = new AllNodes(parts.node, parts.timers, parts.log);
    this.slowLog = new SlowLog(parts.clock, () => this.config.slowlogMaxLen);
    this.insight = new Insight({ ...parts, disk: this.disk }, this.slowLog, this.allNodes);
    this.spikes = parts.spikes;
    this.#loopWatch = new LoopWatch(parts.settings, parts.spikes, parts.clock, parts.timers);
    this.times = new AnswerTimes(parts.settings, parts.latency, this.slowLog, this.spikes);
    this.monitors = new Monitors(parts.clock);
    this.subscribers = new Subscribers((topics) => parts.node.messages.changed(topics));
    parts.node.messages.serve(this.subscribers);
    this.events = new KeyspaceEvents(parts, this.subscribers);
    this.tracking = new TrackedClients({
      timers: parts.timers,
      writes: parts.node.tracking,
      clients: parts.clients,
      commands: parts.commands,
      keysMax: () => this.config.trackingTableMaxKeys,
      commitNow: () => parts.node.commitNow(),
    });
  }

  /** Stops the server's own work. Whoever made the parts has to stop those. */
  close(): void {
    this.#loopWatch.close();
    this.insight.close();
    this.disk.close();
    this.pause.end();
    this.waitingWrites.end();
    this.statistics.close();
  }

  /** Resets all counts and measurements (`CONFIG RESETSTAT`). */
  resetStatistics(): void {
    this.times.slotLoads?.reset();
    this.statistics.reset(this.commands);
    this.latency.reset();
    this.insight.history.own.countsWereReset();
    this.access.resetCounts();
    this.security.resetCounts();
    this.clients.totals.reset();
    this.node.counters.reset();
    this.node.replica.expiry.reset();
    this.node.evictor.evicted = 0;
  }
}
