/** This node's side of the membership: persists received updates, and appends events about this node. */
import { StoreError } from '../ports/store.js';
import type { World } from '../ports/world.js';
import type { NodeId, PlacementScheme } from '../ring/ring.js';
import { COUNTER_MAX, HybridClock } from '../versioning/hybrid-clock.js';
import { Audit, THIS_NODE } from './audit.js';
import { ClusterView } from './cluster-view.js';
import { type EventContent, type MembershipEvent, makeEvent, readEvent } from './event.js';
import { isAlone } from './founding.js';
import { foundingSchemeOf } from './founding-scheme.js';
import { type GossipParty, type GossipPeer, NOT_NEW } from './gossip.js';
import type { Side } from './gossip-exchange.js';
import type { GossipDelta, Introduction } from './gossip-message.js';
import { ADOPTION_HOLD_MS } from './limits.js';
import { isSameAddress, type Member, type MemberState, type OwnershipChange } from './membership.js';
import { foundersIdOf } from './membership-log.js';
import type { MembershipRows, MembershipWrite } from './membership-rows.js';
import { emptyBitmaps, type Ownership, readOwnership, versionOf, withChanges } from './ownership.js';

const INCARNATION_BYTES = 6;
const LEFT =
  'this node has already left its cluster and only forwards requests; to rejoin, start it with seeds and an empty data directory';
const LAST_STAYS = 'the other members left first: this node stays as the last member, with all of the data';
const TOO_LATE = 'another node has already replaced the same dead node: this one joins as an additional member';
const REJOINS = 'the cluster removed this node before its data directory was created: joining again';
const REFOUNDED = 'the cluster was founded with another placement than this node assumed: using that of the cluster';
const FULL = 'the membership log is full: nodes may disagree about the members';

export type MembershipWorld = Pick<World, 'clock' | 'timers' | 'random' | 'log'>;

/** The membership state at startup. */
export interface InitialMembership {
  readonly self: Member;
  readonly view: ClusterView;
  /** Whether the node has a cluster's log but has not joined yet. */
  readonly isJoining: boolean;
  /** The replication factor N of each configured keyspace. */
  readonly classes: readonly number[];
  /** When the node started on its empty data directory, if known. */
  readonly createdMs: number | undefined;
  readonly lineage: string;
  /** False while the cluster is known to admit nodes that lack neighbour placement. */
  readonly allowsNeighbours: () => boolean;
}

export class LocalMembership implements GossipParty {
  readonly world: MembershipWorld;
  readonly audit: Audit;
  /** Whether this node has replicated state, such as a flush, that would override that of a cluster which it joins. */
  hasOwnState: () => boolean = () => false;
  readonly #rows: MembershipRows;
  readonly #configured: Member;
  readonly #classes: readonly number[];
  readonly #createdMs: number | undefined;
  readonly #allowsNeighbours: () => boolean;
  readonly #hybridClock: HybridClock;
  readonly #incarnation: string;
  readonly #callbacks: (() => void)[] = [];
  #onUpdate: () => void = () => undefined;
  #view: ClusterView;
  #isJoining: boolean;
  #changedUs: number;
  #isNotifyPending = false;
  /** Whether the local log is being replaced by another cluster's. */
  #isAdopting = false;
  /** Monotonic time at which the log was last offered to another node for adoption. */
  #offeredUs: number | undefined;
  #lineage: string;
  #owesLineage = false;
  /** Serializes local changes. */
  #queue: Promise<void> = Promise.resolve();

  constructor(world: MembershipWorld, rows: MembershipRows, start: InitialMembership) {
    const { view, self } = start;
    this.world = world;
    this.audit = new Audit(world.log, world.clock);
    this.#rows = rows;
    this.#configured = self;
    this.#classes = [...new Set(start.classes)];
    this.#createdMs = start.createdMs;
    this.#lineage = start.lineage;
    this.#allowsNeighbours = start.allowsNeighbours;
    this.#view = view;
    this.#isJoining = start.isJoining;
    this.#incarnation = world.random.bytes(INCARNATION_BYTES).toString('hex');
    this.#hybridClock = new HybridClock(world.clock, { floor: view.history.lastCounter });
    const ownership = view.ownerships.get(self.id);
    if (ownership?.kind === 'declared') this.#hybridClock.observe(ownership.version);
    this.#changedUs = world.clock.monotonicUs();
  }

  get view(): ClusterView {
    return this.#view;
  }

  get self(): Member {
    return this.#view.find(this.#configured.id) ?? this.#configured;
  }

  /** Monotonic time of the last change to the cluster view. */
  get changedUs(): number {
    return this.#changedUs;
  }

  get lineage(): string {
    return this.#lineage;
  }

