/**
 * Gossip (Dynamo §4.8.1). Every second a node compares digests with one peer, and both fetch the entries that they
 * lack. Without changes this costs the same at any cluster size. Updates trigger extra rounds, so the number of
 * informed nodes doubles several times per second.
 */

import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import type { NodeId, PlacementScheme } from '../ring/ring.js';
import type { CallError } from '../wire/peer-calls.js';
import type { ClusterView } from './cluster-view.js';
import { outranks } from './founding-scheme.js';
import { buildGive, digestOf, relationOf, respondToDigest, respondToGive, type Side } from './gossip-exchange.js';
import {
  decodeGossip,
  encodeGossip,
  type GossipDelta,
  type GossipMessage,
  type Introduction,
} from './gossip-message.js';
import { GOSSIP_PERIOD_MS, OWN_ZONE_PERCENT, UPDATE_DELAY_MS } from './limits.js';
import type { Member } from './membership.js';

/** Sends a message to the peer. Resolves to the response, or to an error string. */
export type SendGossip = (body: Buffer) => Promise<Buffer | CallError>;

/** The other node of an exchange. */
export interface GossipPeer {
  readonly id: NodeId;
  /** The peer's address, as host:port. */
  readonly address: string;
  /** The lineage on which the handshake has agreed. This node may have taken another one since. */
  readonly lineage?: string;
}

/** The local participant in an exchange. It provides its cluster view and applies updates. */
export interface GossipParty {
  side(): Promise<Side>;
  /** Merges updates from a node of the same cluster. */
  merge(delta: GossipDelta, from: GossipPeer): void;
  /**
   * Called when another node wants to adopt this node's log. This node then joins no other cluster for a while. Returns
   * an error message if the log can't be offered.
   */
  offerHistory(view: ClusterView, to: GossipPeer): string | undefined;
  /** Replaces the local membership log with another cluster's. Resolves to an error message on failure. */
  adopt(delta: GossipDelta, cluster: Introduction, from: GossipPeer): Promise<string | undefined>;
  /** Takes the placement with which another node says that the cluster was founded, if this node can use it. */
  refound(scheme: PlacementScheme, from: GossipPeer): Promise<void>;
  /** Called when either side has refused the exchange. */
  refused(from: GossipPeer, reason: string): void;
}

const FOREIGN =
  'the nodes are of different clusters: they were founded by other nodes, and neither is new and empty. A node that was used or flushed, or has a strict keyspace, needs an empty directory and seeds';
export const NOT_NEW = 'this node is not new any more';
const OTHER_SCHEME = 'the nodes do not agree yet on the placement with which their cluster was founded';

/** This node's side, after it has given way to a node of its cluster whose founding scheme outranks its own. */
async function sideFacing(party: GossipParty, other: GossipPeer, theirs: Introduction): Promise<Side> {
  const own = await party.side();
  if (!differInScheme(own, other, theirs) || !outranks(theirs.flags, own.flags)) return own;
  await party.refound(theirs.flags.scheme, other);
  return party.side();
}

function differInScheme(own: Side, other: GossipPeer, theirs: Introduction): boolean {
  return own.view.foundedWith !== theirs.flags.scheme && relationOf(own, other.id, theirs) === 'same';
}

/** Starts an exchange with another node. Resolves with the reason if it fails. */
export async function exchange(party: GossipParty, other: GossipPeer, send: SendGossip): Promise<string | undefined> {
  const response = decodeResponse(await send(digestOf(await party.side())));
  if (typeof response === 'string') return response;
  if (response.step === 'same') return undefined;
  if (response.step === 'refused') {
    party.refused(other, response.text);
    return response.text;
  }
  if (response.step !== 'lists') return `unexpected response to a gossip digest: '${response.step}'`;
  const own = await sideFacing(party, other, response);
  if (differInScheme(own, other, response)) return OTHER_SCHEME;
  const relation = relationOf(own, other.id, response);
  if (relation === 'foreign') {
    party.refused(other, FOREIGN);
    return FOREIGN;
  }
  const error = relation === 'is adopted' ? party.offerHistory(own.view, other) : undefined;
  if (error !== undefined) return error;
  const reply = decodeResponse(await send(buildGive(own, relation, response)));
  if (typeof reply === 'string') return reply;
  if (reply.step === 'refused') {
    party.refused(other, reply.text);
    return reply.text;
  }
  if (reply.step !== 'parcel') return `unexpected response to a gossip update: '${reply.step}'`;
  if (relation === 'adopts') return party.adopt(reply, response, other);
  // Another exchange may have changed the scheme meanwhile.
  if (differInScheme(own, other, response)) return OTHER_SCHEME;
  if (relation === 'same') party.merge(reply, other);
  return undefined;
}

