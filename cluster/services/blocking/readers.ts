/** Those who wait to read what comes to one key. They take nothing away, so each of them hears of all that comes. */
import type { NodeId } from '../../ring/ring.js';
import { READERS_CALLED_MAX } from './limits.js';
import { type Line, nameOf, type Outcome, type Waiter } from './line.js';

export class Readers implements Line {
  readonly hearsOfEnd = false;
  readonly #waiters = new Map<string, Waiter>();
  /** Who has to hear of something. */
  readonly #due = new Map<string, Waiter>();
  #called = 0;

  get size(): number {
    return this.#waiters.size;
  }

  /** Something may have come just before a new one did. */
  enter(waiter: Waiter): void {
    const name = nameOf(waiter.node, waiter.id);
    const known = this.#waiters.get(name);
    if (known !== undefined) {
      known.heardUs = waiter.heardUs;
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

  forget(beforeUs: number): void {
    for (const { node, id, heardUs } of [...this.#waiters.values()]) if (heardUs < beforeUs) this.leave(node, id);
  }

  written(): void {
    for (const [name, waiter] of this.#waiters) this.#due.set(name, waiter);
  }

  call(): Waiter | undefined {
    if (this.#called >= READERS_CALLED_MAX) return undefined;
    const [next] = this.#due;
    if (next === undefined) return undefined;
    this.#due.delete(next[0]);
    this.#called++;
    return next[1];
  }

  ended(waiter: Waiter, outcome: Outcome): boolean {
    this.#called--;
    if (outcome !== 'nothing') this.leave(waiter.node, waiter.id);
    return this.#due.size > 0;
  }
}
