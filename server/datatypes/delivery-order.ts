/**
 * Pending entries, those first that were delivered longest ago. `XREADGROUP` with `CLAIM` takes them in this order. Before all others come those
 * that nobody has, in the order in which they were released.
 */
import { type Pending, RELEASED_MAX } from './pending-entry.js';
import { Ranked } from './ranked.js';

export class DeliveryOrder implements Iterable<Pending> {
  readonly #items: Ranked<Pending>;

  constructor(pending: Iterable<Pending>) {
    this.#items = new Ranked([...pending].sort((a, b) => (isBefore(a, b) ? -1 : 1)));
  }

  add(pending: Pending): void {
    this.#items.insert(this.#rankOf(pending), pending);
  }

  remove(pending: Pending): void {
    this.#items.remove(this.#rankOf(pending));
  }

  /** How many nobody has. */
  get released(): number {
    return this.#items.rankOf(({ consumer }) => consumer === undefined);
  }

  /** What puts an entry behind all others that nobody has. */
  get nextReleased(): number {
    const last = this.#items.at(this.released - 1);
    return last === undefined ? 1 : Math.min(last.deliveredMs + 1, RELEASED_MAX);
  }

  [Symbol.iterator](): Iterator<Pending> {
    return this.#items[Symbol.iterator]();
  }

  #rankOf(pending: Pending): number {
    return this.#items.rankOf((other) => isBefore(other, pending));
  }
}

function isBefore(a: Pending, b: Pending): boolean {
  const isReleased = a.consumer === undefined;
  if (isReleased !== (b.consumer === undefined)) return isReleased;
  return a.deliveredMs === b.deliveredMs ? a.id < b.id : a.deliveredMs < b.deliveredMs;
}