/** Handles a gossip request from another node. */
export async function handleGossip(party: GossipParty, from: GossipPeer, body: Buffer): Promise<Buffer> {
  const message = decodeGossip(body);
  if (typeof message === 'string') return encodeGossip({ step: 'refused', text: message });
  if (message.step !== 'digest' && message.step !== 'give') {
    return encodeGossip({ step: 'refused', text: `'${message.step}' is not a request` });
  }
  const own = await sideFacing(party, from, message);
  const relation = relationOf(own, from.id, message);
  if (relation === 'foreign') {
    party.refused(from, FOREIGN);
    return encodeGossip({ step: 'refused', text: FOREIGN });
  }
  if (message.step === 'digest') return respondToDigest(own, message);
  if (differInScheme(own, from, message)) return encodeGossip({ step: 'refused', text: OTHER_SCHEME });
  // The initiator asks for no events, so it expects this node to adopt its log.
  if (relation === 'is adopted' && message.dots.length === 0) return encodeGossip({ step: 'refused', text: NOT_NEW });
  if (relation === 'same') party.merge(message, from);
  const error =
    relation === 'adopts'
      ? await party.adopt(message, message, from)
      : relation === 'is adopted'
        ? party.offerHistory(own.view, from)
        : undefined;
  if (error !== undefined) return encodeGossip({ step: 'refused', text: error });
  return respondToGive(await party.side(), message);
}

function decodeResponse(bytes: Buffer | CallError): GossipMessage | string {
  if (typeof bytes === 'string') return bytes;
  return bytes.length === 0 ? 'the other node gave no answer' : decodeGossip(bytes);
}

/** Chooses gossip partners: a random reachable node, usually in the local zone. */
export class Partners {
  /** The nodes for which the following fields were computed, including this one. */
  #nodes: readonly Member[] = [];
  #self: Member | undefined;
  #near: readonly Member[] = [];
  #far: readonly Member[] = [];

  constructor(private readonly random: World['random']) {}

  /** Chooses one of `nodes`. Undefined if no other one is `reachable`. */
  choose(self: Member, nodes: readonly Member[], reachable: (id: NodeId) => boolean): NodeId | undefined {
    if (nodes !== this.#nodes || self !== this.#self) this.#splitByZone(self, nodes);
    const staysNear = this.#far.length === 0 || this.random.below(100) < OWN_ZONE_PERCENT;
    const [first, second] = staysNear ? [this.#near, this.#far] : [this.#far, this.#near];
    return this.#oneOf(first, reachable) ?? this.#oneOf(second, reachable);
  }

  #splitByZone(self: Member, nodes: readonly Member[]): void {
    this.#nodes = nodes;
    this.#self = self;
    const others = nodes.filter(({ id }) => id !== self.id);
    this.#near = others.filter(({ zone }) => zone === self.zone);
    this.#far = others.filter(({ zone }) => zone !== self.zone);
  }

  #oneOf(members: readonly Member[], reachable: (id: NodeId) => boolean): NodeId | undefined {
    if (members.length === 0) return undefined;
    // Try one random node before filtering the list, since it is nearly always reachable.
    const drawn = members[this.random.below(members.length)];
    if (drawn !== undefined && reachable(drawn.id)) return drawn.id;
    const among = members.filter(({ id }) => reachable(id));
    return among.length === 0 ? undefined : among[this.random.below(among.length)]?.id;
  }
}

/** Schedules gossip rounds: periodically, and soon after an update. */
export class GossipRounds {
  #timer: Timer | undefined;
  #hasUpdates = false;
  #isStopped = false;
  /** Rounds triggered by updates start at multiples of `UPDATE_DELAY_MS` after this time. */
  #roundStartUs = 0;
  #running: Promise<void> = Promise.resolve();

  constructor(
    private readonly world: Pick<World, 'timers' | 'random' | 'clock'>,
    private readonly round: () => Promise<void>,
  ) {}

  start(): void {
    this.#roundStartUs = this.world.clock.monotonicUs();
    const beats = GOSSIP_PERIOD_MS / UPDATE_DELAY_MS;
    this.#wait(this.#hasUpdates ? UPDATE_DELAY_MS : (1 + this.world.random.below(beats)) * UPDATE_DELAY_MS);
  }

  /** Brings the next round forward because there is an update to spread. */
  scheduleSoon(): void {
    if (this.#hasUpdates) return;
    this.#hasUpdates = true;
    if (this.#timer === undefined) return;
    this.#timer.stop();
    const sinceMs = (this.world.clock.monotonicUs() - this.#roundStartUs) / 1000;
    this.#wait(UPDATE_DELAY_MS - (sinceMs % UPDATE_DELAY_MS));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    await this.#running;
  }

  #wait(delayMs: number): void {
    this.#timer = this.world.timers.after(delayMs, () => {
      this.#timer = undefined;
      this.#running = this.#runRound();
    });
  }

  async #runRound(): Promise<void> {
    this.#hasUpdates = false;
    this.#roundStartUs = this.world.clock.monotonicUs();
    await this.round();
    if (!this.#isStopped) this.#wait(this.#hasUpdates ? UPDATE_DELAY_MS : GOSSIP_PERIOD_MS);
  }
}
