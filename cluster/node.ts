import { ForegroundGovernor, type GovernorFigures } from './background/foreground-governor.js';
import type { Governor } from './background/governor.js';
import type { BackgroundTask } from './background/task.js';
import { SMALL_ELEMENTS_MAX } from './collections/limits.js';
import type { CoreOptions } from './core.js';
import { Core } from './core.js';
import { Counters } from './counters.js';
import type { Failure } from './failure.js';
import { PortBook } from './membership/client-ports.js';
import { tellingTime } from './membership/clocks/clock-message.js';
import { ClockRounds } from './membership/clocks/clock-rounds.js';
import { FIRST_ANSWERS_MS } from './membership/clocks/limits.js';
import type { WallClock } from './membership/clocks/wall-clock.js';
import { GossipMembership } from './membership/gossip-membership.js';
import { gossipLinks } from './membership/links.js';
import { isElastic, type Membership } from './membership/membership.js';
import { answerStrain, PeerStrains } from './membership/peer-strains.js';
import { Peers } from './membership/peers.js';
import { type NodeOptions, wireOf } from './options.js';
import { KeyspaceAgreement } from './placement/keyspaces/keyspace-agreement.js';
import type { Keyspaces } from './placement/keyspaces/keyspaces.js';
import { Routes } from './placement/routes.js';
import type { Store } from './ports/store.js';
import type { World } from './ports/world.js';
import type { QuorumDependencies } from './quorum/dependencies.js';
import { Leads } from './quorum/eligibility/leads.js';
import { CLAIM } from './quorum/eligibility/limits.js';
import { answerOnBehalf, answerRelay, askAnyway } from './quorum/eligibility/relay.js';
import { HedgeQueue } from './quorum/hedge.js';
import { placementOf } from './quorum/key-placement.js';
import { answerSameVersions } from './quorum/same-versions.js';
import { WritesInFlight } from './quorum/writes-in-flight.js';
import { AntiEntropy } from './repair/anti-entropy/anti-entropy.js';
import { CatchUp } from './repair/anti-entropy/catch-up.js';
import type { HandoffNode } from './repair/handoff/handoff-node.js';
import { Hints } from './repair/handoff/hints.js';
import { OrphanSweep } from './repair/handoff/orphan-sweep.js';
import { answerPull } from './repair/pull.js';
import type { TransferProgress } from './repair/rebalance/progress.js';
import { Transfer } from './repair/rebalance/transfer.js';
import { reapingAgeMs } from './repair/tombstones/age.js';
import { EarlyReaper } from './repair/tombstones/early-reaper.js';
import { ElementSweep } from './repair/tombstones/element-sweep.js';
import { ExpiredKeys } from './repair/tombstones/expired-keys.js';
import { ExpirySweep } from './repair/tombstones/expiry-sweep.js';
import { Forgotten } from './repair/tombstones/forgotten.js';
import { areInReach } from './repair/tombstones/in-reach.js';
import { LocalReaping } from './repair/tombstones/local-reaping.js';
import { answerNodeState } from './repair/tombstones/node-state.js';
import { Reaper } from './repair/tombstones/reaper.js';
import { ReapingRounds } from './repair/tombstones/rounds.js';
import { Settling } from './repair/tombstones/settling.js';
import { SignOfLife } from './repair/tombstones/sign-of-life.js';
import { ConfiguredTexts } from './replicated-config/configured-texts.js';
import { Databases } from './replicated-config/databases/databases.js';
import { FlushSweep } from './replicated-config/databases/flush-sweep.js';
import { ScriptBook } from './replicated-config/script-book.js';
import { FOLLOWING, LIBRARIES, SharedTexts, STRICT_RULES, USERS } from './replicated-config/shared-texts.js';
import type { Address } from './ring/address.js';
import type { NodeId } from './ring/ring.js';
import type { Partition } from './ring/slots.js';
import type { ProgramDecoder } from './routing/serve-programs.js';
import type { Session } from './routing/session.js';
import { Waiting } from './services/blocking/waiting.js';
import { Evictor } from './services/eviction/evictor.js';
import { GapFilling } from './services/fill-gaps.js';
import { type HeldWait, heldWrites } from './services/held-writes.js';
import { type Copy, inspectReplicas } from './services/inspect-replicas.js';
import { Messages } from './services/pubsub/messages.js';
import { SafeCopies } from './services/safe-copies.js';
import { answerKeyCount, countKeys } from './services/scan/key-count.js';
import { KeyspaceWalk } from './services/scan/keyspace-walk.js';
import { Leadership } from './services/scan/leadership.js';
import { hashOfCluster } from './services/scan/place.js';
import { ScanAnswers } from './services/scan/scan-answers.js';
import { KeyWindows } from './services/scan/windows.js';
import { Tracking } from './services/tracking/tracking.js';
import { type Recalled, recall } from './startup.js';
import type { HeldBackStore } from './storage/disk/held-back-store.js';
import type { Identity } from './storage/disk/identity.js';
import { sharedSync, syncStore } from './storage/disk/sync-store.js';
import { Replica } from './storage/replica/replica.js';
import { Strict } from './strict/strict.js';
import type { StrictBase } from './strict/strict-node.js';
import type { Upgrade } from './upgrade/upgrade.js';
import { type ActorId, lifeOf } from './versioning/actor.js';
import { ContextTokens } from './versioning/context-token.js';
import type { HybridClock } from './versioning/hybrid-clock.js';
import { answerStamp, greetWithStamp, Lateness } from './wire/forward-stamp.js';
import { LinkWatch } from './wire/link-watch.js';
import { Peer } from './wire/peer.js';
import { PeerService } from './wire/peer-service.js';
import { QUERY_KIND, Queries } from './wire/queries.js';
import { StampRounds } from './wire/stamp-rounds.js';
import { VERSION_FORMAT_9 } from './wire/versions.js';

