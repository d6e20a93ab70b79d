/** Tests cluster pub/sub with in-process nodes whose links can be taken down. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { PeerSet } from '../../../../../cluster/membership/peers.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { ClusterPubSub, type LocalSubscribers } from '../../../../../cluster/services/pubsub/cluster-pubsub.js';
import { UNACKED_BYTES_MAX } from '../../../../../cluster/services/pubsub/limits.js';
import { type TopicCount, TopicCounts, type TopicKind } from '../../../../../cluster/services/pubsub/topics.js';
import { RECOVERY_DETECTION_MS } from '../../../../../cluster/wire/limits.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';

const SETTLED_MS = 2_000;
const CHANNEL = 'news';

/** A link from one node to another. */
class Link {
  isUp = false;
  /** Number of message frames sent over this link. */
  frames = 0;
  readonly id: NodeId;
  #callbacks: ((isUp: boolean) => void)[] = [];

  constructor(
    readonly from: Node,
    readonly to: () => Node,
  ) {
    this.id = to().id;
  }

  reachable = (): boolean => this.isUp;

  onReachableChange(callback: (isUp: boolean) => void): void {
    this.#callbacks.push(callback);
  }

  /** Drops the listeners of a process that has died. */
  clearListeners(): void {
    this.#callbacks = [];
  }

  setReachable(isUp: boolean): void {
    this.isUp = isUp;
    for (const callback of this.#callbacks) callback(isUp);
  }

  query(handler: ReplyHandler, query: Buffer): void {
    const peer = this as unknown as Peer;
    if (!this.isUp) {
      handler.failed(peer, 'unreachable');
      return;
    }
    const body = Buffer.from(query.subarray(1));
    if (body.readUInt8(0) === 3) this.frames++;
    const { timers } = this.from.world;
    timers.after(1, () => {
      if (!this.isUp) return handler.failed(peer, 'unreachable');
      this.to().messages.answer(this.from.id, body, (reply) =>
        timers.after(1, () => handler.forwardReplied(peer, reply)),
      );
    });
  }
}

class Node implements LocalSubscribers {
  readonly id: NodeId;
  readonly links: Link[] = [];
  readonly received: string[] = [];
  messages: ClusterPubSub;
  counts = new TopicCounts(this.compile);
  #incarnations = 0;

  constructor(
    readonly world: ManualWorld,
    name: string,
  ) {
    this.id = name.repeat(40) as NodeId;
    this.messages = this.#begin();
  }

  compile(pattern: string) {
    return (channel: string): boolean => channel.startsWith(pattern);
  }

  deliver(kind: 'channel' | 'shard', channel: string, message: Buffer): number {
    const count = this.receivers(kind, channel);
    if (count > 0) this.received.push(message.toString());
    return count;
  }

  receivers(kind: 'channel' | 'shard', channel: string): number {
    return this.counts.receivers(kind, channel);
  }

  *topics(): Generator<TopicCount, void> {
    for (const kind of ['channel', 'pattern', 'shard'] as const) {
      for (const name of this.counts.names(kind)) yield { kind, name, count: this.counts.count({ kind, name }) };
    }
  }

  /** Resolves when the subscription is confirmed. */
  subscribe(kind: TopicKind, name: string, count = 1): Promise<void> {
    const topic = { kind, name, count };
    this.counts.set(topic);
    return this.world.timers.until(new Promise((resolve) => this.messages.changed([topic], resolve)));
  }

  publish(message: string): number {
    return this.messages.publish('channel', CHANNEL, Buffer.from(message));
  }

  /** Simulates a process restart. The links are reused and stay down. */
  restart(): void {
    this.messages.stop();
    for (const link of this.links) link.clearListeners();
    this.counts = new TopicCounts(this.compile);
    this.messages = this.#begin();
  }

  #begin(): ClusterPubSub {
    const links = this.links as unknown as Peer[];
    const peers: PeerSet = {
      get: (id) => links.find((link) => link.id === id),
      values: () => links,
      onAdded: (callback) => {
        this.added = callback;
        for (const link of links) callback(link);
      },
      onRemoved: () => undefined,
    };
    this.#incarnations++;
    const messages = new ClusterPubSub({
      world: this.world,
      peers,
      features: { has: () => false },
      self: this.id,
      process: this.#incarnations,
      ring: () => assert.fail('announced topics need no ring'),
    });
    messages.serve(this);
    return messages;
  }

  added: (peer: Peer) => void = () => undefined;

  linkTo(other: Node): Link {
    const link = new Link(this, () => other);
    this.links.push(link);
    this.added(link as unknown as Peer);
    return link;
  }
}

async function pair() {
  const world = new ManualWorld();
  const [publisher, subscriber] = [new Node(world, 'a'), new Node(world, 'b')];
  const [there, back] = [publisher.linkTo(subscriber), subscriber.linkTo(publisher)];
  const settle = () => world.timers.advance(SETTLED_MS);
  return { world, publisher, subscriber, there, back, settle };
}

