/** The peers that poll this node for written keys, to invalidate client-side caches. */
import type { Timer, Timers } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { SUBSCRIBER_TIMEOUT_MS } from './limits.js';
import { WrittenKeys } from './written-keys.js';

interface Subscriber {
  readonly pending: WrittenKeys;
  /** Whether the peer has polled since the last idle check. */
  hasPolled: boolean;
  /** Whether the peer has been notified of new writes since its last poll. */
  isNotified: boolean;
}

export class WriteSubscribers {
  readonly #timers: Timers;
  /** Notifies a peer that it should poll. */
  readonly #notify: (node: NodeId) => void;
  /** Called when the first subscriber is added and when the last one is removed. */
  readonly #changed: () => void;
  readonly #all = new Map<NodeId, Subscriber>();
  #expiryTimer: Timer | undefined;

  constructor(timers: Timers, notify: (node: NodeId) => void, changed: () => void) {
    this.#timers = timers;
    this.#notify = notify;
    this.#changed = changed;
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** HOT PATH while there are subscribers. */
  written(name: string, version: number): void {
    for (const [node, subscriber] of this.#all) {
      subscriber.pending.add(name, version);
      this.#notifyOnce(node, subscriber);
    }
  }

  allWritten(): void {
    for (const [node, subscriber] of this.#all) {
      subscriber.pending.addAll();
      this.#notifyOnce(node, subscriber);
    }
  }

  /** Returns the response to a peer's poll, and subscribes the peer if it is new. */
  respond(node: NodeId): Buffer {
    const subscriber = this.#all.get(node) ?? { pending: new WrittenKeys(), hasPolled: true, isNotified: false };
    subscriber.hasPolled = true;
    subscriber.isNotified = false;
    if (!this.#all.has(node)) {
      this.#all.set(node, subscriber);
      this.#expiryTimer ??= this.#timers.every(SUBSCRIBER_TIMEOUT_MS, () => this.#expireIdle());
      if (this.#all.size === 1) this.#changed();
    }
    return subscriber.pending.take();
  }

  stop(): void {
    this.#all.clear();
    this.#end();
  }

  #notifyOnce(node: NodeId, subscriber: Subscriber): void {
    if (subscriber.isNotified) return;
    subscriber.isNotified = true;
    // Defer, so that one notification covers all writes of this tick.
    this.#timers.endOfTick(() => this.#notify(node));
  }

  #expireIdle(): void {
    for (const [node, subscriber] of this.#all) {
      if (!subscriber.hasPolled) this.#all.delete(node);
      subscriber.hasPolled = false;
    }
    if (this.isEmpty) this.#end();
  }

  #end(): void {
    this.#expiryTimer?.stop();
    this.#expiryTimer = undefined;
    this.#changed();
  }
}
