/**
 * A membership that changes while nodes run: what this node knows (`knowledge.ts`), kept on its disk (`membership-rows.ts`),
 * made equal with what others know (`gossip.ts`).
 */
import type { BackgroundTask } from '../background/task.js';
import type { PeerAddress } from '../ports/transport.js';
import type { NodeId, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { AnswerQuery } from '../wire/queries.js';
import { THIS_NODE } from './audit.js';
import type { EventContent, MembershipEvent } from './event.js';
import { type AskGossip, answerGossip, exchange, GossipRounds, Partners, type Speaker } from './gossip.js';
import { FAREWELLS, LONELY_SEED_ROUNDS, SEED_ROUNDS } from './limits.js';
import type { Contact, GossipLinks } from './links.js';
import {
  type ElasticMembership,
  type GossipFigures,
  type HoldingChange,
  isSamePlace,
  type Member,
  type MemberAddress,
  type MemberState,
} from './membership.js';
import { processAt } from './own-id.js';
import type { OwnMembership } from './own-membership.js';
import type { MembershipPlan } from './plan.js';

const NO_LINKS: GossipLinks = {
  isReachable: () => false,
  isElsewhere: () => false,
  isOwn: () => false,
  ask: async () => 'unreachable',
};

const COPY =
  'another process runs as this node, on a copy of its folder, and the others talk to that one: this one stops, and keeps its folder';

export class GossipMembership implements ElasticMembership {
  readonly #rounds: GossipRounds;
  readonly #partners: Partners;
  /** Where the configuration says that other nodes may be. */
  readonly #hints: readonly PeerAddress[];
  /** Who has answered there, as it was known then: a hint may name a node in another way than the node itself does. */
  readonly #answered = new Map<string, Member>();
  #copyFound: () => void = () => undefined;
  #links: GossipLinks = NO_LINKS;
  #roundCount = 0;
  #lastUs: number | undefined;

  constructor(
    private readonly own: OwnMembership,
    private readonly plan: MembershipPlan,
    private readonly contact: Contact,
  ) {
    this.#rounds = new GossipRounds(own.world, () => this.#round());
    this.#partners = new Partners(own.world.random);
    const listed = plan.founders.map(({ host, peerPort }) => ({ host, port: peerPort }));
    this.#hints = [...plan.seeds, ...listed].filter(
      ({ host, port }) => !isSamePlace({ host, peerPort: port }, plan.self),
    );
    own.onNews(() => this.#rounds.soon());
  }

  get self(): Member {
    return this.own.self;
  }

  members(): readonly Member[] {
    return this.own.knowledge.members();
  }

  nodes(): readonly Member[] {
    return this.own.knowledge.nodes();
  }

  ring(): Ring {
    return this.own.knowledge.ring();
  }

  holds(id: NodeId, partition: Partition, n: number): boolean {
    return this.own.knowledge.holds(id, partition, n);
  }

  onChange(callback: () => void): void {
    this.own.onChange(callback);
  }

  state(): MemberState {
    return this.own.state();
  }

  unchangedSinceUs(): number {
    return this.own.changedUs;
  }

  declare(changes: readonly HoldingChange[]): Promise<void> {
    return this.own.declare(changes);
  }

  /** Gossip over these links: from its start on this node talks to others, and enters the cluster if it has to. */
  over(links: GossipLinks): BackgroundTask {
    return {
      start: () => {
        this.#links = links;
        this.#rounds.start();
      },
      stop: async () => {
        await this.#rounds.stop();
        await this.own.settled();
      },
    };
  }

  /** A link stands: it may be to one who knows news, or who waits for some. */
  linkStands(): void {
    this.#rounds.soon();
  }

  /** Answers `QUERY_KIND.gossip`. */
  readonly answer: AnswerQuery = (from, body, answer, address = from) => {
    answerGossip(this.own, { id: from, address }, Buffer.from(body)).then(answer, (error: unknown) => {
      this.own.failed(error, 'gossip could not be answered');
      answer(Buffer.alloc(0));
    });
  };

  /** Equal where two nodes know the same of the members, and of who holds what. */
  digest(): Buffer {
    const { history, holdings } = this.own.knowledge;
    return Buffer.concat([history.digest, holdings.digest]);
  }

  /** Has both nodes know what either does. Returns the reason if that fails. */
  compareWith(id: NodeId): Promise<string | undefined> {
    return this.#talkTo(id);
  }

  async leave(): Promise<string | undefined> {
    if (this.state() === 'leaving' || this.state() === 'gone') return undefined;
    if (this.state() !== 'member') return 'this node is no member';
    if (this.members().length === 1) return 'the last member can not leave';
    await this.own.say({ kind: 'leave', node: this.self.id });
    return undefined;
  }

  async forget(id: NodeId): Promise<string | undefined> {
    const state = this.own.knowledge.stateOf(id);
    const fault = this.#forgetFault(id, state);
    if (fault !== undefined) this.own.audit.refused('forget', id, THIS_NODE, fault);
    else if (state !== 'gone' && state !== 'forgotten') await this.own.say({ kind: 'forget', node: id });
    return fault;
  }

  onCopy(callback: () => void): void {
    this.#copyFound = callback;
  }

  async meet(address: MemberAddress): Promise<string | undefined> {
    const fault = this.#meetFault(address) ?? (await this.#meet(address));
    if (fault !== undefined) {
      this.own.audit.refused('meet', undefined, `${address.host}:${address.peerPort}`, fault);
    }
    return fault;
  }

  async gone(): Promise<boolean> {
    // One that leaves itself may be gone before it has told anybody.
    const told = this.members()
      .filter(({ id }) => this.#links.isReachable(id))
      .slice(0, FAREWELLS);
    if (told.length === 0) return false;
    if (this.state() === 'leaving') this.own.end();
    const faults = await Promise.all(told.map(({ id }) => this.#talkTo(id)));
    const members = new Set(this.members().map(({ id }) => id));
    const isHeard = told.every(({ id }, at) => faults[at] === undefined && members.has(id));
    if (!isHeard || this.state() !== 'gone') return false;
    await this.own.keepEnd();
    return true;
  }

  /** The history of the members, oldest first. */
  events(): readonly MembershipEvent[] {
    return this.own.knowledge.history.events;
  }

  figures(): GossipFigures {
    const { history, holdings } = this.own.knowledge;
    return {
      events: history.events.length,
      historyDigest: history.digest.toString('hex'),
      holdingsDigest: holdings.digest.toString('hex'),
      lastGossipMsAgo: this.#lastUs && Math.round((this.own.world.clock.monotonicUs() - this.#lastUs) / 1000),
    };
  }

  async #round(): Promise<void> {
    try {
      await this.#enter();
      this.#roundCount++;
      const partner = this.#partners.choose(this.self, this.nodes(), this.#links.isReachable);
      if (partner !== undefined) await this.#talkTo(partner);
      const isDown = ({ id }: Member) => id !== this.self.id && !this.#links.isReachable(id);
      await this.#explore(partner === undefined || this.nodes().some(isDown));
    } catch (error) {
      this.own.failed(error, 'a round of gossip has failed');
    }
  }

  /** Says that this node joins, once it can tell another one; and what has changed about it since it ran last. */
  async #enter(): Promise<void> {
    const state = this.state();
    if (state === 'member' || state === 'leaving') return this.#sayChanges();
    if (state !== 'joining') return;
    const isHeard = this.nodes().some(({ id }) => id !== this.self.id && this.#links.isReachable(id));
    const fault = this.#replaceFault();
    if (fault !== undefined) this.own.audit.refused('join', this.self.id, THIS_NODE, fault);
    else if (isHeard) await this.own.enter(this.#entrance());
  }

  /** Another process may have said last where this node is: one of an earlier copy of its folder, or one that runs now. */
  async #sayChanges(): Promise<void> {
    const known = this.self;
    const isMoved = this.#roundCount > 0 && !isSamePlace(known, this.plan.self);
    const other = isMoved ? await processAt(this.contact, this.own.world.random, known) : undefined;
    if (other === undefined || this.#links.isOwn(other)) return this.own.sayChanges();
    this.own.audit.note('copy', known.id, `${known.host}:${known.peerPort}`, COPY);
    this.#copyFound();
  }

  #entrance(): EventContent {
    const { self, replace } = this.plan;
    const replaced = replace === self.id ? undefined : replace;
    if (replaced === undefined) return { kind: 'join', node: self.id, member: self };
    return { kind: 'replace', node: self.id, member: self, replaced };
  }

  #replaceFault(): string | undefined {
    const { replace, self } = this.plan;
    if (replace === undefined || replace === self.id) return undefined;
    if (this.own.knowledge.find(replace) === undefined) return `the cluster knows no node ${replace} to replace`;
    return this.#links.isReachable(replace) ? `the node to replace is up: ${replace}` : undefined;
  }

  #forgetFault(id: NodeId, state: MemberState): string | undefined {
    if (id === this.self.id) return 'a node can not forget itself';
    if (state === 'joining') return 'the cluster knows no such node';
    if (this.#links.isReachable(id)) return 'the node is up: let it leave (DYNAMO LEAVE, asked of itself)';
    const isLast = state === 'member' && this.members().length === 1;
    return isLast ? 'it is the last member' : undefined;
  }

  #meetFault(address: MemberAddress): string | undefined {
    if (isSamePlace(address, this.self)) return 'this is the node itself';
    const state = this.state();
    const isOver = state === 'gone' || state === 'forgotten';
    return isOver ? 'this node is no member any more: it joins again on an empty folder' : undefined;
  }

  async #meet(address: MemberAddress): Promise<string | undefined> {
    const id = this.nodes().find((node) => isSamePlace(node, address))?.id;
    if (id !== undefined && !this.#links.isElsewhere(id)) {
      return this.#links.isReachable(id) ? this.#talkTo(id) : 'the node is known, and can not be reached';
    }
    return this.#visit({ host: address.host, port: address.peerPort });
  }

  /**
   * Looks who is at the hints where no node is known to be: nodes that have moved, or half of a cluster that knows nothing of this
   * one. At all of them as it starts and while it misses somebody, else at one now and then.
   */
  async #explore(misses: boolean): Promise<void> {
    const isFirst = this.#roundCount === 1;
    const everyRounds = misses ? LONELY_SEED_ROUNDS : SEED_ROUNDS;
    if (!isFirst && this.#roundCount % everyRounds !== 0) return;
    const open = this.#hints.filter((hint) => this.#isOpen(hint));
    const one = open[this.own.world.random.below(Math.max(1, open.length))];
    const chosen = isFirst || misses || one === undefined ? open : [one];
    await Promise.all(
      chosen.map(async (hint) => {
        const reason = await this.#visit(hint);
        if (reason !== undefined) this.own.world.log.debug({ hint: `${hint.host}:${hint.port}`, reason }, 'nobody new');
      }),
    );
  }

  #isOpen({ host, port }: PeerAddress): boolean {
    const { knowledge } = this.own;
    const answered = this.#answered.get(`${host}:${port}`);
    if (answered !== undefined && knowledge.find(answered.id) === answered) return false;
    const there = knowledge.at({ host, peerPort: port });
    return there === undefined || this.#links.isElsewhere(there.id);
  }

  async #visit(address: PeerAddress): Promise<string | undefined> {
    const node = await this.contact(address, this.self.id);
    if (typeof node === 'string') return node;
    const name = `${address.host}:${address.port}`;
    try {
      return await this.#exchange({ id: node.id, address: name }, (body) => node.ask(body));
    } finally {
      node.close();
      const known = this.own.knowledge.find(node.id);
      if (known !== undefined) this.#answered.set(name, known);
    }
  }

  #talkTo(id: NodeId): Promise<string | undefined> {
    const member = this.own.knowledge.find(id);
    const address = member === undefined ? id : `${member.host}:${member.peerPort}`;
    return this.#exchange({ id, address }, (body) => this.#links.ask(id, body));
  }

  #exchange(other: Speaker, ask: AskGossip): Promise<string | undefined> {
    this.#lastUs = this.own.world.clock.monotonicUs();
    return exchange(this.own, other, ask);
  }
}
