/**
 * Dynamic membership: this node's cluster view (`cluster-view.ts`), persisted on disk (`membership-rows.ts`) and
 * synchronized by gossip (`gossip.ts`).
 */
import { isDeepStrictEqual } from 'node:util';
import type { BackgroundTask } from '../background/task.js';
import type { PeerAddress } from '../ports/transport.js';
import type { NodeId, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { QueryResponder } from '../wire/queries.js';
import type { Features } from '../wire/versions.js';
import { THIS_NODE } from './audit.js';
import type { EventContent, MembershipEvent } from './event.js';
import { isAlone } from './founding.js';
import { exchange, type GossipPeer, GossipRounds, handleGossip, Partners, type SendGossip } from './gossip.js';
import { DEGRADED_SEED_ROUNDS, LEAVE_NOTIFY_COUNT, MEET_ATTEMPTS_MAX, MEET_RETRY_MS, SEED_ROUNDS } from './limits.js';
import type { Claim } from './lineage.js';
import type { Contact, GossipLinks } from './links.js';
import { processAt } from './local-id.js';
import type { LocalMembership } from './local-membership.js';
import {
  type ElasticMembership,
  type GossipStats,
  isSameAddress,
  type Member,
  type MemberAddress,
  type MemberState,
  neighbourRingOf,
  type OwnershipChange,
} from './membership.js';
import type { MembershipPlan } from './plan.js';

const NO_LINKS: GossipLinks = {
  isReachable: () => false,
  isElsewhere: () => false,
  isSelf: () => false,
  send: async () => 'unreachable',
};

const DUPLICATE_NODE =
  'another process runs as this node on a copy of its data directory, and the cluster uses that process: stopping, and keeping the directory';

const NOT_UPGRADED = 'the upgrade is not finalized: nodes of an earlier release would compute other replicas';

export class GossipMembership implements ElasticMembership {
  /** Whether this process has completed an exchange, which would have revealed that its data directory was lost. */
  hasGossiped = false;
  readonly #rounds: GossipRounds;
  readonly #partners: Partners;
  /** Configured addresses of seeds and founders, at which other nodes may be found. */
  readonly #seeds: readonly PeerAddress[];
  /**
   * The member that last responded at each seed address. A seed address may differ from the address that the node
   * advertises.
   */
  readonly #memberAtSeed = new Map<string, Member>();
  #onDuplicate: () => void = () => undefined;
  #onLineageChange: () => void = () => undefined;
  #links: GossipLinks = NO_LINKS;
  #features: Features = { has: () => false };
  #isServing: () => boolean = () => true;
  /** Whether this node has joined with a `machine` that the ring does not use yet. */
  #owesSpread = false;
  #roundCount = 0;
  #lastUs: number | undefined;

  constructor(
    private readonly own: LocalMembership,
    private readonly plan: MembershipPlan,
    private readonly contact: Contact,
    /** Whether this node has started as a member, with an empty data directory. */
    private isNewFounder = false,
  ) {
    this.#rounds = new GossipRounds(own.world, () => this.#round());
    this.#partners = new Partners(own.world.random);
    const listed = plan.founders.map(({ host, peerPort }) => ({ host, port: peerPort }));
    this.#seeds = [...plan.seeds, ...listed].filter(
      ({ host, port }) => !isSameAddress({ host, peerPort: port }, plan.self),
    );
    own.onUpdate(() => this.#rounds.scheduleSoon());
  }

  get self(): Member {
    return this.own.self;
  }

  members(): readonly Member[] {
    return this.own.view.members();
  }

  nodes(): readonly Member[] {
    return this.own.view.nodes();
  }

  ring(): Ring {
    return this.own.view.ring();
  }

  holds(id: NodeId, partition: Partition, n: number): boolean {
    return this.own.view.holds(id, partition, n);
  }

  onChange(callback: () => void): void {
    this.own.onChange(callback);
  }

  state(): MemberState {
    return this.own.state();
  }

  /** This node adopts no other log while `hasOwnState` is true. */
  refuseAdoptionWhile(hasOwnState: () => boolean): void {
    this.own.hasOwnState = hasOwnState;
  }

  /** The membership's part of this node's claim. */
  origin(): Pick<Claim, 'lineage' | 'founders' | 'isAlone'> {
    const { events, foundersId } = this.own.view.history;
    return { lineage: this.own.lineage, founders: foundersId, isAlone: isAlone(events, this.self.id) };
  }

  /** See `LocalMembership.isPairing`. */
  isPairing(): boolean {
    return this.own.isPairing();
  }

  takeLineage(lineage: string): void {
    this.own.takeLineage(lineage);
    this.#onLineageChange();
  }

  onLineageChange(callback: () => void): void {
    this.#onLineageChange = callback;
  }

  /** Whether this node is alone and empty, so that it would adopt the log of a cluster. Rejects with `StoreError`. */
  async isFresh(): Promise<boolean> {
    return (await this.own.side()).flags.isFresh;
  }

  unchangedSinceUs(): number {
    return this.own.changedUs;
  }

  declare(changes: readonly OwnershipChange[]): Promise<void> {
    return this.own.declare(changes);
  }

  /**
   * Returns the background task that gossips over these links and, if necessary, joins the cluster. `features` says
   * which events all nodes understand. A new cluster's first spread waits for `isServing`.
   */
  gossipTask(links: GossipLinks, features = this.#features, isServing = this.#isServing): BackgroundTask {
    return {
      start: () => {
        this.#links = links;
        this.#features = features;
        this.#isServing = isServing;
        this.#rounds.start();
      },
      stop: async () => {
        await this.#rounds.stop();
        await this.own.whenIdle();
      },
    };
  }

  /** Gossips soon after a link connects, because either side may have updates. */
  onLinkUp(): void {
    this.#rounds.scheduleSoon();
  }

  /** Handles `QUERY_KIND.gossip`. */
  readonly respond: QueryResponder = (from, body, reply, address = from) => {
    handleGossip(this.own, { id: from, address, lineage: this.own.lineage }, Buffer.from(body)).then(
      reply,
      (error: unknown) => {
        this.own.logStoreError(error, 'failed to respond to gossip');
        reply(Buffer.alloc(0));
      },
    );
  };

  /** Equal on two nodes if they have the same founding scheme, membership log and partition ownership. */
  digest(): Buffer {
    const { history, ownerships } = this.own.view;
    const digest = Buffer.concat([history.digest, ownerships.digest]);
    if (this.own.view.foundedWith === 'neighbours') digest[0] ^= 1;
    return digest;
  }

  /** Runs a gossip exchange with the node. Resolves to an error message on failure. */
  compareWith(id: NodeId): Promise<string | undefined> {
    return this.#gossipWith(id);
  }

  async leave(): Promise<string | undefined> {
    if (this.state() === 'leaving' || this.state() === 'gone') return undefined;
    if (this.state() !== 'member') return 'this node is not a member';
    if (this.members().length === 1) return 'the last member can not leave';
    await this.own.announce({ kind: 'leave', node: this.self.id });
    return undefined;
  }

  async forget(id: NodeId): Promise<string | undefined> {
    const state = this.own.view.stateOf(id);
    const error = this.#forgetError(id, state);
    if (error !== undefined) this.own.audit.refused('forget', id, THIS_NODE, error);
    else if (state !== 'gone' && state !== 'forgotten') await this.own.announce({ kind: 'forget', node: id });
    return error;
  }

  async spread(): Promise<string | undefined> {
    if (this.state() !== 'member') return 'this node is not a member';
    if (!this.#features.has('machines')) return NOT_UPGRADED;
    await this.own.announce({ kind: 'spread', node: this.self.id });
    return undefined;
  }

  async useNeighbours(): Promise<string | undefined> {
    if (this.state() !== 'member') return 'this node is not a member';
    if (!this.#features.has('neighbours')) return NOT_UPGRADED;
    const isDone = isDeepStrictEqual(neighbourRingOf(this).cycle, this.ring().cycle);
    if (!isDone) await this.own.announce({ kind: 'neighbours', node: this.self.id });
    return undefined;
  }

  onDuplicate(callback: () => void): void {
    this.#onDuplicate = callback;
  }

  async meet(address: MemberAddress): Promise<string | undefined> {
    const error = this.#meetError(address) ?? (await this.#meet(address));
    if (error !== undefined) {
      this.own.audit.refused('meet', undefined, `${address.host}:${address.peerPort}`, error);
    }
    return error;
  }

  async gone(): Promise<boolean> {
    // Notify only full members: a node that is also leaving may exit before it passes the event on.
    const notified = this.members()
      .filter(({ id }) => this.#links.isReachable(id))
      .slice(0, LEAVE_NOTIFY_COUNT);
    if (notified.length === 0) return false;
    if (this.state() === 'leaving') this.own.announceGone();
    const errors = await Promise.all(notified.map(({ id }) => this.#gossipWith(id)));
    const members = new Set(this.members().map(({ id }) => id));
    const hasReachedPeer = notified.every(({ id }, at) => errors[at] === undefined && members.has(id));
    if (!hasReachedPeer || this.state() !== 'gone') return false;
    await this.own.persistGone();
    return true;
  }

  /** The membership log, oldest event first. */
  events(): readonly MembershipEvent[] {
    return this.own.view.history.events;
  }

  stats(): GossipStats {
    const { history, ownerships } = this.own.view;
    return {
      events: history.events.length,
      historyDigest: history.digest.toString('hex'),
      ownershipDigest: ownerships.digest.toString('hex'),
      lastGossipMsAgo: this.#lastUs && Math.round((this.own.world.clock.monotonicUs() - this.#lastUs) / 1000),
    };
  }

  async #round(): Promise<void> {
    this.own.storeLineage();
    try {
      await this.#announce();
      this.#roundCount++;
      const partner = this.#partners.choose(this.self, this.nodes(), this.#links.isReachable);
      if (partner !== undefined) await this.#gossipWith(partner);
      const isDown = ({ id }: Member) => id !== this.self.id && !this.#links.isReachable(id);
      await this.#probeSeeds(partner === undefined || this.nodes().some(isDown));
    } catch (error) {
      this.own.logStoreError(error, 'gossip round failed');
    }
  }

  /**
   * Announces this node's join once a peer is reachable. For an existing member, announces configuration changes since
   * its last run.
   */
  async #announce(): Promise<void> {
    const state = this.state();
    if (state === 'member' || state === 'leaving') return this.#announceChanges();
    if (state !== 'joining') return;
    const hasReachedPeer = this.nodes().some(({ id }) => id !== this.self.id && this.#links.isReachable(id));
    const error = this.#replaceError();
    if (error !== undefined) this.own.audit.refused('join', this.self.id, THIS_NODE, error);
    else if (hasReachedPeer) await this.#join();
  }

  /** A join moves data anyway, so it also spreads the replicas over the machines. */
  async #join(): Promise<void> {
    await this.own.announceJoin(this.#joinEvent());
    this.#owesSpread = this.plan.machine !== undefined;
    await this.#announceOptions();
  }

  async #announceOptions(): Promise<void> {
    const { machine, writeZones = 1 } = this.plan;
    const rules = this.events().flatMap(({ content }) =>
      content?.kind === 'rule' && content.node === this.self.id ? content.writeZones : [],
    );
    if (writeZones !== (rules.at(-1) ?? 1)) await this.own.announce({ kind: 'rule', node: this.self.id, writeZones });
    if (machine !== this.self.machine) {
      await this.own.announce({ kind: 'machine', node: this.self.id, machine: machine ?? '' });
    }
    if (this.#owesSpread || this.#needsFirstSpread()) this.#owesSpread = (await this.spread()) !== undefined;
  }

  /** The first ring knows no machines. A new cluster spreads its replicas once all founders have named theirs. */
  #needsFirstSpread(): boolean {
    if (!this.isNewFounder || !this.#features.has('machines') || !this.#isServing()) return false;
    const machines = new Set(this.members().map(({ machine }) => machine));
    if (machines.has(undefined)) return false;
    // The decision is made once, so that a later change of a machine moves no data.
    this.isNewFounder = false;
    if (machines.size === 1 || machines.size === this.members().length) return false;
    // A founder that has lost its disk is no longer presumed to hold its partitions. Its cluster is not new.
    const isNew = this.own.view.ownerships.get(this.self.id)?.kind === 'presumed';
    return isNew && this.events().every(({ content }) => content?.kind !== 'spread');
  }

  /**
   * The address in the log may come from another process with this node's id: an earlier copy of the data directory, or
   * a duplicate that is still running.
   */
  async #announceChanges(): Promise<void> {
    const known = this.self;
    const isMoved = this.#roundCount > 0 && !isSameAddress(known, this.plan.self);
    const other = isMoved ? await processAt(this.contact, this.own.world.random, known) : undefined;
    if (other === undefined || this.#links.isSelf(other)) {
      await this.own.announceChanges();
      return this.#announceOptions();
    }
    this.own.audit.logChange('copy', known.id, `${known.host}:${known.peerPort}`, DUPLICATE_NODE);
    this.#onDuplicate();
  }

  #joinEvent(): EventContent {
    const { self, replace } = this.plan;
    const replaced = replace === self.id ? undefined : replace;
    if (replaced === undefined) return { kind: 'join', node: self.id, member: self };
    return { kind: 'replace', node: self.id, member: self, replaced };
  }

  #replaceError(): string | undefined {
    const { replace, self } = this.plan;
    if (replace === undefined || replace === self.id) return undefined;
    if (this.own.view.find(replace) === undefined) return `the cluster knows no node ${replace} to replace`;
    return this.#links.isReachable(replace) ? `the node to replace is up: ${replace}` : undefined;
  }

  #forgetError(id: NodeId, state: MemberState): string | undefined {
    if (id === this.self.id) return 'a node can not forget itself';
    if (state === 'joining') return 'the cluster knows no such node';
    if (this.#links.isReachable(id)) return 'the node is up: run DYNAMO LEAVE on it instead';
    const isLast = state === 'member' && this.members().length === 1;
    return isLast ? 'it is the last member' : undefined;
  }

  #meetError(address: MemberAddress): string | undefined {
    if (isSameAddress(address, this.self)) return 'this is the node itself';
    const state = this.state();
    const hasLeft = state === 'gone' || state === 'forgotten';
    return hasLeft ? 'this node is no longer a member: to rejoin, start it with an empty data directory' : undefined;
  }

  async #meet(address: MemberAddress): Promise<string | undefined> {
    const id = this.nodes().find((node) => isSameAddress(node, address))?.id;
    if (id !== undefined && !this.#links.isElsewhere(id)) {
      return this.#links.isReachable(id) ? this.#gossipWith(id) : 'the node is known, and can not be reached';
    }
    // A concurrent MEET can change the lineage or the log of either node, which fails the exchange.
    const { clock } = this.own.world;
    const retryUntilUs = clock.monotonicUs() + MEET_RETRY_MS * 1000;
    for (let attempts = 1; ; attempts++) {
      const error = await this.#gossipAt({ host: address.host, port: address.peerPort });
      if (error === undefined || attempts === MEET_ATTEMPTS_MAX || clock.monotonicUs() > retryUntilUs) return error;
    }
  }

  /**
   * Contacts seed addresses with no known node, to find nodes that have moved or a disconnected half of the cluster.
   * Probes all of them at startup and while a peer is down, and otherwise one occasionally.
   */
  async #probeSeeds(isPeerDown: boolean): Promise<void> {
    const isFirst = this.#roundCount === 1;
    const everyRounds = isPeerDown ? DEGRADED_SEED_ROUNDS : SEED_ROUNDS;
    if (!isFirst && this.#roundCount % everyRounds !== 0) return;
    const removed = this.#strandedSeeds();
    const open = this.#seeds.filter((hint) => removed.includes(hint) || this.#isUnidentified(hint));
    const one = open[this.own.world.random.below(Math.max(1, open.length))];
    const chosen = isFirst || isPeerDown || one === undefined ? open : [one];
    await Promise.all(
      chosen.map(async (hint) => {
        const reason = await this.#gossipAt(hint);
        if (reason !== undefined)
          this.own.world.log.debug({ hint: `${hint.host}:${hint.port}`, reason }, 'no new node found at seed address');
      }),
    );
  }

  /**
   * The addresses of removed nodes, if no seed is reachable. Founders that return there on empty directories know only
   * each other, and would otherwise remain a separate cluster.
   */
  #strandedSeeds(): readonly PeerAddress[] {
    const { view } = this.own;
    const stranded: PeerAddress[] = [];
    for (const seed of this.#seeds) {
      const id = view.at({ host: seed.host, peerPort: seed.port })?.id;
      if (id === undefined) continue;
      if (view.isRemoved(id)) stranded.push(seed);
      else if (this.#links.isReachable(id)) return [];
    }
    return stranded;
  }

  #isUnidentified({ host, port }: PeerAddress): boolean {
    const { view } = this.own;
    const responder = this.#memberAtSeed.get(`${host}:${port}`);
    if (responder !== undefined && view.find(responder.id) === responder) return false;
    const there = view.at({ host, peerPort: port });
    return there === undefined || this.#links.isElsewhere(there.id);
  }

  async #gossipAt(address: PeerAddress): Promise<string | undefined> {
    const node = await this.contact(address, this.self.id);
    if (typeof node === 'string') return node;
    const name = `${address.host}:${address.port}`;
    try {
      return await this.#exchange({ id: node.id, address: name }, (body) => node.send(body));
    } finally {
      node.close();
      const known = this.own.view.find(node.id);
      if (known !== undefined) this.#memberAtSeed.set(name, known);
    }
  }

  #gossipWith(id: NodeId): Promise<string | undefined> {
    const member = this.own.view.find(id);
    const address = member === undefined ? id : `${member.host}:${member.peerPort}`;
    return this.#exchange({ id, address }, (body) => this.#links.send(id, body));
  }

  async #exchange(other: GossipPeer, send: SendGossip): Promise<string | undefined> {
    this.#lastUs = this.own.world.clock.monotonicUs();
    const error = await exchange(this.own, { ...other, lineage: this.own.lineage }, send);
    this.hasGossiped ||= error === undefined;
    return error;
  }
}
