/** Fetches the membership log for a new node, by querying its seeds until one provides it. */
import { audit } from '../ports/log.js';
import { StoreError } from '../ports/store.js';
import type { World } from '../ports/world.js';
import type { NodeId, PlacementScheme } from '../ring/ring.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import { ClusterView } from './cluster-view.js';
import { type MembershipEvent, readEvent } from './event.js';
import { replacesFounders } from './founding.js';
import { exchange, type GossipParty, type GossipPeer } from './gossip.js';
import type { Side } from './gossip-exchange.js';
import type { GossipDelta, Introduction } from './gossip-message.js';
import { REPLACE_WAIT_MS, SEED_RETRY_MS, WAITING_LOG_PERIOD_MS } from './limits.js';
import { COMMON_LINEAGE } from './lineage.js';
import type { Contact } from './links.js';
import { chooseNodeId } from './local-id.js';
import { isSameAddress } from './membership.js';
import { foundersIdOf, foundersOf } from './membership-log.js';
import { readOwnership } from './ownership.js';
import type { MembershipPlan } from './plan.js';

/** The fetched cluster view, and this node's id in it. */
export interface BootstrapResult {
  readonly view: ClusterView;
  readonly id: NodeId;
  readonly lineage: string;
}

/**
 * Returns the view of the first seed that responds. Retries until then, logging failures immediately and every
 * `WAITING_LOG_PERIOD_MS`. Rejects with `StoreError` if no seed learns of the node to be replaced in time.
 */
export async function bootstrapFromSeeds(
  world: World,
  plan: MembershipPlan,
  contact: Contact,
): Promise<BootstrapResult> {
  const joiner = new JoiningNode(world, plan, new ClusterView(plan.partitionCount, [], 'scattered'));
  const quietLog = new RateLimitedLog(world.clock, world.log, WAITING_LOG_PERIOD_MS);
  const startedUs = world.clock.monotonicUs();
  for (;;) {
    for (const address of plan.seeds) {
      const seed = `${address.host}:${address.port}`;
      const reason = await joiner.querySeed(seed, await contact(address, plan.self.id));
      if (joiner.known !== undefined) return joiner.known;
      const waitedMs = Math.round((world.clock.monotonicUs() - startedUs) / 1000);
      const fields = { seed, reason, waitedMs, retryMs: SEED_RETRY_MS };
      quietLog.warn(`${seed} ${reason}`, fields, 'could not fetch the membership log from a seed: retrying');
    }
    const waitedMs = (world.clock.monotonicUs() - startedUs) / 1000;
    if (joiner.lacksReplaced && waitedMs >= REPLACE_WAIT_MS) throw new StoreError(unknownReplacedError(plan));
    await new Promise<void>((resolve) => {
      world.timers.after(SEED_RETRY_MS, resolve);
    });
  }
}

/**
 * Returns another founder's view if this node has been removed from the cluster, or if nodes have moved, so that ids no
 * longer follow from the configured addresses. Returns undefined if no founder responds or the configuration is valid.
 * `start` is the configured view. It takes the founding scheme of the founders that respond.
 */
export async function bootstrapFromFounders(
  world: World,
  plan: MembershipPlan,
  contact: Contact,
  start: ClusterView,
): Promise<BootstrapResult | undefined> {
  const { self, founders } = plan;
  const queries = founders
    .filter((founder) => !isSameAddress(founder, self))
    .map(async ({ host, peerPort }) => {
      const joiner = new JoiningNode(world, plan, start);
      await joiner.querySeed(`${host}:${peerPort}`, await contact({ host, port: peerPort }, self.id));
      return joiner.known;
    });
  return (await Promise.all(queries)).find((known) => known !== undefined);
}

function unknownReplacedError({ replace }: MembershipPlan): string {
  return (
    `the cluster knows no node ${replace} that could be replaced: 'replace' takes the id of a dead node as CLUSTER NODES ` +
    "shows it; without 'replace' this node joins as an additional member"
  );
}

