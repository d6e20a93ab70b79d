import type { Core } from './assembly/core.js';
import { NodeLifecycle } from './assembly/node-lifecycle.js';
import { assembleNode, type NodeParts } from './assembly/node-parts.js';
import type { AdaptiveThrottle, ThrottleStats } from './background/adaptive-throttle.js';
import type { DelayMeter } from './background/slowness/delay-meter.js';
import { SampledStore } from './background/slowness/sampled-store.js';
import type { SlowDetector } from './background/slowness/slow-detector.js';
import type { Throttle } from './background/throttle.js';
import type { OneRowCache } from './collections/one-row.js';
import type { Counters } from './counters.js';
import { Anchors } from './executor/anchors.js';
import type { SpanningPrefix } from './executor/spanning-prefixes.js';
import type { Failure } from './failure.js';
import type { PortRegistry } from './membership/client-ports.js';
import type { ClientTimers } from './membership/clocks/client-timers.js';
import type { WallClock } from './membership/clocks/wall-clock.js';
import type { Membership } from './membership/membership.js';
import type { Peers } from './membership/peers.js';
import type { NodeOptions } from './options.js';
import type { PathCounts } from './paths.js';
import type { KeyspaceAgreement } from './placement/keyspaces/keyspace-agreement.js';
import type { Keyspaces } from './placement/keyspaces/keyspaces.js';
import type { QuorumChanges } from './placement/keyspaces/quorum-changes.js';
import type { PlacementPatterns } from './placement/placement-patterns.js';
import type { Routes } from './placement/routes.js';
import type { LongWorkListener } from './ports/long-work.js';
import type { Store, StoreRow } from './ports/store.js';
import type { World } from './ports/world.js';
import type { QuorumDependencies } from './quorum/dependencies.js';
import type { LeaderSelection } from './quorum/eligibility/leader-selection.js';
import type { LeaderView } from './quorum/eligibility/leader-view.js';
import { placementOf } from './quorum/key-placement.js';
import type { WritesInFlight } from './quorum/writes-in-flight.js';
import type { AntiEntropy } from './repair/anti-entropy/anti-entropy.js';
import type { HintedHandoff } from './repair/handoff/hinted-handoff.js';
import type { TransferProgress } from './repair/rebalance/progress.js';
import type { Rebalancer } from './repair/rebalance/rebalancer.js';
import type { FieldListener } from './repair/tombstones/field-notifier.js';
import type { PartitionValidator } from './repair/tombstones/partition-validator.js';
import type { TombstoneReaper } from './repair/tombstones/tombstone-reaper.js';
import type { Databases } from './replicated-config/databases/databases.js';
import type { FlushSweep } from './replicated-config/databases/flush-sweep.js';
import type { IndexDefinitions } from './replicated-config/index-definitions.js';
import type { LocalConfig } from './replicated-config/local-config.js';
import type { ReplicatedConfig } from './replicated-config/replicated-config.js';
import type { ScriptRegistry } from './replicated-config/script-registry.js';
import type { Address } from './ring/address.js';
import type { NodeId } from './ring/ring.js';
import type { ProgramDecoder } from './routing/serve-programs.js';
import type { Session } from './routing/session.js';
import type { Backfill } from './services/backfill.js';
import type { BlockedClients } from './services/blocking/blocked-clients.js';
import type { KeyVersions } from './services/blocking/key-versions.js';
import type { Copies } from './services/copies.js';
import type { DerivedData } from './services/derived-data.js';
import type { Evictor } from './services/eviction/evictor.js';
import { inspectReplicas, type ReplicaState } from './services/inspect-replicas.js';
import type { ClusterPubSub } from './services/pubsub/cluster-pubsub.js';
import type { Readiness } from './services/readiness.js';
import { countKeys } from './services/scan/key-count.js';
import type { KeyspaceWalk } from './services/scan/keyspace-walk.js';
import type { Leadership } from './services/scan/leadership.js';
import type { TimeAdvance } from './services/time-advance.js';
import type { Tracking } from './services/tracking/tracking.js';
import { type WaitOptions, waitForReplicas } from './services/wait-for-replicas.js';
import type { Sites } from './sites/sites.js';
import { loadStartupState } from './startup.js';
import { syncStore } from './storage/disk/sync-store.js';
import type { Replica } from './storage/replica/replica.js';
import type { Strict } from './strict/strict.js';
import type { ContextTokens } from './versioning/context-token.js';
import type { HybridClock } from './versioning/hybrid-clock.js';
import type { Queries } from './wire/queries.js';

