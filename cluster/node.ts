import type { AdaptiveThrottle, ThrottleStats } from './background/adaptive-throttle.js';
import { withTimeout } from './background/deadline.js';
import type { DelayMeter } from './background/slowness/delay-meter.js';
import { SampledStore } from './background/slowness/sampled-store.js';
import type { SlowDetector } from './background/slowness/slow-detector.js';
import type { BackgroundTask } from './background/task.js';
import type { Throttle } from './background/throttle.js';
import { SMALL_ELEMENTS_MAX } from './collections/limits.js';
import type { OneRowCache } from './collections/one-row.js';
import type { CoreOptions } from './core.js';
import { Core } from './core.js';
import { Counters } from './counters.js';
import { LinkMerges } from './executor/link-merges.js';
import type { SpanningPrefix } from './executor/spanning-prefixes.js';
import type { Failure } from './failure.js';
import type { PortRegistry } from './membership/client-ports.js';
import { clockHandshake } from './membership/clocks/clock-message.js';
import { ClockSync } from './membership/clocks/clock-sync.js';
import { STARTUP_TIMEOUT_MS } from './membership/clocks/limits.js';
import type { WallClock } from './membership/clocks/wall-clock.js';
import { GossipMembership } from './membership/gossip-membership.js';
import { gossipLinks } from './membership/links.js';
import { awaitFormerCluster } from './membership/lone-start.js';
import type { Membership } from './membership/membership.js';
import { loadQueryHandler } from './membership/peer-loads.js';
import { Peers } from './membership/peers.js';
import { type NodeOptions, wireOf } from './options.js';
import { newPathCounts } from './paths.js';
import type { KeyspaceAgreement } from './placement/keyspaces/keyspace-agreement.js';
import type { Keyspaces } from './placement/keyspaces/keyspaces.js';
import type { PlacementPatterns } from './placement/placement-patterns.js';
import type { Routes } from './placement/routes.js';
import type { Store, StoreRow } from './ports/store.js';
import type { World } from './ports/world.js';
import type { QuorumDependencies } from './quorum/dependencies.js';
import type { LeaderSelection } from './quorum/eligibility/leader-selection.js';
import { queryOrRelay, serveOnBehalf, serveRelay } from './quorum/eligibility/relay.js';
import { placementOf } from './quorum/key-placement.js';
import { WritesInFlight } from './quorum/writes-in-flight.js';
import { QuorumServices } from './quorum-services.js';
import type { AntiEntropy } from './repair/anti-entropy/anti-entropy.js';
import { CatchUp } from './repair/anti-entropy/catch-up.js';
import { SyncCoverage } from './repair/anti-entropy/sync-coverage.js';
import { type SyncRecord, saveSyncRecord } from './repair/anti-entropy/sync-record.js';
import type { HintedHandoff } from './repair/handoff/hinted-handoff.js';
import type { TransferProgress } from './repair/rebalance/progress.js';
import type { Rebalancer } from './repair/rebalance/rebalancer.js';
import { DiskHeartbeat } from './repair/tombstones/disk-heartbeat.js';
import { EarlyReaper } from './repair/tombstones/early-reaper.js';
import { ElementSweep } from './repair/tombstones/element-sweep.js';
import { ExpiryNotifier } from './repair/tombstones/expiry-notifier.js';
import { ExpirySweep } from './repair/tombstones/expiry-sweep.js';
import { type FieldListener, FieldNotifier } from './repair/tombstones/field-notifier.js';
import type { PartitionValidator } from './repair/tombstones/partition-validator.js';
import type { TombstoneReaper } from './repair/tombstones/tombstone-reaper.js';
import { RepairServices } from './repair-services.js';
import { ClusterKeys, deriveKeys } from './replicated-config/cluster-keys.js';
import type { Databases } from './replicated-config/databases/databases.js';
import { FlushSweep } from './replicated-config/databases/flush-sweep.js';
import type { LocalConfig } from './replicated-config/local-config.js';
import { type ReplicatedConfig, SOURCE_ENTRY } from './replicated-config/replicated-config.js';
import type { ScriptRegistry } from './replicated-config/script-registry.js';
import type { Address } from './ring/address.js';
import type { NodeId } from './ring/ring.js';
import type { Partition } from './ring/slots.js';
import type { Forwarding } from './routing/dependencies.js';
import type { ProgramDecoder } from './routing/serve-programs.js';
import type { Session } from './routing/session.js';
import { Backfill } from './services/backfill.js';
import { BlockedClients } from './services/blocking/blocked-clients.js';
import { Copies } from './services/copies.js';
import { drain } from './services/drain.js';
import { Evictor } from './services/eviction/evictor.js';
import { inspectReplicas, type ReplicaState } from './services/inspect-replicas.js';
import { ClusterPubSub } from './services/pubsub/cluster-pubsub.js';
import { Readiness } from './services/readiness.js';
import { ReplicaFsync } from './services/replica-fsync.js';
import { countKeys, keyCountHandler } from './services/scan/key-count.js';
import { KeyspaceWalk } from './services/scan/keyspace-walk.js';
import { Leadership } from './services/scan/leadership.js';
import { hashOfCluster } from './services/scan/scan-position.js';
import { ScanResponder } from './services/scan/scan-responder.js';
import { KeyWindows } from './services/scan/windows.js';
import { Tracking } from './services/tracking/tracking.js';
import { type WaitOptions, waitForReplicas } from './services/wait-for-replicas.js';
import { SharedState } from './shared-state.js';
import { Sites } from './sites/sites.js';
import { loadStartupState, type StartupState } from './startup.js';
import type { GatedStore } from './storage/disk/gated-store.js';
import type { Identity } from './storage/disk/identity.js';
import { sharedSync, syncStore } from './storage/disk/sync-store.js';
import { Replica } from './storage/replica/replica.js';
import { Strict } from './strict/strict.js';
import type { StrictBase } from './strict/strict-node.js';
import type { Upgrade } from './upgrade/upgrade.js';
import { ContextTokens } from './versioning/context-token.js';
import type { HybridClock } from './versioning/hybrid-clock.js';
import { DeadlineTracker, sendStamp, stampHandler } from './wire/forward-stamp.js';
import { LinkMonitor } from './wire/link-monitor.js';
import { Peer } from './wire/peer.js';
import { PeerService } from './wire/peer-service.js';
import { QUERY_KIND, Queries } from './wire/queries.js';
import { StampRounds } from './wire/stamp-rounds.js';