  /** Bypasses the queue. The store keeps the order of writes, so the lineage precedes all state that comes with it. */
  takeLineage(lineage: string): void {
    this.#lineage = lineage;
    this.#owesLineage = true;
    this.storeLineage();
  }

  /** Repeat this until it has succeeded. With the old lineage and the new state, a restarted node would be refused. */
  storeLineage(): void {
    if (!this.#owesLineage) return;
    this.#owesLineage = false;
    this.#rows.write({ lineage: this.#lineage }, true).catch((error) => {
      this.#owesLineage = true;
      this.logStoreError(error, 'the lineage could not be stored');
    });
  }

  state(): MemberState {
    return this.#isJoining ? 'joining' : this.#view.stateOf(this.#configured.id);
  }

  onChange(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Calls `callback` synchronously whenever there is an update to gossip. */
  onUpdate(callback: () => void): void {
    this.#onUpdate = callback;
  }

  async side(): Promise<Side> {
    const { self, view } = this;
    const isFresh =
      isAlone(view.history.events, self.id) &&
      !(await this.#rows.holdsKeys()) &&
      !this.hasOwnState() &&
      !this.#isOffered();
    const { scheme, isTentative } = foundingSchemeOf(view);
    const mustGiveWay = scheme === 'neighbours' && !this.#allowsNeighbours();
    return { id: self.id, flags: { isFresh, scheme, isTentative: isTentative || mustGiveWay }, view };
  }

  /** Rejects with `StoreError`. */
  refound(scheme: PlacementScheme, from: GossipPeer): Promise<void> {
    return this.#enqueue(async () => {
      const { view } = this;
      if (view.foundedWith === scheme || (scheme === 'neighbours' && !this.#allowsNeighbours())) return;
      await this.#rows.write({ founding: { ...foundingSchemeOf(view), scheme } }, true);
      view.refound(scheme);
      this.audit.logChange('founders', this.#configured.id, from.address, REFOUNDED);
      this.#changed();
    });
  }

  // This node still looks like a single node until the adopter has joined. It must not join a third node in that time,
  // or the adopter would be left in a cluster without its founder.
  offerHistory(view: ClusterView, to: GossipPeer): string | undefined {
    if (this.#isAdopting || view !== this.#view || to.lineage !== this.#lineage) return NOT_NEW;
    this.#offeredUs = this.world.clock.monotonicUs();
    return undefined;
  }

  /** Whether this node and another one are about to form a cluster, for which they must keep their lineage. */
  isPairing(): boolean {
    return this.#isAdopting || this.#isOffered();
  }

  /** Whether another node may have adopted the log, and have yet to join. */
  #isOffered(): boolean {
    return this.#offeredUs !== undefined && this.world.clock.monotonicUs() - this.#offeredUs < ADOPTION_HOLD_MS * 1000;
  }

  refused(from: GossipPeer, reason: string): void {
    this.audit.refused('gossip', from.id, from.address, reason);
  }

  /** Logs a store failure for the operator. Any other error is a bug and is rethrown. */
  logStoreError(error: unknown, message: string): void {
    if (!(error instanceof StoreError)) throw error;
    this.world.log.error({ reason: error.message }, message);
  }

  merge(delta: GossipDelta, from: GossipPeer): void {
    const before = this.state();
    const events = this.#view.addEvents(this.#readEvents(delta.events, from).filter(({ dot }) => dot.counter > 0));
    const ownerships = this.#readOwnerships(delta.ownerships, from).filter((received) =>
      this.#mergeOwnership(received, from),
    );
    if (events.length === 0 && ownerships.length === 0) return;
    for (const { dot } of events) this.#hybridClock.observe(dot.counter);
    const rejoins = !this.#isJoining && this.#wasRemovedBeforeCreation();
    if (rejoins) {
      this.#isJoining = true;
      this.audit.logChange('disk lost', this.#configured.id, from.address, REJOINS);
    }
    for (const event of events) this.#report(event, from.address);
    // If the last members leave concurrently, log replay keeps one of them as a member.
    if ((before === 'leaving' || before === 'gone') && this.state() === 'member') {
      this.audit.logChange('leave undone', this.#configured.id, from.address, LAST_STAYS);
    }
    this.#persist({ events, ownerships, ...(rejoins && { isJoining: true }) }, false);
    this.#changed();
  }

  /** Resolves when all queued writes have finished. */
  whenIdle(): Promise<void> {
    return this.#queue;
  }

  adopt(delta: GossipDelta, { founders, flags }: Introduction, from: GossipPeer): Promise<string | undefined> {
    return this.#enqueue(async () => {
      const events = this.#readEvents(delta.events, from);
      if (!foundersIdOf(events).equals(founders))
        return 'the received membership log lacks the founders of the cluster';
      const { self, view: before } = this;
      // A concurrent exchange may already have adopted or offered a log.
      if (!(await this.side()).flags.isFresh || this.#isOffered() || from.lineage !== this.#lineage) return NOT_NEW;
      this.#isAdopting = true;
      const view = new ClusterView(before.partitionCount, events, flags.scheme);
      const others = this.#readOwnerships(delta.ownerships, from).filter(({ node }) => node !== self.id);
      const own = this.#emptyOwnership(view.history.lastCounter);
      for (const ownership of [...others, own]) view.ownerships.merge(ownership);
      const written = { removed: before.history.events, events, ownerships: [...others, own], isJoining: true };
      try {
        await this.#rows.write({ ...written, founding: foundingSchemeOf(view) }, true);
        this.#view = view;
        this.#isJoining = true;
      } finally {
        this.#isAdopting = false;
      }
      this.audit.logChange(
        'adopt',
        self.id,
        from.address,
        'this node adopts the membership log of a cluster in order to join it',
      );
      this.#changed();
      return undefined;
    });
  }

  /** Persists an event and then adds it to the log. Rejects with `StoreError`. */
  announce(content: EventContent): Promise<void> {
    return this.#enqueue(() => this.#append(content, {}));
  }

  /** Appends this node's join or replace event, and declares that it holds no partitions. Rejects with `StoreError`. */
  announceJoin(content: EventContent): Promise<void> {
    return this.#enqueue(async () => {
      // This node's record may complete the majority of the founders.
      await this.#append(content, {
        isJoining: false,
        founding: { scheme: this.#view.foundedWith, isTentative: false },
      });
      this.#isJoining = false;
    });
  }

  /**
   * Adds this node's 'gone' event in memory only. Call `persistGone` once peers have it: a node with that event on disk
   * refuses to start, and so could never announce it.
   */
  announceGone(): void {
    const event = this.#eventOf({ kind: 'gone', node: this.self.id });
    this.#view.addEvents([event]);
    this.#report(event, THIS_NODE);
    this.#changed();
  }

  /** Persists this node's 'gone' event. Rejects with `StoreError`. */
  persistGone(): Promise<void> {
    const { id } = this.self;
    const isEnd = ({ content }: MembershipEvent) => content?.kind === 'gone' && content.node === id;
    return this.#enqueue(() => this.#rows.write({ events: this.#view.history.events.filter(isEnd) }, true));
  }

  /**
   * Appends an 'update' event if this node's configuration differs from its membership entry. Rejects with
   * `StoreError`.
   */
  async announceChanges(): Promise<void> {
    const { port, zone, weight } = this.#configured;
    const known = this.self;
    const isSame = known.port === port && known.zone === zone && known.weight === weight;
    if (isSame && isSameAddress(known, this.#configured)) return;
    await this.announce({ kind: 'update', node: known.id, member: this.#configured });
  }

  declare(changes: readonly OwnershipChange[]): Promise<void> {
    return this.#enqueue(async () => {
      const { self, view } = this;
      const before = view.ownerships.get(self.id);
      const classes = withChanges(
        view.partitionCount,
        before?.kind === 'declared' ? before.classes : new Map(),
        this.#classes,
        changes,
        (partition, n) => view.holds(self.id, partition, n),
      );
      const ownership: Ownership = { node: self.id, kind: 'declared', version: this.#hybridClock.next(), classes };
      await this.#rows.write({ ownerships: [ownership] }, true);
      if (this.#view === view && view.ownerships.merge(ownership)) this.#changed();
    });
  }

  async #append(content: EventContent, more: MembershipWrite): Promise<void> {
    const { view } = this;
    const event = this.#eventOf(content);
    const isJoin = content.kind === 'join' || content.kind === 'replace';
    const ownerships = isJoin ? [this.#emptyOwnership(event.dot.counter)] : [];
    await this.#rows.write({ ...more, events: [event], ownerships }, true);
    view.addEvents([event]);
    for (const ownership of ownerships) view.ownerships.merge(ownership);
    this.#report(event, THIS_NODE);
    this.#changed();
  }

  #eventOf(content: EventContent): MembershipEvent {
    return makeEvent({ counter: this.#hybridClock.next(), incarnation: this.#incarnation }, this.self.id, content);
  }

  /** Such a removal was meant for an earlier directory. This one has no data from before it, so the node may join. */
  #wasRemovedBeforeCreation(): boolean {
    const { id } = this.#configured;
    const createdMs = this.#createdMs;
    // A creation time in the future comes from a wrong clock.
    if (createdMs === undefined || createdMs > this.world.clock.nowMs() || !this.#view.isRemoved(id)) return false;
    const removal = this.#view.lastRemovalOf(id);
    return removal !== undefined && removal.dot.counter < createdMs * 1000;
  }

  /** A record about this node that did not come from this data directory means that the disk was lost. */
  #showsLostDisk(received: Ownership): boolean {
    if (received.node !== this.#configured.id) return false;
    const own = this.#view.ownerships.get(received.node);
    if (own?.kind === 'declared') return own.version < versionOf(received).version;
    return own?.kind !== 'presumed' || received.kind !== 'presumed' || own.dirId !== received.dirId;
  }

  /** Builds a declaration that this node holds no partitions, with a version above `after`. */
  #emptyOwnership(after: number): Ownership {
    this.#hybridClock.observe(after);
    const classes = emptyBitmaps(this.#view.partitionCount, this.#classes);
    return { node: this.#configured.id, kind: 'declared', version: this.#hybridClock.next(), classes };
  }

  /** Returns whether the record was new. */
  #mergeOwnership(received: Ownership, from: GossipPeer): boolean {
    const { ownerships } = this.#view;
    if (received.node !== this.#configured.id) return ownerships.merge(received);
    if (!this.#showsLostDisk(received)) return false;
    const empty = this.#emptyOwnership(versionOf(received).version);
    ownerships.merge(empty);
    this.audit.logChange(
      'disk lost',
      received.node,
      from.address,
      'the cluster expects data that this data directory does not hold: fetching all of it again',
    );
    this.#persist({ ownerships: [empty] }, true);
    this.#changed();
    return false;
  }

  /**
   * Persists state that is already applied in memory. If the write fails, gossip delivers the state again after a
   * restart.
   */
  #persist(write: MembershipWrite, sync: boolean): void {
    this.#enqueue(() => this.#rows.write({ ...write, founding: foundingSchemeOf(this.#view) }, sync)).catch((error) =>
      this.logStoreError(error, 'a membership update could not be stored'),
    );
  }

  #readEvents(parts: readonly Buffer[], from: GossipPeer): MembershipEvent[] {
    return parts.flatMap((bytes) => {
      const event = readEvent(bytes);
      const error = typeof event === 'string' ? event : this.#eventError(event);
      if (error !== undefined) this.audit.refused('event', from.id, from.address, error);
      return typeof event === 'string' || error !== undefined ? [] : [event];
    });
  }

  #eventError({ dot, content }: MembershipEvent): string | undefined {
    if (content !== undefined && (dot.counter === 0) !== (content.kind === 'found')) return 'invalid event counter';
    return dot.counter > COUNTER_MAX ? 'timestamp out of range' : undefined;
  }

  #readOwnerships(parts: readonly Buffer[], from: GossipPeer): Ownership[] {
    return parts.flatMap((bytes) => {
      const ownership = readOwnership(bytes, this.#view.partitionCount);
      const isImpossible =
        typeof ownership !== 'string' && ownership.kind === 'declared' && ownership.version > COUNTER_MAX;
      const error = isImpossible ? 'timestamp out of range' : ownership;
      if (typeof error !== 'string') return [error];
      this.audit.refused('holding', from.id, from.address, error);
      return [];
    });
  }

  #report(event: MembershipEvent, from: string): void {
    const { content } = event;
    if (this.#view.history.isFull) this.audit.refused('history', this.#configured.id, THIS_NODE, FULL);
    this.audit.logEvent(event, content && this.#view.find(content.node), from);
    const late = content?.kind === 'replace' ? this.#lateReplacement(content.replaced) : undefined;
    if (late !== undefined) this.audit.logChange('replace', late, from, TOO_LATE);
    const { id } = this.#configured;
    if (content?.kind === 'gone' && content.node === id && from !== THIS_NODE && this.state() === 'gone')
      this.audit.logChange('gone', id, from, LEFT);
    const removedId =
      content?.kind === 'forget' ? content.node : content?.kind === 'replace' ? content.replaced : undefined;
    if (removedId !== id || this.state() !== 'forgotten') return;
    this.audit.logChange(
      'forgotten',
      removedId,
      from,
      'this node was forgotten by its cluster: it only forwards requests',
    );
  }

  /**
   * If several nodes claim to replace the same node, returns the last of them. The ring treats it as an ordinary join.
   */
  #lateReplacement(replaced: NodeId): NodeId | undefined {
    const replacements = this.#view.history.events.flatMap(({ content }) =>
      content?.kind === 'replace' && content.replaced === replaced ? [content.node] : [],
    );
    return new Set(replacements).size < 2 ? undefined : replacements.at(-1);
  }

  /** Notifies local listeners at the end of the tick, and schedules a gossip round. */
  #changed(): void {
    this.#changedUs = this.world.clock.monotonicUs();
    this.#onUpdate();
    if (this.#isNotifyPending) return;
    this.#isNotifyPending = true;
    this.world.timers.endOfTick(() => {
      this.#isNotifyPending = false;
      for (const callback of this.#callbacks) callback();
    });
  }

  #enqueue<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(act);
    this.#queue = done.then(
      () => undefined,
      () => undefined,
    );
    return done;
  }
}
