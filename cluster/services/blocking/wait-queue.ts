/** The first-come, first-served queue of clients blocked on one key. */
import type { NodeId } from '../../ring/ring.js';

/** The result of a wake-up. `gone` means that the client is no longer blocked, or cannot be served now. */
export type Outcome = 'served' | 'nothing' | 'gone';

export interface Waiter {
  readonly node: NodeId;
  /** The hybrid clock time at which the client blocked. Comparable across nodes, and unique per node. */
  readonly id: number;
  /** Local monotonic time at which the registration was last renewed. */
  renewedUs: number;
}

/** The waiters of one kind on one key, and the policy for waking them. */
export interface WaitQueue {
  readonly size: number;
  /** Whether waiters are woken even if the key is missing. */
  readonly wakesOnDelete: boolean;
  /** Adds or renews a waiter. A renewed waiter keeps its position. */
  enter(waiter: Waiter): void;
  leave(node: NodeId, id: number): void;
  /** Removes the waiters that were last renewed before `beforeUs`. */
  expire(beforeUs: number): void;
  /** The key was written. */
  written(): void;
  /** Returns the waiter to wake, or undefined if there is none or another wake-up must end first. */
  nextToWake(): Waiter | undefined;
  /** Reports the result of a wake-up. Returns whether to wake the next waiter. */
  ended(waiter: Waiter, outcome: Outcome): boolean;
}

export class FifoQueue implements WaitQueue {
  #waiters = new Map<string, Waiter>();
  #isOrdered = true;
  #lastId = 0;
  /** The waiter whose wake-up is in flight. */
  #waking: Waiter | undefined;
  /** Whether another wake-up was requested during the current one. */
  #hasMore = false;

  constructor(readonly wakesOnDelete = false) {}

  get size(): number {
    return this.#waiters.size;
  }

  /** New waiters are ordered by the time at which they blocked, not by when they register. */
  enter(waiter: Waiter): void {
    const name = nameOf(waiter.node, waiter.id);
    const known = this.#waiters.get(name);
    if (known !== undefined) {
      known.renewedUs = waiter.renewedUs;
      return;
    }
    if (waiter.id < this.#lastId) this.#isOrdered = false;
    this.#lastId = Math.max(this.#lastId, waiter.id);
    this.#waiters.set(name, waiter);
  }

  leave(node: NodeId, id: number): void {
    this.#waiters.delete(nameOf(node, id));
  }

  expire(beforeUs: number): void {
    for (const [name, { renewedUs }] of this.#waiters) if (renewedUs < beforeUs) this.#waiters.delete(name);
  }

  /** Nothing to record: the first waiter is always the one to wake. */
  written(): void {}

  nextToWake(): Waiter | undefined {
    if (this.#waking !== undefined) {
      this.#hasMore = true;
      return undefined;
    }
    this.#hasMore = false;
    this.#waking = this.#first();
    return this.#waking;
  }

  /** After a waiter was served, elements may be left for the next. */
  ended({ node, id }: Waiter, outcome: Outcome): boolean {
    this.#waking = undefined;
    if (outcome !== 'nothing') this.leave(node, id);
    return outcome !== 'nothing' || this.#hasMore;
  }

  #first(): Waiter | undefined {
    if (!this.#isOrdered) {
      this.#waiters = new Map([...this.#waiters].sort(([, a], [, b]) => a.id - b.id));
      this.#isOrdered = true;
    }
    return this.#waiters.values().next().value;
  }
}

export function nameOf(node: NodeId, id: number): string {
  return `${node} ${id}`;
}