/** A Dynamo node. Constructs and connects all components. */
export class ClusterNode {
  readonly membership: Membership;
  readonly patterns: PlacementPatterns;
  readonly keyspaces: Keyspaces;
  /** Detects nodes whose keyspace configuration differs from this node's. */
  readonly keyspaceAgreement: KeyspaceAgreement;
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
  readonly paths = newPathCounts();
  /** The wall clock used for expiry and for all times reported to clients. */
  readonly clock: WallClock;
  /** The clock used to order versions and to measure their age. */
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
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
  /** Tracks written keys for client-side caching. */
  readonly tracking: Tracking;
  readonly pubSub: ClusterPubSub;
  /** The scripts that clients have sent. */
  readonly scripts: ScriptRegistry;
  /** Function libraries (`FUNCTION LOAD`). */
  readonly libraries: ReplicatedConfig;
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
  readonly queries = new Queries();
  readonly #world: World;
  readonly #reachedPeerCount: number;
  readonly #upgrade: Upgrade;
  readonly #store: Store;
  readonly #forest: StartupState['forest'];
  readonly #heldBack: GatedStore | undefined;
  readonly #quorum: QuorumDependencies;
  readonly oneRows: Pick<OneRowCache, 'read'>;
  readonly #core: Core<Strict>;
  readonly #leaders: LeaderSelection;
  readonly #service: PeerService;
  readonly #identity: Identity;
  readonly #replicaFsync: ReplicaFsync;
  readonly #throttle: AdaptiveThrottle;
  readonly #keys: ClusterKeys;
  readonly #windows: KeyWindows;
  readonly #expiredKeys: ExpiryNotifier;
  readonly #expiredFields: FieldNotifier;
  readonly #tasks: readonly BackgroundTask[];
  #wasDialled = false;

