/** Those who wait for something in one key, first come, first served. */
import type { NodeId } from '../../ring/ring.js';

/** How it went when somebody was called. `gone`: nobody is there any more, or can't take anything now. */
export type Outcome = 'served' | 'nothing' | 'gone';

export interface Waiter {
  readonly node: NodeId;
  /** When it came, by the hybrid clock, which all nodes have in common. No other one of its node has the same. */
  readonly id: number;
  /** When its node has last told of it, on the monotonic clock of this one. */
  heardUs: number;
}

/** Those who wait for one thing in one key, and who of them is to be called. */
export interface Line {
  readonly size: number;
  /** Whether somebody is called also if the key is missing. */
  readonly hearsOfEnd: boolean;
  /** Whoever is known keeps its place. */
  enter(waiter: Waiter): void;
  leave(node: NodeId, id: number): void;
  /** Lets go of all who were not told of since then. */
  forget(beforeUs: number): void;
  /** The key was written. */
  written(): void;
  /** Who is to be called now. Undefined: nobody, or another call has to end first. */
  call(): Waiter | undefined;
  /** Its call has ended. Returns whether to call the next one. */
  ended(waiter: Waiter, outcome: Outcome): boolean;
}

export class WaitingLine implements Line {
  #waiters = new Map<string, Waiter>();
  #isOrdered = true;
  #lastId = 0;
  /** Who is being called. */
  #called: Waiter | undefined;
  /** Whether something has come since then. */
  #hasMore = false;

  constructor(readonly hearsOfEnd = false) {}

  get size(): number {
    return this.#waiters.size;
  }

  /** Whoever is known keeps its place. Another one stands behind all who came earlier. */
  enter(waiter: Waiter): void {
    const name = nameOf(waiter.node, waiter.id);
    const known = this.#waiters.get(name);
    if (known !== undefined) {
      known.heardUs = waiter.heardUs;
      return;
    }
    if (waiter.id < this.#lastId) this.#isOrdered = false;
    this.#lastId = Math.max(this.#lastId, waiter.id);
    this.#waiters.set(name, waiter);
  }

  leave(node: NodeId, id: number): void {
    this.#waiters.delete(nameOf(node, id));
  }

  forget(beforeUs: number): void {
    for (const [name, { heardUs }] of this.#waiters) if (heardUs < beforeUs) this.#waiters.delete(name);
  }

  /** Whoever comes first is called in any case. */
  written(): void {}

  call(): Waiter | undefined {
    if (this.#called !== undefined) {
      this.#hasMore = true;
      return undefined;
    }
    this.#hasMore = false;
    this.#called = this.#first();
    return this.#called;
  }

  /** If somebody was served, there may be something left for the next one. */
  ended({ node, id }: Waiter, outcome: Outcome): boolean {
    this.#called = undefined;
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
