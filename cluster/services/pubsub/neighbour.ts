/**
 * Pub/sub state for one peer: its known subscriptions and its outgoing messages.
 *
 * ```
 *   in sync       the incarnation that answered the greeting has sent a full snapshot    send only subscribed messages
 *   not in sync   any other state                                                        send all messages
 * ```
 */
import type { Timers } from '../../ports/timers.js';
import type { Peer } from '../../wire/peer.js';
import type { SubscriptionUpdate } from './message.js';
import { Outbox } from './outbox.js';
import { type Audience, type ChannelKind, type Compile, hasHome, TopicCounts } from './topics.js';

export class Neighbour {
  readonly peer: Peer;
  readonly outbox: Outbox;
  /** Whether the peer has ever connected to this node and greeted it. */
  hasGreeted = false;
  readonly #compile: Compile;
  /** Subscriber counts reported by the peer. */
  topics: TopicCounts;
  /** Nonzero if the peer registers its shard channels at their homes. `topics` then lacks them. */
  epoch = 0;
  /** The peer incarnation that reported `topics`, and whether its snapshot is complete. */
  #updatedBy: number | undefined;
  #isComplete = false;
  /** The peer incarnation that this node is connected to. */
  #process: number | undefined;

  /** `onAck` is called when the outbox may have capacity again. */
  constructor(peer: Peer, timers: Timers, compile: Compile, onAck: () => void) {
    this.peer = peer;
    this.outbox = new Outbox(peer, timers, onAck);
    this.#compile = compile;
    this.topics = new TopicCounts(compile);
  }

  /** Records the incarnation from the peer's greeting response. Pass undefined when the link is lost. */
  setIncarnation(process: number | undefined): void {
    this.#process = process;
  }

  applyUpdate({ epoch = 0, process, part, topics }: SubscriptionUpdate): void {
    if (process !== this.#updatedBy || part === 'first') {
      this.#updatedBy = process;
      this.#isComplete = false;
      this.topics = new TopicCounts(this.#compile);
    }
    if (epoch !== 0 && this.epoch === 0) this.#dropShardChannels();
    this.epoch = epoch;
    for (const topic of topics) if (epoch === 0 || !hasHome(topic)) this.topics.set(topic);
    if (part === 'last') this.#isComplete = true;
  }

  /**
   * HOT PATH. Sends the message if the peer may have subscribers for it. Returns the known number of receivers on the
   * peer. `audience` is given for a channel that has a home.
   */
  publish(kind: ChannelKind, channel: string, message: Buffer, audience: Audience | undefined): number {
    const receivers = this.receivers(kind, channel, audience);
    const isSynced = this.#isComplete && this.#process === this.#updatedBy;
    const isCovered = audience === undefined || this.epoch === 0 || audience.covered.has(this.peer.id);
    if (!isSynced || !isCovered || receivers > 0) this.outbox.add(kind, channel, message);
    return this.peer.reachable() ? receivers : 0;
  }

  receivers(kind: ChannelKind, channel: string, audience: Audience | undefined): number {
    if (audience === undefined || this.epoch === 0) return this.topics.receivers(kind, channel);
    return audience.counts.get(this.peer.id) ?? 0;
  }

  #dropShardChannels(): void {
    for (const name of this.topics.names('shard')) {
      const topic = { kind: 'shard', name, count: 0 } as const;
      if (hasHome(topic)) this.topics.set(topic);
    }
  }
}