  /**
   * Opens the node on `disk`, listens for peers and starts dialing them. The caller must call `replica.lifecycle.start`. A
   * joining node first waits for the membership log. Rejects if the store is unusable (`StoreError`) or the peer
   * address can't be bound.
   */
  static async open(machine: World, disk: Store, options: NodeOptions): Promise<ClusterNode> {
    const sampled = new SampledStore(disk, machine.clock);
    const startup = await loadStartupState(machine, sampled, options);
    const node = new ClusterNode(startup, sampled, options);
    await node.replica.lifecycle.restoreCounts();
    await node.#core.intentLog.load();
    const { preloader } = node.#core.large;
    await preloader.recover(node.#store);
    await node.validator.prepare();
    await node.rebalancer?.prepare();
    if (options.listen !== undefined) await node.#service.listen(options.listen);
    if (node.sites !== undefined) await node.sites.listen();
    node.#leaders.start(() => preloader.isRecovering, startup.startsGradually);
    node.#upgrade.watch(node.peers);
    node.peers.start();
    for (const task of node.#tasks) task.start();
    await node.#core.intentLog.recover();
    return node;
  }

  private constructor(startup: StartupState, sampled: SampledStore, options: NodeOptions) {
    const { store } = startup;
    const { world, hybridClock, membership, identity, keyspaces, forest, recovered, stored, upgrade, heldBack } =
      startup;
    this.#reachedPeerCount = startup.reachedPeerCount;
    const { partitionCount } = membership.ring();
    const wire = {
      ...wireOf(
        options,
        startup.patterns,
        membership.self.id,
        () => identity.actor,
        () => upgrade.versionMin,
      ),
      // Record a heartbeat on every handshake: a peer whose data directory is newer than our last heartbeat is assumed
      // to know nothing of earlier data.
      extension: clockHandshake(hybridClock, () => identity.markAlive()),
    };
    this.membership = membership;
    this.patterns = startup.patterns;
    this.#upgrade = upgrade;
    this.#identity = identity;
    const watch = new LinkMonitor(world, options.requestTimeoutMs);
    this.peers = new Peers(
      membership,
      ({ id, host, peerPort }) => new Peer(world, wire, id, { host, port: peerPort }, watch),
    );
    this.keyspaces = keyspaces;
    this.#store = store;
    this.#forest = forest;
    this.#world = world;
    const [secret] = options.secrets();
    this.#keys = new ClusterKeys(
      { world, store, peers: this.peers },
      stored.keys ?? deriveKeys(secret, hybridClock.nowUs()),
      ({ scan }) => this.#windows.reorder(hashOfCluster(scan)),
    );
    // A standalone node's keys must not replace those of a cluster that it joins later.
    if (stored.keys === undefined && options.listen !== undefined) this.#keys.save();
    this.tokens = new ContextTokens(() => this.#keys.current.token);
    this.counters = new Counters();
    this.clock = world.clock;
    this.hybridClock = hybridClock;
    const replicaOptions = {
      partitionCount,
      memoryBytesMax: options.memoryBytesMax,
      flushPeriodMs: options.flushPeriodMs,
      secret,
      expiryClock: world.clock.confirmed,
      isGated: (partition: Partition) => heldBack?.isHeld(partition) === true,
    };
    this.#heldBack = heldBack;
    this.replica = new Replica(world, heldBack ?? store, identity, replicaOptions, recovered, forest);
    this.writes = new WritesInFlight(this.replica, options.requestTimeoutMs);
    const shared = new SharedState(startup, options, {
      store,
      peers: this.peers,
      replica: this.replica,
      counters: this.counters,
    });
    const { databases } = shared;
    this.databases = databases;
    this.keyspaceAgreement = shared.keyspaceAgreement;
    this.portRegistry = shared.portRegistry;
    this.scripts = shared.scripts;
    this.libraries = shared.libraries;
    this.users = shared.users;
    this.configuredUsers = shared.configuredUsers;
    this.following = shared.following;
    this.tracking = new Tracking(world.timers, this.replica, this.peers);
    databases.onChange(() => this.tracking.allWritten());
    const services = new QuorumServices(startup, options, {
      store,
      peers: this.peers,
      replica: this.replica,
      counters: this.counters,
      sampled,
      paths: this.paths,
      writes: this.writes,
      frameBytesMax: wire.frameBytesMax,
      valueBytesMax: options.valueBytesMax,
      keyspaceAgreement: this.keyspaceAgreement,
      strict: () => this.strict,
      evicts: this.#isEvicting,
      leaderWork: () => this.#core.leading,
    });
    const { quorum } = services;
    const { routes, site } = quorum;
    this.routes = routes;
    this.hints = services.hints;
    this.patterns.attach({ peers: () => this.peers.values(), isEmpty: () => this.#isEmpty() });
    this.#leaders = services.leaders;
    this.#throttle = services.throttle;
    this.delays = services.delays;
    this.slowness = services.slowness;
    this.#quorum = quorum;
    const forwarding = {
      process: world.random.bytes(4).readUInt32LE(0),
      withinMs: Math.floor(options.requestTimeoutMs / 2),
      lateness: new DeadlineTracker(world.clock),
    };
    const core = this.#createCore(startup, options, shared, forwarding);
    this.#core = core;
    this.strict = core.strict;
    this.oneRows = core.oneRows;
    this.backfill = new Backfill(core.routing, this.#throttle, world.latencies.recorder('coordinator copy'));
    const { replica } = this;
    const sync = sharedSync(store, () => world.clock.nowMs());
    this.#replicaFsync = new ReplicaFsync(replica, sync);
    this.evictor = new Evictor(
      { ...quorum, databases, strict: this.strict, table: core.routing.table, openSession: () => core.openSession() },
      options.evictionPolicy,
    );
    const repair = new RepairServices(startup, options, services.handoff, {
      hints: this.hints,
      site,
      sync,
      allowsEarlyReaping: () =>
        this.#isEvicting() || (this.replica.storeMemory !== undefined && upgrade.has('reapingConsent')),
      votesOn: this.strict.votesOn,
      awaitsVote: (group) => this.strict.voterState(group) === 'pending',
      isReadyFor: (partition) => core.large.preloader.isReadyFor(partition),
      isCatchingUp: () => this.isCatchingUp,
      isCatchUpWith: (peer) => [membership.self.id, peer].some((id) => this.#leaders.isCatchingUp(id)),
    });
    this.#leaders.mayHoldOrphansFor = (id) => repair.orphanSweep.mayHoldFor(id);
    this.reaper = repair.reaper;
    this.antiEntropy = repair.antiEntropy;
    this.validator = repair.validator;
    this.rebalancer = repair.rebalancer;
    const sweepParts = { world, replica, throttle: this.#throttle, counters: this.counters, partitionCount };
    this.flushSweep = new FlushSweep(sweepParts, databases);
    this.leadership = new Leadership(world, routes, keyspaces.of('').n);
    const clockRounds = new ClockSync(world, this.clock, hybridClock, this.peers);
    this.pubSub = new ClusterPubSub(world.timers, this.peers, forwarding.process);
    this.sites = options.site && this.#createSites(startup, options, options.site, repair);
    repair.rounds.otherSites = this.sites?.reaping;
    const catchUp = this.#createCatchUp(stored.syncRecord);
    replica.health.onMissedWrite = (isInDoubt) => catchUp.missedWrite(isInDoubt);
    const view = { catchUp, keyspaces, routes, leaders: this.#leaders, membership };
    this.copies = new Copies({ ...view, replica, hints: this.hints, strict: this.strict });
    this.readiness = new Readiness({
      ...view,
      peers: this.peers,
      hasReachedPeers: startup.reachedPeerCount > 0,
      hasGossiped: () => this.#hasGossiped(),
      refill: () => this.rebalancer?.refill(),
      strictness: () => this.strict.defaultStrictness,
    });
    this.#tasks = this.#createTasks(options, repair, clockRounds, catchUp, forwarding);
    this.#windows = new KeyWindows(world, replica, hashOfCluster(this.#keys.current.scan));
    const scanResponder = new ScanResponder(world, replica, keyspaces, partitionCount, this.#windows);
    this.walk = new KeyspaceWalk(quorum, scanResponder, core.openSession());
    const { queries } = this;
    this.#expiredKeys = new ExpiryNotifier(world, this.peers, routes, keyspaces, membership.self.id);
    this.#expiredFields = new FieldNotifier(quorum);
    this.#greetPeers(shared, forwarding);
    this.blockedClients = new BlockedClients(quorum, this.peers, membership.self.id, upgrade, core.routing.popGate);
    this.#registerQueries(scanResponder, clockRounds, forwarding);
    shared.registerQueries(queries);
    repair.registerQueries(queries);
    const requests = core.serve(queries);
    this.#service = new PeerService(world, wire, requests, (id) => {
      this.#wasDialled = true;
      this.peers.get(id)?.dialSoon();
    });
  }

  /** Resolves at once, unless this node is empty and alone. Its former cluster then gets time to find it. */
  async whenClusterKnown(): Promise<void> {
    if (!(this.membership instanceof GossipMembership)) return;
    await awaitFormerCluster(this.#world.timers, this.membership, () => this.#wasDialled);
  }

  /**
   * Resolves once the peers have sent the changes to ACL users and homes made while this node was down. Does not wait if no peer was reachable
   * at startup.
   */
  async whenUsersSynced(): Promise<void> {
    await this.configuredUsers.catchUp(this.#reachedPeerCount);
    if (this.sites !== undefined) await withTimeout(this.#world.timers, STARTUP_TIMEOUT_MS, this.sites.syncWithPeers());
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
    return Math.round(this.clock.nowMs() - this.hybridClock.ageMs(counter));
  }

  isReachable(id: NodeId): boolean {
    return id === this.membership.self.id || this.peers.get(id)?.reachable() === true;
  }

  /**
   * Sets the listener for expired keys. Each expiry is reported on one node, within a second. Pass undefined to remove
   * the listener.
   */
  onExpired(listener: ((address: Address) => void) | undefined): void {
    this.#expiredKeys.setListener(listener);
    this.replica.expiry.onExpired = listener && this.#expiredKeys.keyExpired;
  }

  /** Like `onExpired`, for hash fields. */
  onFieldsExpired(listener: FieldListener | undefined): void {
    this.#expiredFields.setListener(listener);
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
      makeDurable: needsFsync ? this.#replicaFsync.makeDurable : undefined,
    });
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
    return found === undefined ? [] : [...found.errors, ...this.#forest.verify(found.rows)];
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
    await syncStore(this.#store, this.#world.clock.nowMs());
  }

  /**
   * Returns the memory used by records, plus the approximate peak memory of decoded collections since the last call.
   */
  takeHeldBytes(): number {
    return this.replica.stats().bytes + this.#core.takeDecodedBytes();
  }

  /** Call before `close`, once this node has no clients. Takes a bounded time. */
  drain(): Promise<void> {
    return drain(this.#world, this.#leaders, this.writes);
  }

  /** Stops, after everything that was acknowledged is in the store. The store itself stays open. */
  async close(): Promise<void> {
    // Close the peer service first, so that nodes with forwarded requests see this node as down and retry elsewhere
    // instead of getting an error.
    await this.#service.close();
    this.#heldBack?.stop();
    // Stop these in the same tick, so that background work is cancelled at the moment its peer links close.
    this.#quorum.hedges.stop();
    this.#core.stop();
    this.#leaders.stop();
    this.#throttle.stop();
    this.#windows.stop();
    this.#expiredFields.setListener(undefined);
    this.blockedClients.stop();
    this.pubSub.stop();
    this.tracking.stop();
    this.peers.stop();
    const texts = [this.libraries, this.users, this.configuredUsers, this.following, this.#keys];
    await Promise.all([this.replica.lifecycle, ...texts, ...this.#tasks].map((part) => part.stop()));
    const saveLoaded = await this.#core.large.preloader.stop();
    await this.#core.large.dumps.stop();
    await this.replica.lifecycle.close();
    await this.#identity.close(
      this.hybridClock.highWatermark,
      this.replica.lifecycle.shutdownState(() => this.#forest.save()),
    );
    await saveLoaded();
  }

  get #shares(): Pick<CoreOptions, 'self'> & Pick<ClusterNode, 'peers' | 'databases'> {
    return { self: this.membership.self.id, peers: this.peers, databases: this.databases };
  }

  #createCore(
    { forest, membership, stored, upgrade }: StartupState,
    options: NodeOptions,
    shared: SharedState,
    forwarding: Forwarding,
  ): Core<Strict> {
    const [quorum, store] = [this.#quorum, this.#store];
    const makeStrict = (base: StrictBase): Strict =>
      new Strict(
        {
          node: { ...quorum, ...base, ...this.#shares, forest, throttle: this.#throttle, membership },
          store,
          replicatedConfig: shared.strictRules,
          evicts: this.#isEvicting,
          hasNoHints: () => this.hints.loaded && this.hints.count === 0,
          compare: (peer) => this.antiEntropy.compareAll(peer),
        },
        stored.strict,
      );
    const coreOptions: CoreOptions = {
      ...this.#shares,
      forwarding,
      commands: options.commands,
      oneRowElementsMax: options.smallElementsMax ?? SMALL_ELEMENTS_MAX,
      loadedElementsMax: options.loadedElementsMax ?? Number.POSITIVE_INFINITY,
      loadedBytesMax: options.loadedBytesMax ?? Number.POSITIVE_INFINITY,
      valueBytesMax: options.valueBytesMax,
      freeHeapBytes: options.freeHeapBytes ?? (() => Number.POSITIVE_INFINITY),
      isCache: () => this.#isEvicting() || this.replica.storeMemory !== undefined,
      features: upgrade,
      store,
    };
    return new Core(quorum, coreOptions, makeStrict);
  }

  #createSites(
    { forest, membership, stored, world }: StartupState,
    options: NodeOptions,
    site: NonNullable<NodeOptions['site']>,
    repair: RepairServices,
  ): Sites {
    const [quorum, store, core] = [this.#quorum, this.#store, this.#core];
    return new Sites(
      {
        ...this.#shares,
        quorum,
        store,
        membership,
        forest,
        options: site,
        patterns: this.patterns,
        queries: this.queries,
        throttle: this.#throttle,
        // Merges must not count as client writes, whose latency throttles background work.
        merges: new LinkMerges(
          { ...quorum, putLatency: world.latencies.recorder('coordinator copy') },
          core.routing.table,
        ),
        reaping: repair.localReaping,
        strict: this.strict,
        libraries: this.libraries,
        pubSub: this.pubSub,
        whenUnlocked: (done) => core.leading.whenUnlocked(() => true, done),
        valueBytesMax: options.valueBytesMax,
        obstacle: () => this.#linkObstacle(),
        onLinked: () => this.#stopEvicting(),
      },
      stored.sites,
    );
  }

  /** Undefined if the membership is static. */
  get #gossip(): GossipMembership | undefined {
    return this.membership instanceof GossipMembership ? this.membership : undefined;
  }

  /** A keyspace cannot become strict while partitions move. */
  #servesStrictKeys(): boolean {
    const served = this.strict.stats().keyspaces.filter(({ isServed }) => isServed);
    return served.length >= this.keyspaces.rows().filter(({ strict }) => strict).length;
  }

  #hasGossiped(): boolean {
    return this.#gossip?.hasGossiped ?? true;
  }

  #createCatchUp(syncRecord: SyncRecord | undefined): CatchUp {
    const { keyspaces, membership, routes } = this;
    const [world, gossip] = [this.#world, this.#gossip];
    return new CatchUp({
      selfId: membership.self.id,
      timers: world.timers,
      leaders: this.#leaders,
      others: this.peers,
      coverage: new SyncCoverage(
        {
          membership,
          keyspaces,
          routes,
          agreement: this.keyspaceAgreement,
          isFinalized: () => this.#upgrade.has('machines'),
          eventCount: () => gossip?.events().length ?? 0,
          save: (record) => this.replica.flush().then(() => saveSyncRecord(this.#store, record)),
        },
        syncRecord,
      ),
      gossip: async ({ id }) => (await gossip?.compareWith(id)) === undefined,
      // While a new N is rolled out, its keys catch up through hints alone, because some peers have no trees for it.
      compare: (peer) => this.antiEntropy.compareAll(peer, (n) => !this.keyspaceAgreement.lacks(peer.id, n)),
    });
  }

  /** Returns the background tasks, in the order in which they start. */
  #createTasks(
    options: NodeOptions,
    { orphanSweep, rounds }: RepairServices,
    clockRounds: ClockSync,
    catchUp: CatchUp,
    forwarding: Forwarding,
  ): BackgroundTask[] {
    const { keyspaces, replica } = this;
    const [world, quorum, core, gossip] = [this.#world, this.#quorum, this.#core, this.#gossip];
    return [
      ...(this.sites === undefined ? [] : [this.sites]),
      clockRounds,
      this.hints,
      orphanSweep,
      this.flushSweep,
      new ExpirySweep({ ...world, clock: this.clock.confirmed }, replica, this.#throttle),
      this.evictor,
      new EarlyReaper(world, replica, keyspaces, rounds, this.#throttle, this.#reapsEarly),
      this.reaper,
      this.validator,
      this.antiEntropy,
      this.leadership,
      this.strict,
      // Without a command set there are no collections, so element rows need no special sweep.
      ...(options.commands === undefined
        ? []
        : [new ElementSweep(quorum, core.large, { ...core.routing, reader: core.reader }, this.#throttle)]),
      catchUp,
      this.delays,
      new DiskHeartbeat(world.timers, this.#identity, options.tombstoneGraceMs),
      new StampRounds(world, this.peers, forwarding),
      ...(this.rebalancer === undefined ? [] : [this.rebalancer]),
      ...(gossip
        ? [
            gossip.gossipTask(
              gossipLinks(this.peers, () => this.#identity.actor, queryOrRelay.bind(undefined, this.#leaders)),
              () => this.#upgrade.has('machines'),
              () => this.#servesStrictKeys(),
            ),
          ]
        : []),
    ];
  }

  /** Exchanges state with each peer whenever its link comes up. */
  #greetPeers(shared: SharedState, forwarding: Forwarding): void {
    this.peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (!reachable) return;
        sendStamp(peer, this.#world.clock, forwarding);
        this.#gossip?.onLinkUp();
        this.#keys.syncWith(peer);
        shared.syncFrom(peer);
        this.patterns.confirmWith(peer);
      });
    });
  }

  #registerQueries(scanResponder: ScanResponder, clockRounds: ClockSync, forwarding: Forwarding): void {
    const { queries } = this;
    const gossip = this.#gossip;
    queries.on(QUERY_KIND.scan, scanResponder.answer);
    if (gossip) queries.on(QUERY_KIND.gossip, gossip.respond);
    queries.on(QUERY_KIND.makeSafe, this.#replicaFsync.answer);
    queries.on(QUERY_KIND.expired, this.#expiredKeys.answer);
    queries.on(QUERY_KIND.leaders, this.#leaders.answer);
    queries.on(QUERY_KIND.delays, this.slowness.answer);
    queries.on(QUERY_KIND.onBehalf, serveOnBehalf(queries));
    queries.on(QUERY_KIND.relay, serveRelay(this.peers));
    queries.on(QUERY_KIND.stamp, stampHandler(forwarding.lateness));
    queries.on(QUERY_KIND.clusterKeys, this.#keys.answer);
    queries.on(QUERY_KIND.finalizedVersion, this.#upgrade.answer);
    queries.on(QUERY_KIND.patterns, this.patterns.answer);
    queries.on(QUERY_KIND.clock, clockRounds.respond);
    queries.on(QUERY_KIND.waiting, this.blockedClients.answer);
    queries.on(QUERY_KIND.messages, this.pubSub.answer);
    queries.on(QUERY_KIND.written, this.tracking.answer);
    queries.on(QUERY_KIND.strict, this.strict.answer);
    queries.on(QUERY_KIND.countKeys, keyCountHandler(this.replica));
    queries.on(
      QUERY_KIND.load,
      loadQueryHandler(() => this.#throttle.load()),
    );
  }

  #isEmpty(): boolean | undefined {
    const { hints, replica, routes } = this;
    if (!replica.warm || !hints.loaded) return undefined;
    if (hints.count > 0) return false;
    return Array.from({ length: routes.partitionCount }, (_, at) => at as Partition).every((partition) =>
      replica.counts.isEmpty(partition),
    );
  }

  #linkObstacle(): string | undefined {
    if (this.following.state.versions.get(SOURCE_ENTRY)?.text) return 'replicates from a Redis server';
    return this.evictor.policy === 'noeviction' ? undefined : 'evicts keys: maxmemory-policy must be noeviction';
  }

  /** A node that joins a linked site learns of the links only after its start. */
  #stopEvicting(): void {
    if (this.evictor.policy === 'noeviction') return;
    this.#world.log.error({ policy: this.evictor.policy }, 'maxmemory-policy is ignored, because this site has links');
    this.evictor.policy = 'noeviction';
  }

  readonly #isEvicting = (): boolean => this.evictor.policy !== 'noeviction';

  /** Tombstones cannot wait out their grace period where they count against `maxmemory`. */
  readonly #reapsEarly = (): boolean => this.#isEvicting() || Number.isFinite(this.replica.storeMemory?.dataBytesMax);
}
