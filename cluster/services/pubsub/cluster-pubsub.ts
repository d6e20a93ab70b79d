/** Cluster-wide pub/sub. Routes messages between nodes; the server layer manages the subscribed clients. */

import { MalformedFields } from '../../bytes/byte-fields.js';
import { readU32, writeU32 } from '../../bytes/words.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { NodeId, Ring } from '../../ring/ring.js';
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import { DistinctPatterns } from './distinct-patterns.js';
import { RETRY_MS } from './limits.js';
import { GREETING, readMessage, type SubscriptionUpdate } from './message.js';
import { Neighbour } from './neighbour.js';
import { NO_AUDIENCE } from './shards/audiences.js';
import { Homes } from './shards/homes.js';
import { ShardChannels } from './shards/shard-channels.js';
import { SubscriptionAnnouncer } from './subscription-announcer.js';
import {
  type Audience,
  type ChannelKind,
  type Compile,
  hasHome,
  isInternalTopic,
  type Topic,
  type TopicCount,
  type TopicCounts,
  type TopicKind,
} from './topics.js';

const REJECTED = Buffer.alloc(0);
const DONE = Buffer.of(0);

export interface LocalSubscribers {
  /**
   * Delivers a message to local subscribers and returns the number of deliveries. `message` is valid only during the
   * call.
   */
  deliver(kind: ChannelKind, channel: string, message: Buffer): number;
  /** Returns the number of deliveries that a message to this channel would cause. */
  receivers(kind: ChannelKind, channel: string): number;
  /** All topics that have subscribers. The set may change during iteration. */
  topics(): Iterable<TopicCount>;
  readonly compile: Compile;
}

const NO_SUBSCRIBERS: LocalSubscribers = {
  deliver: () => 0,
  receivers: () => 0,
  topics: () => [],
  compile: () => () => false,
};

export interface PubSubDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly peers: PeerSet;
  readonly features: Features;
  readonly self: NodeId;
  /** Identifies this node's incarnation. */
  readonly process: number;
  ring(): Ring;
}

export class ClusterPubSub {
  readonly shards: ShardChannels;
  /** Set while this site has links. `message` is valid only during the call. */
  toOtherSites: ((kind: ChannelKind, channel: string, message: Buffer) => void) | undefined;
  readonly #timers: Timers;
  readonly #features: Features;
  readonly #process: number;
  readonly #announcer: SubscriptionAnnouncer;
  readonly #neighbours = new Map<NodeId, Neighbour>();
  /** Those of this node and of its reachable peers. */
  readonly #patterns = new DistinctPatterns();
  /** Publishers blocked by backpressure from a slow peer. */
  #waiting: (() => void)[] = [];
  /** Active during startup, while peers may not have connected to this node yet. */
  #starting: Timer | undefined;
  /** Callbacks that confirm the subscriptions made during startup. */
  readonly #unconfirmed: (() => void)[] = [];
  #subscribers = NO_SUBSCRIBERS;
  #onUpdate: () => void = () => undefined;