test('messages go only to nodes with subscribers, in one frame per tick', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  back.setReachable(true);
  await settle();
  t.is(publisher.publish('nobody'), 0);
  await settle();
  t.is(there.frames, 0);
  await subscriber.subscribe('channel', CHANNEL, 2);
  await subscriber.subscribe('pattern', 'ne');
  t.deepEqual([publisher.publish('one'), publisher.publish('two')], [3, 3]);
  await settle();
  t.is(there.frames, 1);
  t.deepEqual(subscriber.received, ['one', 'two']);
  await subscriber.subscribe('channel', CHANNEL, 0);
  await subscriber.subscribe('pattern', 'ne', 0);
  t.is(publisher.publish('three'), 0);
  await settle();
  t.is(there.frames, 1);
});

test('a node gets all messages until it announces its subscriptions, also after a restart', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  await subscriber.subscribe('channel', CHANNEL);
  publisher.publish('before it can tell');
  await settle();
  back.setReachable(true);
  await settle();
  t.is(publisher.publish('told'), 1);
  await settle();
  there.setReachable(false);
  back.setReachable(false);
  subscriber.restart();
  there.setReachable(true);
  await settle();
  await subscriber.subscribe('channel', CHANNEL);
  publisher.publish('in its next life');
  await settle();
  t.deepEqual(subscriber.received, ['before it can tell', 'told', 'in its next life']);
});

test('a subscription on a newly started node is confirmed once its peers can send to it', async (t) => {
  const { world, publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  back.setReachable(true);
  await settle();
  there.setReachable(false);
  back.setReachable(false);
  subscriber.restart();
  world.timers.after(10, () => back.setReachable(true));
  world.timers.after(50, () => there.setReachable(true));
  await subscriber.subscribe('channel', CHANNEL);
  publisher.publish('first');
  await settle();
  t.deepEqual(subscriber.received, ['first']);
});

test('a down node delays subscriptions on a newly started node only for a limited time', async (t) => {
  const { world, subscriber } = await pair();
  subscriber.restart();
  await subscriber.subscribe('channel', CHANNEL);
  t.is(world.timers.elapsedMs, RECOVERY_DETECTION_MS);
  await subscriber.subscribe('channel', 'other');
  t.is(world.timers.elapsedMs, RECOVERY_DETECTION_MS);
});

test('subscriptions made while a link was down are announced when it recovers', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  back.setReachable(true);
  await settle();
  back.setReachable(false);
  await subscriber.subscribe('channel', CHANNEL);
  t.is(publisher.publish('missed'), 0);
  back.setReachable(true);
  await settle();
  t.is(publisher.publish('heard'), 1);
  await settle();
  t.deepEqual(subscriber.received, ['heard']);
});

test('subscribers on a down node are not counted until it recovers', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  back.setReachable(true);
  await settle();
  await subscriber.subscribe('channel', CHANNEL);
  const counts = () => [
    publisher.publish('x'),
    publisher.messages.receivers(CHANNEL),
    publisher.messages.remoteCount({ kind: 'channel', name: CHANNEL }),
    [...publisher.messages.remoteNames('channel')].length,
  ];
  t.deepEqual(counts(), [1, 1, 1, 1]);
  there.setReachable(false);
  t.deepEqual(counts(), [0, 0, 0, 0]);
  there.setReachable(true);
  t.deepEqual(counts(), [1, 1, 1, 1]);
});

test('a pattern counts once, while a reachable node has a subscriber', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  const counts: number[] = [];
  const link = (isUp: boolean) => () => {
    for (const each of [there, back]) each.setReachable(isUp);
  };
  for (const step of [
    link(true),
    () => subscriber.subscribe('pattern', 'a', 2),
    () => publisher.subscribe('pattern', 'a'),
    () => subscriber.subscribe('pattern', 'b'),
    () => publisher.subscribe('pattern', 'a', 0),
    link(false),
    link(true),
    () => subscriber.subscribe('pattern', 'a', 0),
    link(false),
    () => subscriber.restart(),
    link(true),
  ]) {
    await step();
    await settle();
    counts.push(publisher.messages.patternCount);
  }
  t.deepEqual(counts, [0, 1, 1, 2, 2, 0, 2, 1, 0, 0, 0]);
});

test('publishers block on a slow node, and resume when it catches up or goes down', async (t) => {
  const { publisher, subscriber, there, back, settle } = await pair();
  there.setReachable(true);
  back.setReachable(true);
  await settle();
  await subscriber.subscribe('channel', CHANNEL);
  const long = Buffer.alloc(UNACKED_BYTES_MAX / 4);
  const fill = (): string[] => {
    const done: string[] = [];
    for (let count = 0; count < 5; count++) publisher.messages.publish('channel', CHANNEL, long);
    t.true(publisher.messages.isFull);
    publisher.messages.whenWritable(() => done.push('goes on'));
    t.deepEqual(done, []);
    return done;
  };
  const first = fill();
  await settle();
  t.deepEqual(first, ['goes on']);
  const second = fill();
  there.setReachable(false);
  await settle();
  t.deepEqual(second, ['goes on']);
});