/** A Dynamo node, as the server sees it. `assembly/` constructs, starts and stops its components. */
export class ClusterNode {
  readonly membership: Membership;
  readonly patterns: PlacementPatterns;
  readonly keyspaces: Keyspaces;
  /** Detects nodes whose keyspace configuration differs from this node's. */
  readonly keyspaceAgreement: KeyspaceAgreement;
  readonly quorumChanges: QuorumChanges;
  /** Tracks flushes and swaps, and maps clients' database numbers to stored databases. */
  readonly databases: Databases;
  /** Reclaims the disk space of flushed keys. */
  readonly flushSweep: FlushSweep;
  /** The client ports of all nodes. */
  readonly portRegistry: PortRegistry;
  /** Maps each partition to the nodes that currently serve it. */
  readonly routes: Routes;
  readonly tokens: ContextTokens;
  readonly counters: Counters;
  readonly paths: PathCounts;
  /** The wall clock used for expiry and for all times reported to clients. */
  readonly clock: WallClock;
  /** The clock used to order versions and to measure their age. */
  readonly hybridClock: HybridClock;
  readonly clientTimers: ClientTimers;
  readonly timeAdvance: TimeAdvance;
  readonly replica: Replica;
  readonly derived: DerivedData;
  /** Tracks writes in flight, to apply backpressure to clients. */
  readonly writes: WritesInFlight;
  /** Hinted handoff: writes held for unreachable nodes. */
  readonly hints: HintedHandoff;
  readonly reaper: TombstoneReaper;
  /** Evicts keys when the node exceeds its memory limit. */
  readonly evictor: Evictor;
  readonly validator: PartitionValidator;
  /** Moves partitions when the membership changes. Undefined if the membership is static. */
  readonly rebalancer: Rebalancer | undefined;
  /** Compares this node's replicas with those of others, and repairs what differs. */
  readonly antiEntropy: AntiEntropy;
  readonly peers: Peers;
  /** Writes imported data into an empty database. */
  readonly backfill: Backfill;
  /** Iterates over all keys in the cluster. */
  readonly walk: KeyspaceWalk;
  /** Clients blocked on keys: this node's clients, and those waiting on keys that this node leads. */
  readonly blockedClients: BlockedClients;
  readonly keyVersions: KeyVersions;
  /** Tracks written keys for client-side caching. */
  readonly tracking: Tracking;
  readonly pubSub: ClusterPubSub;
  /** The scripts that clients have sent. */
  readonly scripts: ScriptRegistry;
  /** Function libraries (`FUNCTION LOAD`). */
  readonly libraries: ReplicatedConfig;
  /** The definitions of search indexes (`FT.CREATE`). */
  readonly indexDefinitions: IndexDefinitions;
  /** ACL users that were changed at runtime. */
  readonly users: ReplicatedConfig;
  /** ACL users from this node's configuration. */
  readonly configuredUsers: LocalConfig;
  /** The source and progress of replication from an external Redis server, and the times of scheduled backups. */
  readonly following: ReplicatedConfig;
  readonly strict: Strict;
  /** Replication to other sites. Undefined unless `NodeOptions.site` is set. */
  readonly sites: Sites | undefined;
  readonly readiness: Readiness;
  readonly delays: DelayMeter;
  readonly slowness: SlowDetector;
  /** Which nodes have a complete copy of each partition. */
  readonly copies: Copies;
  /** The partitions that this node reports as its own when a client queries every node. */
  readonly leadership: Leadership;
  /** Handlers for queries from other nodes. */
  readonly queries: Queries;
  readonly oneRows: Pick<OneRowCache, 'read'>;
  readonly anchors: Anchors;
  readonly #parts: NodeParts;
  readonly #lifecycle: NodeLifecycle;
  readonly #quorum: QuorumDependencies;
  readonly #core: Core<Strict>;
  readonly #leaders: LeaderSelection;
  readonly #throttle: AdaptiveThrottle;

  /**
   * Opens the node on `disk`, listens for peers and starts dialing them. The caller must call
   * `replica.lifecycle.start`. A joining node first waits for the membership log. Rejects if the store is unusable
   * (`StoreError`) or the peer address can't be bound.
   */
  static async open(machine: World, disk: Store, options: NodeOptions): Promise<ClusterNode> {
    const sampled = new SampledStore(disk, machine.clock);
    const startup = await loadStartupState(machine, sampled, options);
    const node = new ClusterNode(assembleNode(startup, sampled, options));
    await node.#lifecycle.start();
    return node;
  }