  constructor({ world, peers, features, self, process, ring }: PubSubDependencies) {
    this.#timers = world.timers;
    this.#features = features;
    this.#process = process;
    this.#patterns.add(this, []);
    this.#announcer = new SubscriptionAnnouncer(
      world.timers,
      process,
      () => this.#topicsWhere((topic) => this.shards.registrar.epoch === 0 || !hasHome(topic)),
      () => this.shards.registrar.epoch,
    );
    this.shards = new ShardChannels(world, new Homes(self, ring, this.#neighbours), {
      process,
      counts: () => this.#topicsWhere(hasHome),
      countOf: (channel) => this.#subscribers.receivers('shard', channel),
      compile: (pattern) => this.#subscribers.compile(pattern),
      announce: (done) => this.#announcer.announceEpoch(done),
    });
    peers.onAdded((peer) => this.#add(peer));
    peers.onRemoved((peer) => {
      this.#announcer.removePeer(peer);
      this.#patterns.remove(peer);
      if (this.#neighbours.get(peer.id)?.peer === peer) this.#neighbours.delete(peer.id);
      if (peers.get(peer.id) === undefined) this.shards.registry.remove(peer.id);
      this.shards.linkChanged();
      this.#resumePublishers();
    });
  }

  /**
   * Starts delivering messages to `subscribers`. Call once, before any client subscribes. Until then, this node does
   * not greet its peers or announce subscriptions.
   */
  serve(subscribers: LocalSubscribers): void {
    this.#subscribers = subscribers;
    this.#starting = this.#timers.after(RECOVERY_DETECTION_MS, () => this.#endStart());
    this.#endStartIfGreeted();
    for (const neighbour of this.#neighbours.values()) if (neighbour.peer.reachable()) this.#handshake(neighbour);
  }

  /** Registers a listener for possible changes in other nodes' subscriptions. */
  onRemoteUpdate(listener: () => void): void {
    this.#onUpdate = listener;
  }

  /** Announces new subscriber counts to the peers. Calls `done` once they will route matching messages to this node. */
  changed(topics: readonly TopicCount[], done: () => void = () => undefined): void {
    this.#propagate(topics, () => {
      if (this.#starting === undefined) done();
      else this.#unconfirmed.push(done);
    });
  }

  /** Announces lower subscriber counts. Calls `done` once the reachable peers have them. */
  withdrawn(topics: readonly TopicCount[], done: () => void): void {
    this.#propagate(topics, done);
  }

  #propagate(topics: readonly TopicCount[], done: () => void): void {
    this.#patterns.update(this, topics);
    const registered = this.#neighbours.size > 0 && this.#features.has('shardHomes') ? topics.filter(hasHome) : [];
    if (registered.length === 0) {
      this.#announcer.change(topics, done);
      return;
    }
    let pending = 2;
    const ended = (): void => void (--pending === 0 && done());
    this.shards.registrar.change(registered, ended);
    const announced = topics.filter((topic) => !hasHome(topic));
    this.#announcer.change(announced, ended);
  }

  *#topicsWhere(isWanted: (topic: Topic) => boolean): Generator<TopicCount, void> {
    for (const topic of this.#subscribers.topics()) if (isWanted(topic)) yield topic;
  }

  /**
   * HOT PATH. Sends a message to its subscribers on all nodes. Returns the number of deliveries. If the audience of a
   * shard channel is neither known nor `found`, the message goes to all nodes, and the number may be too low.
   */
  publish(kind: ChannelKind, channel: string, message: Buffer, found?: Audience): number {
    this.toOtherSites?.(kind, channel, message);
    return this.publishInSite(kind, channel, message, found);
  }

  publishInSite(kind: ChannelKind, channel: string, message: Buffer, found?: Audience): number {
    const audience = kind === 'shard' && !isInternalTopic(channel) ? this.#audienceOf(channel, found) : undefined;
    let receivers = this.#subscribers.deliver(kind, channel, message);
    for (const neighbour of this.#neighbours.values()) receivers += neighbour.publish(kind, channel, message, audience);
    return receivers;
  }

  #audienceOf(channel: string, found: Audience | undefined): Audience {
    const { audiences } = this.shards;
    const audience = audiences.known(channel) ?? found;
    if (audience === undefined) void audiences.find(channel);
    return audience ?? NO_AUDIENCE;
  }

  /** Returns the count that `publish` would for a plain channel, without sending anything. */
  receivers(channel: string): number {
    let receivers = this.#subscribers.receivers('channel', channel);
    for (const topics of this.#remoteTopics()) receivers += topics.receivers('channel', channel);
    return receivers;
  }

  /** How many clients of other nodes have subscribed to a shard channel, or undefined if that needs a lookup. */
  knownShardCount(channel: string): number | undefined {
    if (isInternalTopic(channel)) return this.remoteCount({ kind: 'shard', name: channel });
    const audience = this.shards.audiences.known(channel);
    return audience && this.#sizeOf(channel, audience);
  }

  async findShardCount(channel: string): Promise<number> {
    return this.#sizeOf(channel, await this.shards.audiences.find(channel));
  }

  #sizeOf(channel: string, audience: Audience): number {
    let sum = 0;
    for (const neighbour of this.#neighbours.values()) {
      if (neighbour.peer.reachable()) sum += neighbour.receivers('shard', channel, audience);
    }
    return sum;
  }