const OBJECTS_A_FRAME = 4;

/** A Dynamo node: puts the parts together. */
export class ClusterNode {
  readonly membership: Membership;
  readonly keyspaces: Keyspaces;
  /** Which nodes have other keyspaces than this one. */
  readonly keyspaceAgreement: KeyspaceAgreement;
  /** What was flushed and swapped; which stored database clients mean by a number. */
  readonly databases: Databases;
  /** Gives back the space of what was flushed. */
  readonly flushSweep: FlushSweep;
  /** On which ports the nodes serve clients. */
  readonly portBook: PortBook;
  /** Who serves what now. */
  readonly routes: Routes;
  readonly tokens: ContextTokens;
  readonly counters: Counters;
  /** The time of day that this node goes by: of expiry, and all that clients are told. */
  readonly clock: WallClock;
  /** The time by which nodes tell what is newer, and how old something is. */
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
  /** Whether further writes of clients should wait. */
  readonly writes: WritesInFlight;
  /** What this node holds for nodes that could not be reached. */
  readonly hints: Hints;
  readonly reaper: Reaper;
  /** Deletes keys where the node holds too much. */
  readonly evictor: Evictor;
  readonly settling: Settling;
  /** Moves partitions when the members change; undefined: they never do. */
  readonly transfer: Transfer | undefined;
  /** Compares this node's replicas with those of others, and repairs what differs. */
  readonly antiEntropy: AntiEntropy;
  readonly peers: Peers;
  /** Writes what is copied from elsewhere into an empty database. */
  readonly gaps: GapFilling;
  /** Goes through all keys of the cluster. */
  readonly walk: KeyspaceWalk;
  /** Who waits for something in its keys, here and where this node leads them. */
  readonly waiting: Waiting;
  /** Which keys are written, for clients that cache them. */
  readonly tracking: Tracking;
  /** Publish and subscribe. */
  readonly messages: Messages;
  /** The scripts that clients have sent. */
  readonly scripts: ScriptBook;
  /** The libraries of functions. */
  readonly libraries: SharedTexts;
  /** The rules of the users that somebody has changed while the cluster ran. */
  readonly users: SharedTexts;
  /** Those in the configuration of this node. */
  readonly configuredUsers: ConfiguredTexts;
  /** Which server of another kind the cluster copies, and how far it is. */
  readonly following: SharedTexts;
  readonly strict: Strict;
  /** Which of them are this node's where a client asks every node. */
  readonly leadership: Leadership;
  /** What other nodes can ask this one. */
  readonly queries = new Queries();
  readonly #world: World;
  readonly #hasMet: boolean;
  readonly #upgrade: Upgrade;
  readonly #store: Store;
  readonly #heldBack: HeldBackStore | undefined;
  readonly #quorum: QuorumDependencies;
  readonly #core: Core<Strict>;
  readonly #leads: Leads;
  readonly #service: PeerService;
  readonly #identity: Identity;
  readonly #safeCopies: SafeCopies;
  readonly #governor: ForegroundGovernor;
  readonly #windows: KeyWindows;
  readonly #expiredKeys: ExpiredKeys;
  readonly #tasks: readonly BackgroundTask[];

