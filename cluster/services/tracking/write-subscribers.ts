/** The replica's side of tracking: which peers cache which keys and prefixes, and what they have yet to fetch. */
import type { Timer, Timers } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { EVICTED_SHARE, SUBSCRIBER_TIMEOUT_MS } from './limits.js';
import { POLL, POLL_ALL, type WrittenKey, WrittenKeys } from './written-keys.js';

const EVERY_KEY: readonly string[] = [''];

class Subscriber {
  readonly pending = new WrittenKeys();
  /** The entry of every key that only this peer has registered. */
  readonly alone: readonly Subscriber[] = [this];
  /** A new subscriber gets all writes, because its prefixes may have been lost with an earlier subscription. */
  prefixes = EVERY_KEY;
  /** Whether the peer has polled since the last idle check. */
  hasPolled = true;
  /** Whether the peer has been notified of new writes since its last poll. */
  isNotified = false;

  constructor(readonly node: NodeId) {}
}

export class WriteSubscribers {
  readonly #all = new Map<NodeId, Subscriber>();
  /** Oldest first. */
  readonly #byKey = new Map<string, readonly Subscriber[]>();
  #byPrefix = new Map<string, readonly Subscriber[]>();
  #expiryTimer: Timer | undefined;

  /**
   * `notify` tells a peer to poll. `changed` is called when the first subscriber is added and when the last one is
   * removed. `keysMax` returns 0 for no limit.
   */
  constructor(
    private readonly timers: Timers,
    private readonly notify: (node: NodeId) => void,
    private readonly changed: () => void,
    private readonly keysMax: () => number,
  ) {}

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  /** HOT PATH while there are subscribers. */
  wants(name: string): boolean {
    if (this.#byKey.has(name)) return true;
    for (const prefix of this.#byPrefix.keys()) if (name.startsWith(prefix)) return true;
    return false;
  }

  written(key: WrittenKey): void {
    const wanting = new Set(this.#byKey.get(key.name));
    for (const [prefix, subscribers] of this.#byPrefix) {
      if (key.name.startsWith(prefix)) for (const subscriber of subscribers) wanting.add(subscriber);
    }
    this.#report(wanting, key);
  }

  flushed(): void {
    for (const subscriber of this.#all.values()) {
      subscriber.pending.addFlush();
      this.#notifyOnce(subscriber);
    }
  }

  register(node: NodeId, names: readonly string[]): void {
    const subscriber = this.#subscriberOf(node);
    for (const name of names) {
      const others = this.#byKey.get(name);
      if (others?.includes(subscriber) !== true)
        this.#byKey.set(name, others === undefined ? subscriber.alone : [...others, subscriber]);
    }
    this.#evict();
  }

  unregister(node: NodeId, names: readonly string[]): void {
    for (const name of names) this.#remove(name, (subscriber) => subscriber.node === node);
  }

  /** Returns the response to a poll. Undefined `prefixes` stay as they are. */
  respond(node: NodeId, prefixes: readonly string[] | undefined): Buffer {
    return this.#polled(node, prefixes).take(POLL);
  }

  /** Like `respond`, for a peer of an earlier release, which registers nothing. */
  respondWithAll(node: NodeId): Buffer {
    // The peer has been downgraded.
    if (this.#all.get(node)?.prefixes !== EVERY_KEY) this.#drop((subscriber) => subscriber.node === node);
    return this.#polled(node, undefined).take(POLL_ALL);
  }

  stop(): void {
    this.#drop(() => true);
  }

  #polled(node: NodeId, prefixes: readonly string[] | undefined): WrittenKeys {
    const subscriber = this.#subscriberOf(node);
    subscriber.hasPolled = true;
    subscriber.isNotified = false;
    if (prefixes !== undefined) {
      subscriber.prefixes = prefixes;
      this.#indexPrefixes();
    }
    return subscriber.pending;
  }

  #subscriberOf(node: NodeId): Subscriber {
    const known = this.#all.get(node);
    if (known !== undefined) return known;
    const subscriber = new Subscriber(node);
    this.#all.set(node, subscriber);
    this.#indexPrefixes();
    this.#expiryTimer ??= this.timers.every(SUBSCRIBER_TIMEOUT_MS, () => this.#expireIdle());
    if (this.#all.size === 1) this.changed();
    return subscriber;
  }

  #indexPrefixes(): void {
    const byPrefix = new Map<string, readonly Subscriber[]>();
    for (const subscriber of this.#all.values()) {
      for (const prefix of subscriber.prefixes) byPrefix.set(prefix, [...(byPrefix.get(prefix) ?? []), subscriber]);
    }
    this.#byPrefix = byPrefix;
  }

  /** Reports the oldest keys as written. Several go at once, because finding the start of a `Map` takes time. */
  #evict(): void {
    const keysMax = this.keysMax();
    if (keysMax === 0 || this.#byKey.size <= keysMax) return;
    const keptCount = keysMax - Math.floor(keysMax * EVICTED_SHARE);
    for (const [name, subscribers] of this.#byKey) {
      this.#byKey.delete(name);
      this.#report(subscribers, { name, version: 0, expiredMs: 0 });
      if (this.#byKey.size <= keptCount) return;
    }
  }

  #report(subscribers: Iterable<Subscriber>, key: WrittenKey): void {
    for (const subscriber of subscribers) {
      subscriber.pending.add(key);
      this.#notifyOnce(subscriber);
    }
  }

  #notifyOnce(subscriber: Subscriber): void {
    if (subscriber.isNotified) return;
    subscriber.isNotified = true;
    // Defer, so that one notification covers all writes of this tick.
    this.timers.endOfTick(() => this.notify(subscriber.node));
  }

  #remove(name: string, matches: (subscriber: Subscriber) => boolean): void {
    const subscribers = this.#byKey.get(name);
    if (subscribers?.some(matches) !== true) return;
    const left = subscribers.filter((subscriber) => !matches(subscriber));
    if (left.length === 0) this.#byKey.delete(name);
    else this.#byKey.set(name, left);
  }

  #expireIdle(): void {
    this.#drop(({ hasPolled }) => !hasPolled);
    for (const subscriber of this.#all.values()) subscriber.hasPolled = false;
  }

  #drop(matches: (subscriber: Subscriber) => boolean): void {
    const dropped = [...this.#all.values()].filter(matches);
    if (dropped.length === 0) return;
    for (const { node } of dropped) this.#all.delete(node);
    this.#indexPrefixes();
    if (!this.isEmpty) {
      for (const name of this.#byKey.keys()) this.#remove(name, matches);
      return;
    }
    this.#byKey.clear();
    this.#expiryTimer?.stop();
    this.#expiryTimer = undefined;
    this.changed();
  }
}
