/** HOT PATH (`deliver`). This node's pub/sub subscribers, indexed by channel and pattern. */

import { compileExactGlob } from '../../../cluster/bytes/glob.js';
import type { LocalSubscribers } from '../../../cluster/services/pubsub/cluster-pubsub.js';
import {
  type ChannelKind,
  isInternalTopic,
  TOPIC_KINDS,
  type Topic,
  type TopicCount,
  type TopicKind,
} from '../../../cluster/services/pubsub/topics.js';
import { type Subscriber, Subscriptions } from '../../net/connection/subscriptions.js';
import { EncodedMessage } from './encoded-message.js';

const MESSAGE_TYPES = { channel: 'message', shard: 'smessage' } as const;

export class Subscribers implements LocalSubscribers {
  readonly compile = compileExactGlob;
  readonly #byName: Readonly<Record<TopicKind, Map<string, Set<Subscriber>>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  readonly #matches = new Map<string, (channel: string) => boolean>();
  readonly #internalShardTopics = new Set<string>();
  /** Receives the new subscriber counts when a client disconnects. */
  readonly #onChange: (topics: readonly TopicCount[]) => void;

  constructor(onChange: (topics: readonly TopicCount[]) => void) {
    this.#onChange = onChange;
  }

  /** Number of channels or patterns of this kind that have subscribers, without the internal ones. */
  count(kind: TopicKind): number {
    return this.#byName[kind].size - (kind === 'shard' ? this.#internalShardTopics.size : 0);
  }

  names(kind: TopicKind): Iterable<string> {
    return this.#byName[kind].keys();
  }

  countOf({ kind, name }: Topic): number {
    return this.#byName[kind].get(name)?.size ?? 0;
  }

  /** Returns the new subscriber count, or undefined if the client was already subscribed. */
  add(client: Subscriber, kind: TopicKind, name: string): TopicCount | undefined {
    client.subscriptions ??= new Subscriptions(client, this.#unsubscribeAll);
    if (!client.subscriptions.add(kind, name)) return undefined;
    let clients = this.#byName[kind].get(name);
    if (clients === undefined) {
      clients = new Set();
      this.#byName[kind].set(name, clients);
      if (kind === 'pattern') this.#matches.set(name, this.compile(name));
      if (kind === 'shard' && isInternalTopic(name)) this.#internalShardTopics.add(name);
    }
    clients.add(client);
    return { kind, name, count: clients.size };
  }

  /** Returns the remaining subscriber count, or undefined if the client was not subscribed. */
  remove(client: Subscriber, kind: TopicKind, name: string): TopicCount | undefined {
    const { subscriptions } = client;
    if (subscriptions?.delete(kind, name) !== true) return undefined;
    if (subscriptions.isEmpty) client.subscriptions = undefined;
    const clients = this.#byName[kind].get(name);
    clients?.delete(client);
    const count = clients?.size ?? 0;
    if (count === 0) this.#byName[kind].delete(name);
    if (count === 0 && kind === 'pattern') this.#matches.delete(name);
    if (count === 0 && kind === 'shard') this.#internalShardTopics.delete(name);
    return { kind, name, count };
  }

  deliver(kind: ChannelKind, channel: string, message: Buffer): number {
    const direct = this.#byName[kind].get(channel);
    let count = direct === undefined ? 0 : send(direct, new EncodedMessage([MESSAGE_TYPES[kind], channel], message));
    if (kind === 'shard' || this.#matches.size === 0) return count;
    for (const [pattern, matches] of this.#matches) {
      const clients = matches(channel) ? this.#byName.pattern.get(pattern) : undefined;
      if (clients !== undefined) count += send(clients, new EncodedMessage(['pmessage', pattern, channel], message));
    }
    return count;
  }

  receivers(kind: ChannelKind, channel: string): number {
    let sum = this.#byName[kind].get(channel)?.size ?? 0;
    if (kind === 'shard') return sum;
    for (const [pattern, matches] of this.#matches) {
      if (matches(channel)) sum += this.#byName.pattern.get(pattern)?.size ?? 0;
    }
    return sum;
  }

  *topics(): Generator<TopicCount, void> {
    for (const kind of TOPIC_KINDS) {
      for (const [name, { size }] of this.#byName[kind]) yield { kind, name, count: size };
    }
  }

  /** Removes all subscriptions of the client, and returns the remaining counts. */
  removeAll(client: Subscriber): TopicCount[] {
    const { subscriptions } = client;
    return TOPIC_KINDS.flatMap((kind) =>
      [...(subscriptions?.names(kind) ?? [])].flatMap((name) => this.remove(client, kind, name) ?? []),
    );
  }

  readonly #unsubscribeAll = (client: Subscriber): void => this.#onChange(this.removeAll(client));
}

/** `clients` may shrink during the loop, because a push closes a client that exceeds its output limit. */
function send(clients: ReadonlySet<Subscriber>, message: EncodedMessage): number {
  let count = 0;
  for (const client of clients) {
    if (client.isClosed) continue;
    client.replies.push(message.bytesFor(client.resp));
    count++;
  }
  return count;
}
