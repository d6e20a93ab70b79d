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
import { type ChannelKind, type Compile, TopicCounts } from './topics.js';

export class Neighbour {
  readonly peer: Peer;
  readonly outbox: Outbox;
  /** Whether the peer has ever connected to this node and greeted it. */
  hasGreeted = false;
  readonly #compile: Compile;
  /** Subscriber counts reported by the peer. */
  topics: TopicCounts;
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

  applyUpdate({ process, part, topics }: SubscriptionUpdate): void {
    if (process !== this.#updatedBy || part === 'first') {
      this.#updatedBy = process;
      this.#isComplete = false;
      this.topics = new TopicCounts(this.#compile);
    }
    for (const topic of topics) this.topics.set(topic);
    if (part === 'last') this.#isComplete = true;
  }

  /**
   * HOT PATH. Sends the message if the peer may have subscribers for it. Returns the known number of receivers on the
   * peer.
   */
  publish(kind: ChannelKind, channel: string, message: Buffer): number {
    const receivers = this.topics.receivers(kind, channel);
    const isSynced = this.#isComplete && this.#process === this.#updatedBy;
    if (!isSynced || receivers > 0) this.outbox.add(kind, channel, message);
    return this.peer.reachable() ? receivers : 0;
  }
}
