/**
 * What this node knows of the subscribers of another one, and the messages for them.
 *
 * ```
 *   link up ── greet ──> its process number          told, from the first part to the last, by that process
 *                              └──────────── both: sure ─────────────┘   it gets only what somebody there wants
 *                                            else: not sure              it gets all messages
 * ```
 */
import type { Timers } from '../../ports/timers.js';
import type { Peer } from '../../wire/peer.js';
import type { Told } from './message.js';
import { Outbox } from './outbox.js';
import { type ChannelKind, type Compile, TopicCounts } from './topics.js';

export class Neighbour {
  readonly peer: Peer;
  readonly outbox: Outbox;
  /** Whether its link to this node has stood. */
  hasGreeted = false;
  readonly #compile: Compile;
  /** How many subscribers it has told of. */
  topics: TopicCounts;
  /** The life of the node that has told, and whether it has told all. */
  #toldBy: number | undefined;
  #isWhole = false;
  /** The life of the node at the other end of this node's link. */
  #process: number | undefined;

  /** `answered` is called when there may be room for further messages. */
  constructor(peer: Peer, timers: Timers, compile: Compile, answered: () => void) {
    this.peer = peer;
    this.outbox = new Outbox(peer, timers, answered);
    this.#compile = compile;
    this.topics = new TopicCounts(compile);
  }

  /** The node has answered a greeting; undefined: its link is lost. */
  linkedTo(process: number | undefined): void {
    this.#process = process;
  }

  hear({ process, part, topics }: Told): void {
    if (process !== this.#toldBy || part === 'first') {
      this.#toldBy = process;
      this.#isWhole = false;
      this.topics = new TopicCounts(this.#compile);
    }
    for (const topic of topics) this.topics.set(topic);
    if (part === 'last') this.#isWhole = true;
  }

  /** HOT PATH. Sends the message if somebody there may want it. Returns how often it is received there, as far as is known. */
  publish(kind: ChannelKind, channel: string, message: Buffer): number {
    const receivers = this.topics.receivers(kind, channel);
    const isSure = this.#isWhole && this.#process === this.#toldBy;
    if (!isSure || receivers > 0) this.outbox.add(kind, channel, message);
    return this.peer.reachable() ? receivers : 0;
  }
}
