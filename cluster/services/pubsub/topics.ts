/** Pub/sub topics (channels, patterns and shard channels) and their subscriber counts. */

import type { NodeId } from '../../ring/ring.js';

/** Append-only: the index is the wire code. */
export const TOPIC_KINDS = ['channel', 'pattern', 'shard'] as const;

/** `shard` is an `SPUBLISH` channel. Shard channels have their own namespace and never match patterns. */
export type TopicKind = (typeof TOPIC_KINDS)[number];
/** The topic kinds that can be published to. */
export type ChannelKind = Exclude<TopicKind, 'pattern'>;

/** `name` is a binary string (one character per byte). */
export interface Topic {
  readonly kind: TopicKind;
  readonly name: string;
}

/** How many clients of one node have subscribed to a topic. */
export interface TopicCount extends Topic {
  readonly count: number;
}

/** A shard channel's subscribers on other nodes. */
export interface Audience {
  readonly counts: ReadonlyMap<NodeId, number>;
  /** The nodes for which `counts` is complete. Any other that registers at homes may have subscribers. */
  readonly covered: ReadonlySet<NodeId>;
}

/** Starts the names of the shard topics through which nodes advertise their keyspace events. */
export const INTERNAL_PREFIX = '\0notify-keyspace-events ';

export function isInternalTopic(name: string): boolean {
  return name.startsWith(INTERNAL_PREFIX);
}

/** Whether the topic is registered at its home (`shards/`), instead of being announced to all nodes. */
export function hasHome({ kind, name }: Topic): boolean {
  return kind === 'shard' && !isInternalTopic(name);
}

/** Compiles a pattern into a predicate on channel names. */
export type Compile = (pattern: string) => (channel: string) => boolean;

/** Which topics the clients of one node have subscribed to. */
export class TopicCounts {
  readonly #counts = { channel: new Map<string, number>(), shard: new Map<string, number>() };
  readonly #patterns = new Map<string, { readonly matches: (channel: string) => boolean; count: number }>();

  constructor(private readonly compile: Compile) {}

  set({ kind, name, count }: TopicCount): void {
    if (kind !== 'pattern') {
      if (count === 0) this.#counts[kind].delete(name);
      else this.#counts[kind].set(name, count);
      return;
    }
    const known = this.#patterns.get(name);
    if (count === 0) this.#patterns.delete(name);
    else if (known === undefined) this.#patterns.set(name, { matches: this.compile(name), count });
    else known.count = count;
  }

  count({ kind, name }: Topic): number {
    return (kind === 'pattern' ? this.#patterns.get(name)?.count : this.#counts[kind].get(name)) ?? 0;
  }

  names(kind: TopicKind): Iterable<string> {
    return (kind === 'pattern' ? this.#patterns : this.#counts[kind]).keys();
  }

  /** HOT PATH. Returns the number of subscriptions that match the channel. */
  receivers(kind: ChannelKind, channel: string): number {
    let sum = this.#counts[kind].get(channel) ?? 0;
    if (kind === 'channel' && this.#patterns.size > 0) {
      for (const { matches, count } of this.#patterns.values()) if (matches(channel)) sum += count;
    }
    return sum;
  }
}
