/** Publish and subscribe over the whole cluster. The subscribers themselves are clients, whom the server knows. */

import { MalformedFields } from '../../bytes/byte-fields.js';
import { readU32, writeU32 } from '../../bytes/words.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { NOTICE_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { TELL_AGAIN_MS } from './limits.js';
import { GREETING, readMessage } from './message.js';
import { Neighbour } from './neighbour.js';
import { Telling } from './telling.js';
import type { ChannelKind, Compile, Topic, TopicCount, TopicCounts, TopicKind } from './topics.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

/** The subscribers of this node. */
export interface Audience {
  /** Gives a message to those who have subscribed, and returns how often. `message` is good only during the call. */
  deliver(kind: ChannelKind, channel: string, message: Buffer): number;
  /** How often a message would be received. */
  receivers(kind: ChannelKind, channel: string): number;
  /** All that somebody has subscribed to. Topics may come and go meanwhile. */
  topics(): Iterable<TopicCount>;
  readonly compile: Compile;
}

const NOBODY: Audience = { deliver: () => 0, receivers: () => 0, topics: () => [], compile: () => () => false };

export class Messages {
  readonly #timers: Timers;
  readonly #process: number;
  readonly #telling: Telling;
  readonly #neighbours = new Map<NodeId, Neighbour>();
  /** Publishers that wait until all nodes keep up. */
  #waiting: (() => void)[] = [];
  /** Runs while this node is new, and others may have no link to it yet. */
  #starting: Timer | undefined;
  /** Confirms the subscriptions of that time. */
  readonly #unconfirmed: (() => void)[] = [];
  #audience = NOBODY;
  #told: () => void = () => undefined;

  /** `process`: another number in each life of this node. */
  constructor(timers: Timers, peers: PeerSet, process: number) {
    this.#timers = timers;
    this.#process = process;
    this.#telling = new Telling(timers, this.#process, () => this.#audience.topics());
    peers.onAdded((peer) => this.#add(peer));
    peers.onRemoved((peer) => {
      this.#telling.forget(peer);
      if (this.#neighbours.get(peer.id)?.peer === peer) this.#neighbours.delete(peer.id);
      this.#letGo();
    });
  }

  /** From now on messages go to `audience`. To be called once, before anybody subscribes. A node that serves nobody asks for nothing. */
  serve(audience: Audience): void {
    this.#audience = audience;
    this.#starting = this.#timers.after(NOTICE_MS, () => this.#endStart());
    this.#endStartIfMet();
    for (const neighbour of this.#neighbours.values()) if (neighbour.peer.reachable()) this.#meet(neighbour);
  }

  /** From now on `told` is called when other nodes may have other subscribers than before. */
  onTold(told: () => void): void {
    this.#told = told;
  }

  /** Tells the others how many subscribers topics have now. `done`: as soon as their messages will come here. */
  changed(topics: readonly TopicCount[], done: () => void = () => undefined): void {
    this.#telling.change(topics, () => {
      if (this.#starting === undefined) done();
      else this.#unconfirmed.push(done);
    });
  }

  /** HOT PATH. Sends a message to all who have subscribed, wherever they are. Returns how often it is received. */
  publish(kind: ChannelKind, channel: string, message: Buffer): number {
    let receivers = this.#audience.deliver(kind, channel, message);
    for (const neighbour of this.#neighbours.values()) receivers += neighbour.publish(kind, channel, message);
    return receivers;
  }

  /** What `publish` would return. */
  receivers(kind: ChannelKind, channel: string): number {
    let receivers = this.#audience.receivers(kind, channel);
    for (const topics of this.#topicsElsewhere()) receivers += topics.receivers(kind, channel);
    return receivers;
  }

  /** Whether a node does not keep up, so that publishers should wait. */
  get isFull(): boolean {
    for (const { outbox } of this.#neighbours.values()) if (outbox.isFull) return true;
    return false;
  }

  /** Calls `publish` when all nodes keep up, at once if they do. */
  whenRoom(publish: () => void): void {
    if (this.isFull) this.#waiting.push(publish);
    else publish();
  }

  /** How many clients of other nodes have subscribed to a topic. */
  countElsewhere(topic: Topic): number {
    let sum = 0;
    for (const topics of this.#topicsElsewhere()) sum += topics.count(topic);
    return sum;
  }

  /** The topics that have subscribers at other nodes. Some may be named twice. */
  *namesElsewhere(kind: TopicKind): Generator<string, void> {
    for (const topics of this.#topicsElsewhere()) yield* topics.names(kind);
  }

  /** What nodes have told that can be reached. The clients of others have gone, or come back to another node. */
  *#topicsElsewhere(): Generator<TopicCounts, void> {
    for (const { peer, topics } of this.#neighbours.values()) if (peer.reachable()) yield topics;
  }

  readonly answer: AnswerQuery = (from, body, answer) => {
    try {
      const message = readMessage(body, (kind, channel, bytes) => this.#audience.deliver(kind, channel, bytes));
      const neighbour = this.#neighbours.get(from);
      if (message === 'greeting') {
        if (neighbour !== undefined) neighbour.hasGreeted = true;
        this.#endStartIfMet();
        return answer(this.#greeted());
      }
      if (message !== 'messages') {
        neighbour?.hear(message);
        this.#told();
      }
      // A node that is not known yet tells again.
      answer(message === 'messages' || neighbour !== undefined ? DONE : NOTHING);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      answer(NOTHING);
    }
  };

  stop(): void {
    this.#telling.stop();
    this.#endStart();
  }

  #endStartIfMet(): void {
    if ([...this.#neighbours.values()].every(({ hasGreeted }) => hasGreeted)) this.#endStart();
  }

  #endStart(): void {
    this.#starting?.stop();
    this.#starting = undefined;
    for (const confirm of this.#unconfirmed.splice(0)) confirm();
  }

  #add(peer: Peer): void {
    const compile: Compile = (pattern) => this.#audience.compile(pattern);
    const neighbour = new Neighbour(peer, this.#timers, compile, () => this.#letGo());
    this.#neighbours.set(peer.id, neighbour);
    peer.onReachableChange((reachable) => {
      neighbour.linkedTo(undefined);
      if (!reachable) this.#telling.forget(peer);
      else if (this.#audience !== NOBODY) this.#meet(neighbour);
      this.#told();
    });
  }

  #meet(neighbour: Neighbour): void {
    void this.#greet(neighbour);
    void this.#telling.tellAll(neighbour.peer);
  }

  #greeted(): Buffer {
    const answer = Buffer.alloc(4);
    writeU32(answer, 0, this.#process);
    return answer;
  }

  async #greet(neighbour: Neighbour): Promise<void> {
    const answer = await ask(neighbour.peer, QUERY_KIND.messages, GREETING);
    if (typeof answer !== 'string' && answer.length === 4) neighbour.linkedTo(readU32(answer, 0));
    else if (neighbour.peer.reachable()) {
      this.#timers.after(TELL_AGAIN_MS, () => {
        if (neighbour.peer.reachable()) void this.#greet(neighbour);
      });
    }
  }

  #letGo(): void {
    while (this.#waiting.length > 0 && !this.isFull) this.#waiting.shift()?.();
  }
}
