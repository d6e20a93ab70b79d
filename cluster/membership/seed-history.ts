/** How a node that knows nothing comes by the history of the cluster that it joins: it asks its seeds until one gives it. */
import { audit } from '../ports/log.js';
import { StoreError } from '../ports/store.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { QuietLog } from '../wire/quiet-log.js';
import { type MembershipEvent, readEvent } from './event.js';
import { foundingEvents, isListedAnew } from './founding.js';
import { exchange, type GossipParty, type Speaker } from './gossip.js';
import type { Parcel } from './gossip-message.js';
import { foundersIdOf, foundersOf } from './history.js';
import { readHolding } from './holding.js';
import { Knowledge } from './knowledge.js';
import { REPLACE_WAIT_MS, SEED_RETRY_MS, WAITING_LOG_PERIOD_MS } from './limits.js';
import type { Contact } from './links.js';
import { isSamePlace } from './membership.js';
import { idAmong } from './own-id.js';
import type { MembershipPlan } from './plan.js';

/** What a node has learned of its cluster, and which of the nodes it is. */
export interface Learned {
  readonly knowledge: Knowledge;
  readonly id: NodeId;
}

/**
 * What the first seed that answers knows. Waits for one, and says in the log why none does: at once, and each
 * `WAITING_LOG_PERIOD_MS`. Rejects with `StoreError` where no seed comes to know the node that is to be replaced.
 */
export async function historyFromSeeds(world: World, plan: MembershipPlan, contact: Contact): Promise<Learned> {
  const newcomer = new Newcomer(world, plan, new Knowledge(plan.partitionCount, []));
  const quietLog = new QuietLog(world.clock, world.log, WAITING_LOG_PERIOD_MS);
  const startedUs = world.clock.monotonicUs();
  for (;;) {
    for (const address of plan.seeds) {
      const seed = `${address.host}:${address.port}`;
      const reason = await newcomer.ask(seed, await contact(address, plan.self.id));
      if (newcomer.known !== undefined) return newcomer.known;
      const waitedMs = Math.round((world.clock.monotonicUs() - startedUs) / 1000);
      const fields = { seed, reason, waitedMs, retryMs: SEED_RETRY_MS };
      quietLog.warn(`${seed} ${reason}`, fields, 'a seed gave no history: this node waits, and asks again');
    }
    const waitedMs = (world.clock.monotonicUs() - startedUs) / 1000;
    if (newcomer.lacksReplaced && waitedMs >= REPLACE_WAIT_MS) throw new StoreError(nobodyToReplace(plan));
    await new Promise<void>((resolve) => {
      world.timers.after(SEED_RETRY_MS, resolve);
    });
  }
}

/**
 * What another founder knows, where that is more than the configuration says: the cluster has moved since, and its nodes are not
 * known by their addresses any more. Undefined: none answers, or the cluster is as the configuration has it.
 */
export async function historyFromFounders(
  world: World,
  plan: MembershipPlan,
  contact: Contact,
): Promise<Learned | undefined> {
  const { self, founders, partitionCount } = plan;
  // One for all: each takes a ring to make.
  const start = new Knowledge(partitionCount, foundingEvents(founders));
  const asked = founders
    .filter((founder) => !isSamePlace(founder, self))
    .map(async ({ host, peerPort }) => {
      const newcomer = new Newcomer(world, plan, start);
      await newcomer.ask(`${host}:${peerPort}`, await contact({ host, port: peerPort }, self.id));
      return newcomer.known;
    });
  return (await Promise.all(asked)).find((known) => known !== undefined);
}

function nobodyToReplace({ replace }: MembershipPlan): string {
  return (
    `the cluster knows no node ${replace} that could be replaced: 'replace' takes the id of a dead node as CLUSTER NODES ` +
    'names it; without it this node joins beside the others'
  );
}

/** One who knows nothing, or no more than its configuration, and takes what there is. */
class Newcomer implements GossipParty {
  known: Learned | undefined;
  /** The last seed that answered did not know the node that is to be replaced. */
  lacksReplaced = false;

  constructor(
    private readonly world: World,
    private readonly plan: MembershipPlan,
    private readonly start: Knowledge,
  ) {}

  /** Asks a seed, where one was reached. Resolves with the reason why nothing came of it, else undefined. */
  async ask(seed: string, node: Awaited<ReturnType<Contact>>): Promise<string | undefined> {
    if (typeof node === 'string') return node;
    const fault = await exchange(this, { id: node.id, address: seed }, (body) => node.ask(body));
    node.close();
    if (this.known === undefined) return fault ?? 'it knows of no cluster';
    const events = this.known.knowledge.history.events.length;
    this.world.log.info({ ...audit(node.id, seed, 'history'), events }, 'the history of the cluster has come');
    return undefined;
  }

  async side() {
    return { id: this.plan.self.id, isFresh: true, knowledge: this.start };
  }

  /** Of the cluster that the configuration means: that counts, unless another node has its address now. */
  learn(parcel: Parcel): void {
    const { history } = this.start;
    const news = readEvents(parcel.events).filter(({ dot }) => history.get(dot) === undefined);
    const { self } = this.plan;
    if (news.length === 0 && this.start.at(self)?.id === self.id) return;
    const learned = this.#learned([...history.events, ...news], parcel);
    if (learned.id !== self.id) this.known = learned;
  }

  lend(): string {
    return 'a node without a history has none to give';
  }

  async adopt(parcel: Parcel, founders: Buffer): Promise<string | undefined> {
    const events = readEvents(parcel.events);
    if (!foundersIdOf(events).equals(founders)) return 'the history came without those who founded the cluster';
    if (isListedAnew(events, foundersOf(this.start.history.events))) return 'the configuration names other founders';
    const learned = this.#learned(events, parcel);
    const { knowledge, id } = learned;
    const { replace } = this.plan;
    // Who is a member already has come back with an empty disk: it replaces nobody.
    const isIn = ['member', 'leaving'].includes(knowledge.stateOf(id));
    this.lacksReplaced = !isIn && replace !== undefined && replace !== id && knowledge.find(replace) === undefined;
    if (this.lacksReplaced)
      return `it knows no node ${replace} that could be replaced, and may not have heard of it yet`;
    this.known = learned;
    return undefined;
  }

  #learned(events: readonly MembershipEvent[], { holdings }: Parcel): Learned {
    const { partitionCount, self } = this.plan;
    const knowledge = new Knowledge(partitionCount, events);
    for (const bytes of holdings) {
      const holding = readHolding(bytes, partitionCount);
      if (typeof holding !== 'string') knowledge.holdings.merge(holding);
    }
    return { knowledge, id: idAmong(knowledge, self, this.world.random) };
  }

  refused(from: Speaker, reason: string): void {
    const own = this.plan.self.id;
    this.world.log.warn({ ...audit(own, from.address, 'join refused'), by: from.id, reason }, 'refused');
  }
}

function readEvents(parts: readonly Buffer[]): MembershipEvent[] {
  return parts.map(readEvent).filter((event) => typeof event !== 'string');
}