/** The gossip participant for a node that knows only its configuration, and adopts the log that it is offered. */
class JoiningNode implements GossipParty {
  known: BootstrapResult | undefined;
  /** The last seed that answered did not know the node that is to be replaced. */
  lacksReplaced = false;
  /** The lineage of the seed that is being queried. */
  #lineage = COMMON_LINEAGE;

  constructor(
    private readonly world: World,
    private readonly plan: MembershipPlan,
    private readonly start: ClusterView,
  ) {}

  /** Gossips with a seed, if it was reached. Resolves to an error message, or to undefined on success. */
  async querySeed(seed: string, node: Awaited<ReturnType<Contact>>): Promise<string | undefined> {
    if (typeof node === 'string') return node;
    this.#lineage = node.lineage ?? COMMON_LINEAGE;
    const error = await exchange(this, { id: node.id, address: seed }, (body) => node.send(body));
    node.close();
    if (this.known === undefined) return error ?? 'it is not part of any cluster';
    const events = this.known.view.history.events.length;
    this.world.log.info({ ...audit(node.id, seed, 'history'), events }, 'received the membership log of the cluster');
    return undefined;
  }

  async side(): Promise<Side> {
    const flags = { isFresh: true, scheme: this.start.foundedWith, isTentative: true };
    return { id: this.plan.self.id, flags, view: this.start };
  }

  async refound(scheme: PlacementScheme): Promise<void> {
    this.start.refound(scheme);
  }

  /**
   * Called if the peer is in the configured cluster. The configuration remains valid unless the log gives this node's
   * address a different id, or has ever removed this node.
   */
  merge(delta: GossipDelta): void {
    const { history } = this.start;
    const newEvents = readEvents(delta.events).filter(({ dot }) => history.get(dot) === undefined);
    const { self } = this.plan;
    if (newEvents.length === 0 && this.start.at(self)?.id === self.id) return;
    const learned = this.#learned([...history.events, ...newEvents], delta, this.start.foundedWith);
    if (learned.id !== self.id || learned.view.lastRemovalOf(self.id) !== undefined) this.known = learned;
  }

  offerHistory(): string {
    return 'this node has no membership log to offer yet';
  }

  async adopt(delta: GossipDelta, { founders, flags }: Introduction): Promise<string | undefined> {
    const events = readEvents(delta.events);
    if (!foundersIdOf(events).equals(founders)) return 'the received membership log lacks the founders of the cluster';
    if (replacesFounders(events, foundersOf(this.start.history.events)))
      return 'the configuration names other founders';
    const learned = this.#learned(events, delta, flags.scheme);
    const { view, id } = learned;
    const { replace } = this.plan;
    // An existing member that returns with an empty disk does not replace another node.
    const isMember = ['member', 'leaving'].includes(view.stateOf(id));
    this.lacksReplaced = !isMember && replace !== undefined && replace !== id && view.find(replace) === undefined;
    if (this.lacksReplaced)
      return `it knows no node ${replace} that could be replaced; its membership log may be out of date`;
    this.known = learned;
    return undefined;
  }

  #learned(events: readonly MembershipEvent[], { ownerships }: GossipDelta, scheme: PlacementScheme): BootstrapResult {
    const { partitionCount, self } = this.plan;
    const view = new ClusterView(partitionCount, events, scheme);
    for (const bytes of ownerships) {
      const ownership = readOwnership(bytes, partitionCount);
      if (typeof ownership !== 'string') view.ownerships.merge(ownership);
    }
    return { view, id: chooseNodeId(view, self, this.world.random), lineage: this.#lineage };
  }

  refused(from: GossipPeer, reason: string): void {
    const own = this.plan.self.id;
    this.world.log.warn({ ...audit(own, from.address, 'join refused'), by: from.id, reason }, 'refused');
  }
}

function readEvents(parts: readonly Buffer[]): MembershipEvent[] {
  return parts.map(readEvent).filter((event) => typeof event !== 'string');
}
