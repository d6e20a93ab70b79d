/** Clients blocked on reading one stream. Reading consumes nothing, so every write wakes all of them. */
import type { NodeId } from '../../ring/ring.js';
import { READER_WAKE_CONCURRENCY } from './limits.js';
import { nameOf, type Outcome, type Waiter, type WaitQueue } from './wait-queue.js';

export class StreamReaders implements WaitQueue {
  readonly wakesOnDelete = false;
  readonly #waiters = new Map<string, Waiter>();
  /** Readers that still have to be woken. */
  readonly #due = new Map<string, Waiter>();
  #waking = 0;

  get size(): number {
    return this.#waiters.size;
  }

  /** A new reader is woken once, in case an entry arrived just before it registered. */
  enter(waiter: Waiter): void {
    const name = nameOf(waiter.node, waiter.id);
    const known = this.#waiters.get(name);
    if (known !== undefined) {
      known.renewedUs = waiter.renewedUs;
      return;
    }
    this.#waiters.set(name, waiter);
    this.#due.set(name, waiter);
  }

  leave(node: NodeId, id: number): void {
    const name = nameOf(node, id);
    this.#waiters.delete(name);
    this.#due.delete(name);
  }

  expire(beforeUs: number): void {
    for (const { node, id, renewedUs } of [...this.#waiters.values()]) if (renewedUs < beforeUs) this.leave(node, id);
  }

  written(): void {
    for (const [name, waiter] of this.#waiters) this.#due.set(name, waiter);
  }

  nextToWake(): Waiter | undefined {
    if (this.#waking >= READER_WAKE_CONCURRENCY) return undefined;
    const [next] = this.#due;
    if (next === undefined) return undefined;
    this.#due.delete(next[0]);
    this.#waking++;
    return next[1];
  }

  ended(waiter: Waiter, outcome: Outcome): void {
    this.#waking--;
    if (outcome !== 'nothing') this.leave(waiter.node, waiter.id);
  }
}