  /**
   * Opens the node on `store`, listens for peers and begins to dial them; `replica.start` is left to the caller. A node that joins a
   * cluster waits for its history first. Rejects with `StoreError` when the store can't be used, or when the peer address can't be bound.
   */
  static async open(machine: World, store: Store, options: NodeOptions): Promise<ClusterNode> {
    const node = new ClusterNode(await recall(machine, store, options), store, options);
    await node.replica.recallCounts();
    const { preloader } = node.#core.large;
    await preloader.recover(store);
    await node.settling.prepare();
    await node.transfer?.prepare();
    if (options.listen !== undefined) await node.#service.listen(options.listen);
    node.#leads.start(() => preloader.isRecovering);
    node.#upgrade.watch(node.peers);
    node.peers.start();
    for (const task of node.#tasks) task.start();
    return node;
  }

  private constructor(recalled: Recalled, store: Store, options: NodeOptions) {
    const { world, hybridClock, membership, identity, keyspaces, forest, recovered, kept, upgrade, heldBack } =
      recalled;
    this.#hasMet = recalled.hasMet;
    const { partitionCount } = membership.ring();
    const wire = {
      ...wireOf(
        options,
        partitionCount,
        membership.self.id,
        () => identity.actor,
        () => upgrade.versionMin,
      ),
      // A folder that is younger than the last sign of life is taken for one that knows nothing of the time before.
      news: tellingTime(hybridClock, () => identity.markAlive()),
    };
    this.membership = membership;
    this.#upgrade = upgrade;
    this.#identity = identity;
    const watch = new LinkWatch(world, options.requestTimeoutMs);
    this.peers = new Peers(
      membership,
      ({ id, host, peerPort }) => new Peer(world, wire, id, { host, port: peerPort }, watch),
    );
    this.keyspaces = keyspaces;
    this.keyspaceAgreement = new KeyspaceAgreement(world.log, options.keyspaces);
    this.portBook = new PortBook(membership.self, options.clientPorts);
    this.#store = store;
    this.#world = world;
    this.tokens = new ContextTokens(options.secret);
    this.counters = new Counters();
    this.clock = world.clock;
    this.hybridClock = hybridClock;
    const replicaOptions = {
      partitionCount,
      memoryBytesMax: options.memoryBytesMax,
      flushPeriodMs: options.flushPeriodMs,
      secret: options.secret,
      expiryClock: world.clock.sure,
      isHeldBack: (partition: Partition) => heldBack?.isHeld(partition) === true,
    };
    this.#heldBack = heldBack;
    this.replica = new Replica(world, heldBack ?? store, identity, replicaOptions, recovered, forest);
    this.writes = new WritesInFlight(this.replica, options.requestTimeoutMs);
    const databases = new Databases(
      {
        world,
        store,
        peers: this.peers,
        replica: this.replica,
        hybridClock,
        counters: this.counters,
        self: membership.self.id,
      },
      kept.databases,
    );
    this.databases = databases;
    this.scripts = new ScriptBook(this.peers);
    const shared = { world, store, peers: this.peers, hybridClock, self: membership.self.id, log: world.log };
    this.libraries = new SharedTexts(LIBRARIES, shared, kept.libraries);
    this.users = new SharedTexts(USERS, shared, kept.users);
    this.configuredUsers = new ConfiguredTexts(shared, kept.configuredUsers);
    this.following = new SharedTexts(FOLLOWING, shared, kept.following);
    // Before all others that use a link: the first thing that goes over it is what this node knows of the databases.
    this.peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (reachable) databases.greet(peer);
      });
    });
    this.tracking = new Tracking(world.timers, this.replica, this.peers);
    databases.onChange(() => this.tracking.allWritten());
    const routes = new Routes(membership, this.peers);
    this.routes = routes;
    const members = membership instanceof GossipMembership ? membership : undefined;
    this.#leads = new Leads(
      {
        world,
        self: membership.self.id,
        others: this.peers,
        routes,
        hybridClock,
        members,
        placementOf: (address) => routes.placement(address.partition, keyspaces.ofRow(address).n),
        keyspaces,
        counters: this.counters,
        isUpgraded: () => upgrade.isOver,
        strict: () => this.strict,
        writersMin: Math.min(...keyspaces.rows().map(({ w }) => w)),
        memberCount: () => membership.members().length,
        evicts: () => this.evictor.policy !== 'noeviction',
        owedTo: (id) => this.hints.owedTo(id),
        hasHeavyKeys: (prefix) => {
          const { elements } = this.replica;
          const isHeavy = (owner: Address): boolean =>
            (elements.knownSummary(owner)?.count ?? CLAIM.heavyRows) >= CLAIM.heavyRows;
          return elements.owners().some((owner) => owner.key.startsWith(prefix) && isHeavy(owner));
        },
      },
      () => this.#core.leading,
    );
    membership.onChange(() => this.#leads.membersChanged());
    this.#governor = new ForegroundGovernor(
      world,
      options.background,
      options.requestTimeoutMs,
      new PeerStrains(world.clock, this.peers),
      () => this.replica.stats().dirtyBytes / this.replica.memoryBytesMax,
    );
    const handoff: HandoffNode = {
      world,
      hybridClock,
      store,
      replica: this.replica,
      peers: this.peers,
      routes,
      keyspaces: this.keyspaces,
      counters: this.counters,
      governor: this.#governor,
    };
    this.hints = new Hints(handoff, { bytesMax: options.hintBytesMax, windowMs: options.hintWindowMs });
    const quorum: QuorumDependencies = {
      world,
      replica: this.replica,
      identity,
      hybridClock,
      routes,
      keyspaces,
      counters: this.counters,
      hints: this.hints,
      strayCopyMaxMs: options.tombstoneGraceMs,
      hedges: new HedgeQueue(world.timers, world.clock, () => this.peers.values(), options.requestTimeoutMs),
      leads: this.#leads,
      writes: this.writes,
      clockEntriesMax: options.clockEntriesMax,
      // Merges may bring together what several nodes have let in, and that must still fit a frame.
      objectBytesMax: wire.frameBytesMax / OBJECTS_A_FRAME,
      getLatency: this.#governor.watching(world.latencies.recorder('coordinator get')),
      putLatency: this.#governor.watching(world.latencies.recorder('coordinator put')),
      isMember: (actor) => this.#isMember(actor),
    };
    this.#quorum = quorum;
    const forwarding = {
      process: world.random.bytes(4).readUInt32LE(0),
      withinMs: Math.floor(options.requestTimeoutMs / 2),
      lateness: new Lateness(world.clock),
    };
    const isEvicting = (): boolean => this.evictor.policy !== 'noeviction';
    const shares = { self: membership.self.id, peers: this.peers, databases };
    const strictRules = new SharedTexts(STRICT_RULES, shared, kept.strictRules);
    const makeStrict = (base: StrictBase): Strict =>
      new Strict(
        {
          node: { ...quorum, ...base, ...shares, forest, governor: this.#governor, membership },
          store,
          texts: strictRules,
          evicts: isEvicting,
          hasNoHints: () => this.hints.loaded && this.hints.count === 0,
          compare: (peer) => this.antiEntropy.compareAll(peer),
        },
        kept.strict,
      );
    const coreOptions: CoreOptions = {
      ...shares,
      forwarding,
      commands: options.commands,
      oneRowElementsMax: options.smallElementsMax ?? SMALL_ELEMENTS_MAX,
      loadedElementsMax: options.openElementsMax ?? Number.POSITIVE_INFINITY,
      valueBytesMax: options.valueBytesMax,
      isCache: isEvicting,
      isUpgraded: () => upgrade.isOver,
      mayWriteFormat9: () => upgrade.versionMin >= VERSION_FORMAT_9,
    };
    const core = new Core(quorum, coreOptions, makeStrict);
    this.#core = core;
    this.strict = core.strict;
    this.gaps = new GapFilling(core.routing, this.#governor, world.latencies.recorder('coordinator copy'));
    const { tombstoneGraceMs, clockDriftMaxMs } = options;
    const ageMs = reapingAgeMs(tombstoneGraceMs, clockDriftMaxMs);
    const forgotten = new Forgotten(store, hybridClock, tombstoneGraceMs);
    const sync = sharedSync(store, () => world.clock.nowMs());
    this.#safeCopies = new SafeCopies(this.replica, sync);
    const local = new LocalReaping(
      world.clock.sure,
      hybridClock,
      this.replica,
      routes,
      keyspaces,
      this.counters,
      forgotten,
      ageMs,
      {
        isInReach: () => areInReach(this.peers.values()),
        isHandedOver: (address) => orphanSweep.isHandingOver(address),
        sync,
      },
    );
    const { replica } = this;
    const rounds = new ReapingRounds(routes, keyspaces, local);
    this.evictor = new Evictor(
      { ...quorum, databases, strict: this.strict, openSession: () => core.openSession() },
      options.evictionPolicy,
    );
    this.reaper = new Reaper(
      { world, hybridClock, replica, routes, keyspaces, governor: this.#governor, rounds },
      tombstoneGraceMs,
      ageMs,
    );
    this.antiEntropy = new AntiEntropy({ ...handoff, world, forest }, options.exchangePeriodMs);
    this.settling = new Settling(
      {
        world,
        hybridClock,
        store,
        heldBack,
        identity,
        replica,
        routes,
        keyspaces,
        governor: this.#governor,
        forgotten,
      },
      tombstoneGraceMs,
    );
    const { retireAfterMs } = options;
    const { votesOn } = this.strict;
    const isReadyFor = (partition: Partition): boolean => core.large.preloader.isReadyFor(partition);
    this.transfer = isElastic(membership)
      ? new Transfer({ ...handoff, world, forest, membership, votesOn, isReadyFor }, this.hints, {
          retireAfterMs,
          graceMs: tombstoneGraceMs,
          takesOver: (partition) => forgotten.note(partition),
        })
      : undefined;
    const orphanSweep = new OrphanSweep(handoff, this.hints, tombstoneGraceMs, this.transfer?.clears);
    const sweepParts = { world, replica, governor: this.#governor, counters: this.counters, partitionCount };
    this.flushSweep = new FlushSweep(sweepParts, databases);
    this.leadership = new Leadership(world, routes, keyspaces.of('').n);
    const gossip = membership instanceof GossipMembership ? membership : undefined;
    const clockRounds = new ClockRounds(world, this.clock, hybridClock, this.peers);
    this.#tasks = [
      clockRounds,
      this.hints,
      orphanSweep,
      this.flushSweep,
      new ExpirySweep({ ...world, clock: world.clock.sure }, replica, this.#governor),
      this.evictor,
      new EarlyReaper(world, replica, keyspaces, rounds, this.#governor, isEvicting),
      this.reaper,
      this.settling,
      this.antiEntropy,
      this.leadership,
      this.strict,
      // Without commands there are no collections, and rows of elements are rows like others.
      ...(options.commands === undefined ? [] : [new ElementSweep(quorum, core.large, core.routing, this.#governor)]),
      new CatchUp({
        timers: world.timers,
        leads: this.#leads,
        others: this.peers,
        memberCount: () => membership.members().length,
        writersMin: Math.min(...keyspaces.rows().flatMap(({ w }) => (w > 1 ? w : []))),
        compare: (peer) => this.antiEntropy.compareAll(peer),
      }),
      new SignOfLife(world.timers, identity, tombstoneGraceMs),
      new StampRounds(world, this.peers, forwarding),
      ...(this.transfer === undefined ? [] : [this.transfer]),
      ...(gossip
        ? [gossip.over(gossipLinks(this.peers, () => identity.actor, askAnyway.bind(undefined, this.#leads)))]
        : []),
    ];
    this.#windows = new KeyWindows(world, replica, hashOfCluster(options.secret));
    const scanAnswers = new ScanAnswers(world, replica, keyspaces, partitionCount, this.#windows);
    this.walk = new KeyspaceWalk(quorum, scanAnswers, core.openSession());
    const { queries } = this;
    queries.on(QUERY_KIND.scan, scanAnswers.answer);
    if (gossip) queries.on(QUERY_KIND.gossip, gossip.answer);
    queries.on(QUERY_KIND.reap, local.answer);
    queries.on(QUERY_KIND.makeSafe, this.#safeCopies.answer);
    queries.on(QUERY_KIND.nodeState, answerNodeState(partitionCount, this.settling.stateOf));
    queries.on(QUERY_KIND.pull, answerPull(replica, keyspaces, partitionCount, this.transfer?.gave));
    queries.on(QUERY_KIND.sameVersions, answerSameVersions(replica, partitionCount));
    this.#expiredKeys = new ExpiredKeys(world, this.peers, routes, keyspaces, membership.self.id);
    queries.on(QUERY_KIND.expired, this.#expiredKeys.answer);
    queries.on(QUERY_KIND.leads, this.#leads.answer);
    queries.on(QUERY_KIND.onBehalf, answerOnBehalf(queries));
    const { process } = forwarding;
    queries.on(
      QUERY_KIND.relay,
      answerRelay(this.peers, (withinMs) => ({ process, withinMs, sentUs: world.clock.monotonicUs() })),
    );
    queries.on(QUERY_KIND.stamp, answerStamp(forwarding.lateness));
    this.peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (!reachable) return;
        greetWithStamp(peer, world.clock, forwarding);
        gossip?.linkStands();
        void this.keyspaceAgreement.compare(peer);
        void this.portBook.learn(peer);
        void this.libraries.hear(peer);
        void this.users.hear(peer);
        void this.following.hear(peer);
        void strictRules.hear(peer);
      });
    });
    queries.on(QUERY_KIND.databases, databases.answer);
    queries.on(QUERY_KIND.clock, clockRounds.answer);
    this.waiting = new Waiting(quorum, this.peers, membership.self.id, () => upgrade.isOver);
    queries.on(QUERY_KIND.waiting, this.waiting.answer);
    this.messages = new Messages(world.timers, this.peers, forwarding.process);
    queries.on(QUERY_KIND.messages, this.messages.answer);
    queries.on(QUERY_KIND.written, this.tracking.answer);
    queries.on(QUERY_KIND.scripts, this.scripts.answer);
    queries.on(QUERY_KIND.libraries, this.libraries.answer);
    queries.on(QUERY_KIND.users, this.users.answer);
    queries.on(QUERY_KIND.following, this.following.answer);
    queries.on(QUERY_KIND.strictRules, strictRules.answer);
    queries.on(QUERY_KIND.strict, this.strict.answer);
    queries.on(QUERY_KIND.clientPorts, this.portBook.answer);
    queries.on(QUERY_KIND.keyspaces, this.keyspaceAgreement.answer);
    queries.on(QUERY_KIND.countKeys, answerKeyCount(this.replica));
    queries.on(
      QUERY_KIND.strain,
      answerStrain(() => this.#governor.strain()),
    );
    this.antiEntropy.answerOn(queries);
    const requests = core.serve(queries);
    this.#service = new PeerService(world, wire, requests, (id) => this.peers.get(id)?.dialSoon());
  }

  /** Resolves when another node has told which users were changed while this one was away, if any can be reached. */
  async usersHeard(): Promise<void> {
    if (this.#hasMet) await this.users.firstHeard(FIRST_ANSWERS_MS);
  }

  /** What one client connection talks to. */
  openSession(): Session {
    return this.#core.openSession();
  }

  /** From now on this node runs the programs that others forward. */
  receivePrograms(decode: ProgramDecoder): void {
    this.#core.decodeProgram = decode;
  }

  /** Whether a command on the key runs at a leader, and its outcome can be recovered if the reply is lost. */
  hasReceipts(address: Address): boolean {
    return (
      this.#upgrade.isOver &&
      !this.strict.covers(address) &&
      placementOf(this.#core.routing.quorum, address).written > 1
    );
  }

  /** Commits the jobs of this tick without waiting for its end. No job may be running. */
  commitNow(): void {
    this.#core.routing.executor.commitNow();
  }

  /** The time of day at which a counter was given out, in ms, as far as this node knows. */
  timeOf(counter: number): number {
    return Math.round(this.clock.nowMs() - this.hybridClock.ageMs(counter));
  }

  /** Whether this node can talk to that node now. */
  isReachable(id: NodeId): boolean {
    return id === this.membership.self.id || this.peers.get(id)?.reachable() === true;
  }

  /** Has `heard` told of keys that have expired, within a second, each at one node. Undefined: nobody is told. */
  onExpired(heard: ((address: Address) => void) | undefined): void {
    this.#expiredKeys.hear(heard);
    this.replica.expiry.heard = heard && this.#expiredKeys.left;
  }

  /** Live keys of database `db` in the whole cluster; `missing`: partitions that no reachable node holds. */
  countKeys(db: number, done: (count: number, missing: number) => void): void {
    countKeys(this.#quorum, db, done);
  }

  /** Live keys of database `db` that are this node's where a client asks every node. */
  countLedKeys(db: number): number {
    return this.replica.counts.live(db, this.leadership.led());
  }

  /** How many replicas hold what a session wrote last; see `heldWrites`. `isSafe`: on their disks. Never rejects. */
  heldWrites(session: Session, wait: Omit<HeldWait, 'makeSafe'>, isSafe: boolean): Promise<number | Failure> {
    return heldWrites(this.#quorum, session, { ...wait, makeSafe: isSafe ? this.#safeCopies.make : undefined });
  }

  /** Whether this node was away, and may still lack writes that it missed. */
  get isCatchingUp(): boolean {
    return !this.#leads.isWhole;
  }

  /** Gives background work its share. */
  get governor(): Governor {
    return this.#governor;
  }

  /** What background work is allowed now, and why. */
  background(): GovernorFigures {
    return this.#governor.figures();
  }

  /** The partitions that are moving to or from this node, by the other side. */
  transfers(): readonly TransferProgress[] {
    return this.transfer?.transfers() ?? [];
  }

  /** What each node of the key's preference list holds. Never rejects. */
  inspectReplicas(address: Address): Promise<Copy[]> {
    return inspectReplicas(this.#quorum, address);
  }

  /** Resolves when all that was acknowledged until now is safe from a loss of power. Rejects with `StoreError`. */
  async persist(): Promise<void> {
    await this.replica.flush();
    await syncStore(this.#store, this.#world.clock.nowMs());
  }

  /** What records take in memory, and about the most that open collections have taken since the last call. */
  takeHeldBytes(): number {
    return this.replica.stats().bytes + this.#core.takeDecodedBytes();
  }

  /** Stops, after everything that was acknowledged is in the store. The store itself stays open. */
  async close(): Promise<void> {
    // First: who has forwarded something here is to find this node gone and run it elsewhere, not to hear that it failed.
    await this.#service.close();
    this.#heldBack?.stop();
    // Together: background work that may not go on sees its peers go.
    this.#quorum.hedges.stop();
    this.#core.stop();
    this.#leads.stop();
    this.#governor.stop();
    this.#windows.stop();
    this.waiting.stop();
    this.messages.stop();
    this.tracking.stop();
    this.peers.stop();
    const texts = [this.libraries, this.users, this.configuredUsers, this.following];
    await Promise.all([this.replica, ...texts, ...this.#tasks].map((part) => part.stop()));
    const saveOpen = await this.#core.large.preloader.stop();
    await this.replica.close();
    await this.#identity.close(this.hybridClock.furthest, this.replica.keptCounts());
    await saveOpen();
  }

  #isMember(actor: ActorId): boolean {
    const life = lifeOf(actor);
    if (life === lifeOf(this.#identity.actor)) return true;
    for (const peer of this.peers.values()) {
      const other = peer.actor();
      if (other !== undefined && lifeOf(other) === life) return true;
    }
    return false;
  }
}
