import type { TopicKind } from '../../../cluster/services/pubsub/topics.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

/** The part of a connection that pub/sub uses. */
export interface Subscriber {
  subscriptions: Subscriptions | undefined;
  readonly resp: RespVersion;
  /** Whether the connection is closed or closing. */
  readonly isClosed: boolean;
  readonly replies: { push(bytes: Buffer): void };
}

/** A single name is stored without a Set to save memory: most clients have only one per kind. */
type Names = string | Set<string> | undefined;

/** One client's subscriptions. Allocated only for clients that have any. Names are latin1 strings. */
export class Subscriptions {
  readonly #names: Record<TopicKind, Names> = { channel: undefined, pattern: undefined, shard: undefined };
  readonly #client: Subscriber;
  readonly #unsubscribeAll: (client: Subscriber) => void;

  constructor(client: Subscriber, unsubscribeAll: (client: Subscriber) => void) {
    this.#client = client;
    this.#unsubscribeAll = unsubscribeAll;
  }

  /** Removes all subscriptions when the client disconnects. */
  end(): void {
    this.#unsubscribeAll(this.#client);
  }

  get isEmpty(): boolean {
    return this.count('channel') + this.count('pattern') + this.count('shard') === 0;
  }

  count(kind: TopicKind): number {
    const names = this.#names[kind];
    return typeof names === 'string' ? 1 : (names?.size ?? 0);
  }

  names(kind: TopicKind): Iterable<string> {
    const names = this.#names[kind];
    return typeof names === 'string' ? [names] : (names ?? []);
  }

  /** Returns false if the client was already subscribed. */
  add(kind: TopicKind, name: string): boolean {
    const names = this.#names[kind];
    if (names === name || (names instanceof Set && names.has(name))) return false;
    if (names === undefined) this.#names[kind] = name;
    else if (typeof names === 'string') this.#names[kind] = new Set([names, name]);
    else names.add(name);
    return true;
  }

  /** Returns false if the client was not subscribed. */
  delete(kind: TopicKind, name: string): boolean {
    const names = this.#names[kind];
    if (names instanceof Set) return names.delete(name);
    if (names !== name) return false;
    this.#names[kind] = undefined;
    return true;
  }
}