  /** Whether any peer's outbox is full, in which case publishers should wait. */
  get isFull(): boolean {
    for (const { outbox } of this.#neighbours.values()) if (outbox.isFull) return true;
    return false;
  }

  /** Resolves once the reachable peers have delivered the messages of earlier ticks. Links keep their order. */
  whenDelivered(): Promise<unknown> {
    const peers = Array.from(this.#neighbours.values(), ({ peer }) => peer).filter((peer) => peer.reachable());
    return Promise.all(peers.map((peer) => queryPeer(peer, QUERY_KIND.messages, GREETING)));
  }

  /** Calls `publish` as soon as no outbox is full, possibly immediately. */
  whenWritable(publish: () => void): void {
    if (this.isFull) this.#waiting.push(publish);
    else publish();
  }

  /** How many clients of other nodes have subscribed to a topic that has no home. */
  remoteCount(topic: Topic): number {
    let sum = 0;
    for (const topics of this.#remoteTopics()) sum += topics.count(topic);
    return sum;
  }

  /** How many patterns have subscribers on any reachable node, including this one. */
  get patternCount(): number {
    return this.#patterns.count;
  }

  /** Yields the topics that have subscribers on other nodes. May yield duplicates. */
  *remoteNames(kind: TopicKind): Generator<string, void> {
    for (const topics of this.#remoteTopics()) yield* topics.names(kind);
  }

  /**
   * Yields the subscriptions of reachable peers. Clients of an unreachable peer have left or will reconnect to another
   * node.
   */
  *#remoteTopics(): Generator<TopicCounts, void> {
    for (const { peer, topics } of this.#neighbours.values()) if (peer.reachable()) yield topics;
  }

  readonly answer: QueryResponder = (from, body, answer) => {
    try {
      const message = readMessage(body, (kind, channel, bytes) => this.#subscribers.deliver(kind, channel, bytes));
      const neighbour = this.#neighbours.get(from);
      if (message === 'greeting') {
        if (neighbour !== undefined) neighbour.hasGreeted = true;
        this.#endStartIfGreeted();
        return answer(this.#greetingResponse());
      }
      if (message !== 'messages') {
        if (message.part === 'first' || (message.epoch ?? 0) !== neighbour?.epoch) this.shards.audiences.reset();
        if (neighbour !== undefined) this.#applyUpdate(neighbour, message);
        this.#onUpdate();
      }
      // Reject an update from a peer that is not known yet. The peer will retry.
      answer(message === 'messages' || neighbour !== undefined ? DONE : REJECTED);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      answer(REJECTED);
    }
  };

  stop(): void {
    this.#announcer.stop();
    this.shards.stop();
    this.#endStart();
  }

  #applyUpdate(neighbour: Neighbour, update: SubscriptionUpdate): void {
    const before = neighbour.topics;
    neighbour.applyUpdate(update);
    this.#patterns.update(neighbour.peer, update.topics, neighbour.topics !== before);
  }

  #endStartIfGreeted(): void {
    if ([...this.#neighbours.values()].every(({ hasGreeted }) => hasGreeted)) this.#endStart();
  }

  #endStart(): void {
    this.#starting?.stop();
    this.#starting = undefined;
    for (const confirm of this.#unconfirmed.splice(0)) confirm();
  }

  #add(peer: Peer): void {
    const compile: Compile = (pattern) => this.#subscribers.compile(pattern);
    const neighbour = new Neighbour(peer, this.#timers, compile, () => this.#resumePublishers());
    this.#neighbours.set(peer.id, neighbour);
    if (peer.reachable()) this.#patterns.add(peer, []);
    peer.onReachableChange((reachable) => {
      if (reachable) this.#patterns.add(peer, neighbour.topics.names('pattern'));
      else this.#patterns.remove(peer);
      neighbour.setIncarnation(undefined);
      this.shards.linkChanged();
      if (!reachable) this.#announcer.removePeer(peer);
      else if (this.#subscribers !== NO_SUBSCRIBERS) this.#handshake(neighbour);
      this.#onUpdate();
    });
  }

  #handshake(neighbour: Neighbour): void {
    void this.#greet(neighbour);
    void this.#announcer.sendSnapshot(neighbour.peer);
  }

  #greetingResponse(): Buffer {
    const answer = Buffer.alloc(4);
    writeU32(answer, 0, this.#process);
    return answer;
  }

  async #greet(neighbour: Neighbour): Promise<void> {
    const answer = await queryPeer(neighbour.peer, QUERY_KIND.messages, GREETING);
    if (typeof answer !== 'string' && answer.length === 4) neighbour.setIncarnation(readU32(answer, 0));
    else if (neighbour.peer.reachable()) {
      this.#timers.after(RETRY_MS, () => {
        if (neighbour.peer.reachable()) void this.#greet(neighbour);
      });
    }
  }

  #resumePublishers(): void {
    while (this.#waiting.length > 0 && !this.isFull) this.#waiting.shift()?.();
  }
}
