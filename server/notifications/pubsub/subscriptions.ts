import type { TopicKind } from '../../../cluster/services/pubsub/topics.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

/** The parts of a connection that matter here. */
export interface Subscriber {
  subscriptions: Subscriptions | undefined;
  readonly resp: RespVersion;
  /** Whether it takes no more requests. */
  readonly isClosed: boolean;
  readonly replies: { push(bytes: Buffer): void };
}

/** Most clients have one name of a kind, for which a set would be large. */
type Names = string | Set<string> | undefined;

/** What one client has subscribed to. There are none of these for the others. Names have one character for each byte. */
export class Subscriptions {
  private channel: Names = undefined;
  private pattern: Names = undefined;
  private shard: Names = undefined;
  private readonly client: Subscriber;
  private readonly leave: (client: Subscriber) => void;

  constructor(client: Subscriber, leave: (client: Subscriber) => void) {
    this.client = client;
    this.leave = leave;
  }

  /** The client has gone. */
  end(): void {
    this.leave(this.client);
  }

  get isEmpty(): boolean {
    return this.count('channel') + this.count('pattern') + this.count('shard') === 0;
  }

  count(kind: TopicKind): number {
    const names = this[kind];
    return typeof names === 'string' ? 1 : (names?.size ?? 0);
  }

  names(kind: TopicKind): Iterable<string> {
    const names = this[kind];
    return typeof names === 'string' ? [names] : (names ?? []);
  }

  /** Returns whether it is new. */
  add(kind: TopicKind, name: string): boolean {
    const names = this[kind];
    if (names === name || (names instanceof Set && names.has(name))) return false;
    if (names === undefined) this[kind] = name;
    else if (typeof names === 'string') this[kind] = new Set([names, name]);
    else names.add(name);
    return true;
  }

  /** Returns whether it was there. */
  delete(kind: TopicKind, name: string): boolean {
    const names = this[kind];
    if (names instanceof Set) return names.delete(name);
    if (names !== name) return false;
    this[kind] = undefined;
    return true;
  }
}