  private constructor(parts: NodeParts) {
    const { base, clients, core, repair, services, shared } = parts;
    this.#parts = parts;
    this.#lifecycle = new NodeLifecycle(parts);
    this.#core = core;
    this.#quorum = services.quorum;
    this.#leaders = services.leaders;
    this.#throttle = services.throttle;
    this.membership = base.membership;
    this.patterns = base.patterns;
    this.keyspaces = base.keyspaces;
    this.counters = base.counters;
    this.hybridClock = base.hybridClock;
    this.replica = base.replica;
    this.derived = base.derived;
    this.peers = base.peers;
    this.queries = base.queries;
    this.clock = base.world.clock;
    this.clientTimers = parts.time.clientTimers;
    this.timeAdvance = parts.time.advance;
    this.keyspaceAgreement = shared.keyspaceAgreement;
    this.quorumChanges = base.quorumChanges;
    this.databases = shared.databases;
    this.portRegistry = shared.portRegistry;
    this.scripts = shared.scripts;
    this.libraries = shared.libraries;
    this.indexDefinitions = shared.indexes;
    this.users = shared.users;
    this.configuredUsers = shared.configuredUsers;
    this.following = shared.following;
    this.hints = services.hints;
    this.delays = services.delays;
    this.slowness = services.slowness;
    this.routes = services.quorum.routes;
    this.paths = services.quorum.paths;
    this.writes = services.quorum.writes;
    this.strict = core.strict;
    this.oneRows = core.oneRows;
    this.anchors = new Anchors(services.quorum, core.routing.executor, core.routing.features);
    this.reaper = repair.reaper;
    this.validator = repair.validator;
    this.rebalancer = repair.rebalancer;
    this.antiEntropy = parts.antiEntropy;
    this.evictor = parts.evictor;
    this.flushSweep = parts.flushSweep;
    this.sites = parts.sites;
    this.readiness = parts.health.readiness;
    this.copies = parts.health.copies;
    this.tokens = clients.tokens;
    this.backfill = clients.backfill;
    this.blockedClients = clients.blockedClients;
    this.keyVersions = clients.keyVersions;
    this.tracking = clients.tracking;
    this.pubSub = clients.pubSub;
    this.walk = clients.scans.walk;
    this.leadership = clients.scans.leadership;
  }

  /** Resolves at once, unless this node is empty and alone. Its former cluster then gets time to find it. */
  whenClusterKnown(): Promise<void> {
    return this.#lifecycle.whenClusterKnown();
  }

  /**
   * Resolves once the peers have sent the changes to ACL users and homes made while this node was down. Does not wait
   * if no peer was reachable at startup.
   */
  whenUsersSynced(): Promise<void> {
    return this.#lifecycle.whenUsersSynced();
  }

  /** Opens the session for one client connection. */
  openSession(): Session {
    return this.#core.openSession();
  }

  /** Enables this node to run programs forwarded by other nodes. */
  receivePrograms(decode: ProgramDecoder): void {
    this.#core.decodeProgram = decode;
  }

