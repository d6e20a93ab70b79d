/** The first-come, first-served queue of clients blocked on one key. */
import type { NodeId } from '../../ring/ring.js';
import type { Pop } from '../../routing/pop-gate.js';
import { WAKE_WINDOW_MAX } from './limits.js';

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
  /** Reports the result of a wake-up. */
  ended(waiter: Waiter, outcome: Outcome): void;
}

/** Determines a client's position, whether or not it is in the queue. */
export type Arrival = Pick<Waiter, 'node' | 'id'>;

/** The clients ahead of another one. They are `idle` if none is being woken, because the key has nothing for them. */
export type Ahead = 'none' | 'idle' | 'waking';

interface Entry extends Waiter {
  isWaking: boolean;
  /** The queue's count of writes at the last wake-up. */
  writesSeen: number | undefined;
  /** The waiter's pop, while it is in the executor. */
  pop: Pop | undefined;
}

export class FifoQueue implements WaitQueue {
  /** Ordered by the time at which the clients blocked, not by when they registered. */
  #entries: Entry[] = [];
  #writes = 0;
  /** How many of the first waiters are woken. It doubles with each round of pops that leaves elements. */
  #window = 1;

  constructor(readonly wakesOnDelete = false) {}

  get size(): number {
    return this.#entries.length;
  }

  /** A renewed waiter is due again, because its last attempt may have failed. */
  enter({ node, id, renewedUs }: Waiter): void {
    const entry: Entry = { node, id, renewedUs, isWaking: false, writesSeen: undefined, pop: undefined };
    const known = this.#find(entry);
    if (known === undefined) this.#entries.splice(this.#countAhead(entry), 0, entry);
    else [known.renewedUs, known.writesSeen] = [renewedUs, undefined];
  }

  leave(node: NodeId, id: number): void {
    const entry = this.#find({ node, id });
    if (entry !== undefined) this.#entries.splice(this.#countAhead(entry), 1);
  }

  expire(beforeUs: number): void {
    this.#entries = this.#entries.filter(({ renewedUs }) => renewedUs >= beforeUs);
  }

  written(): void {
    this.#writes++;
  }

  nextToWake(): Waiter | undefined {
    for (let at = 0; at < Math.min(this.#window, this.size); at++) {
      const entry = this.#entries[at];
      if (entry.isWaking || entry.writesSeen === this.#writes) continue;
      entry.isWaking = true;
      entry.writesSeen = this.#writes;
      return entry;
    }
    return undefined;
  }

  ended(waiter: Waiter, outcome: Outcome): void {
    const entry = this.#find(waiter);
    if (outcome !== 'nothing') this.leave(waiter.node, waiter.id);
    else if (entry !== undefined) entry.isWaking = false;
  }

  ahead(arrival: Arrival): Ahead {
    if (this.#countAhead(arrival) === 0) return 'none';
    return this.#someAhead(arrival, ({ isWaking }) => isWaking) ? 'waking' : 'idle';
  }

  /** Whether all waiters ahead have taken their elements, in batches that may not have committed yet. */
  isNext(arrival: Arrival): boolean {
    return !this.#someAhead(arrival, ({ pop }) => pop?.hasTaken !== true);
  }

  /** Whether a waiter ahead has been woken, and its pop has yet to reach the executor. */
  expectsPopBefore(arrival: Arrival): boolean {
    return this.#someAhead(arrival, ({ isWaking, pop }) => isWaking && pop === undefined);
  }

  popSubmitted(pop: Pop): void {
    const entry = this.#find(pop.turn);
    if (entry !== undefined) entry.pop = pop;
  }

  popEnded({ turn }: Pop, isServed: boolean, mayHoldMore: boolean): void {
    const entry = this.#find(turn);
    if (entry === undefined) return;
    entry.pop = undefined;
    if (isServed) this.leave(turn.node, turn.id);
    if (isServed && mayHoldMore) this.#window = Math.min(this.#window + 1, WAKE_WINDOW_MAX);
    else if (!isServed && entry.isWaking) this.#window = Math.max(this.#window - 1, 1);
  }

  #someAhead(arrival: Arrival, matches: (entry: Entry) => boolean): boolean {
    for (let at = 0, count = this.#countAhead(arrival); at < count; at++) if (matches(this.#entries[at])) return true;
    return false;
  }

  #find(arrival: Arrival): Entry | undefined {
    const entry = this.#entries.at(this.#countAhead(arrival));
    return entry !== undefined && compareArrivals(entry, arrival) === 0 ? entry : undefined;
  }

  #countAhead(arrival: Arrival): number {
    let [low, high] = [0, this.size];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareArrivals(this.#entries[middle], arrival) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The same order on every key, so that clients with several keys cannot wait for each other in a cycle. */
export function compareArrivals(a: Arrival, b: Arrival): number {
  return a.id - b.id || Number(a.node > b.node) - Number(a.node < b.node);
}

export function nameOf(node: NodeId, id: number): string {
  return `${node} ${id}`;
}