  /** Whether a command on the key runs at a leader, and its outcome can be recovered if the reply is lost. */
  hasReceipts(address: Address): boolean {
    return !this.strict.covers(address) && placementOf(this.#core.routing.quorum, address).written > 1;
  }

  /** Whether leaders order plain writes. They do not while an upgrade from 1.1.0 is in progress. */
  get ordersWrites(): boolean {
    return this.#parts.base.upgrade.has('ordering');
  }

  /** Commits the jobs of this tick without waiting for its end. No job may be running. */
  commitNow(): void {
    this.#core.routing.executor.commitNow();
  }

  /** The busy key prefixes whose programs need several leaders, among those of this node's clients. */
  spanningPrefixes(): SpanningPrefix[] {
    return this.#core.routing.executor.spanning.busiest();
  }

  /** Estimates the wall-clock time, in ms, at which a hybrid clock counter was issued. */
  timeOf(counter: number): number {
    return Math.round(this.clock.nowMs() - this.hybridClock.wallAgeMs(counter));
  }

  isReachable(id: NodeId): boolean {
    return id === this.membership.self.id || this.peers.get(id)?.reachable() === true;
  }

  /**
   * Sets the listener for expired keys. Each expiry is reported on one node, within a second. Pass undefined to remove
   * the listener.
   */
  onExpired(listener: ((address: Address) => void) | undefined): void {
    const { keys, referrals } = this.#parts.clients.expiryEvents;
    keys.setListener(listener);
    this.replica.expiry.onExpired = listener && referrals.keyExpired;
  }

  /** Keeps the key's tombstone from being reaped, on all nodes, until the returned function is called. */
  holdTombstone(address: Address): () => void {
    return this.#parts.repair.localReaping.holds.hold(address);
  }

  /** Changes when the other nodes may have reaped a held tombstone, because they had no link to this one. */
  get holdLapses(): number {
    return this.#parts.repair.localReaping.holds.lapses;
  }

  /** Like `onExpired`, for hash fields. */
  onFieldsExpired(listener: FieldListener | undefined): void {
    this.#parts.clients.expiryEvents.fields.setListener(listener);
  }

  /** Live keys of database `db` in the whole cluster; `missing`: partitions that no reachable node holds. */
  countKeys(db: number, done: (count: number, missing: number) => void): void {
    countKeys(this.#quorum, db, done);
  }

  /**
   * Counts the live keys of `db` in the partitions that this node reports as its own when a client queries every node.
   */
  countLedKeys(db: number): number {
    return this.replica.counts.live(db, this.leadership.led());
  }

  /**
   * Counts the replicas that hold the session's latest writes; see `heldWrites`. With `needsFsync`, the writes must be
   * synced to disk. Never rejects.
   */
  heldWrites(session: Session, wait: Omit<WaitOptions, 'makeDurable'>, needsFsync: boolean): Promise<number | Failure> {
    return waitForReplicas(this.#quorum, session, {
      ...wait,
      makeDurable: needsFsync ? this.#parts.clients.replicaFsync.makeDurable : undefined,
      holdTombstone: (address) => this.holdTombstone(address),
    });
  }

  /** HOT PATH. The longest value that clients may write, which can be below `value-max-len` during an upgrade. */
  get valueBytesMax(): number {
    return this.#quorum.sizes.valueBytesMax;
  }

  /** Whether every node of this site knows every collection type. */
  get knowsAllTypes(): boolean {
    return this.#quorum.types.areAllKnown;
  }

  /** Asks the peers to tolerate a stall. */
  readonly expectWork: LongWorkListener = (ms, isDone) => this.#lifecycle.expectWork(ms, isDone);

  /** What this node knows about the other nodes' eligibility, speed and relays. */
  get leaders(): LeaderView {
    return this.#leaders;
  }

  /** Whether this node may still lack writes that it missed while it was down. */
  get isCatchingUp(): boolean {
    return !this.#leaders.isCaughtUp;
  }

  /** Rate-limits background work. */
  get throttle(): Throttle {
    return this.#throttle;
  }

  /** The current rate limit for background work, and the measurements behind it. */
  background(): ThrottleStats {
    return this.#throttle.stats();
  }

  /** Describes the derived state that disagrees with the node's rows. See `storage/replica/verify.ts`. */
  verify(stored: Iterable<StoreRow>): string[] {
    const found = this.replica.verify(stored);
    return found === undefined ? [] : [...found.errors, ...this.#parts.base.forest.verify(found.rows)];
  }

  /** Progress of the partitions moving to or from this node, per peer. */
  transfers(): readonly TransferProgress[] {
    return this.rebalancer?.transfers() ?? [];
  }

  /** Returns the key's state on each node of its preference list. Never rejects. */
  inspectReplicas(address: Address): Promise<ReplicaState[]> {
    return inspectReplicas(this.#quorum, address);
  }

  /** Resolves once all writes acknowledged so far would survive a power loss. Rejects with `StoreError`. */
  async persist(): Promise<void> {
    await this.replica.flush();
    await syncStore(this.#parts.base.store, this.clock.nowMs());
  }

  /**
   * Returns the memory used by records, plus the approximate peak memory of decoded collections since the last call.
   */
  takeHeldBytes(): number {
    return this.replica.stats().bytes + this.#core.takeDecodedBytes();
  }

  /** Call before `close`, once this node has no clients. Takes a bounded time. */
  drain(): Promise<void> {
    return this.#lifecycle.drain();
  }

  /** Stops, after everything that was acknowledged is in the store. The store itself stays open. */
  close(): Promise<void> {
    return this.#lifecycle.close();
  }
}
