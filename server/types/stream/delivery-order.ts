/**
 * Pending entries in the order in which `XREADGROUP … CLAIM` takes them: first those released by `XNACK`, in release
 * order, then the rest by oldest delivery.
 */

import { Ranked } from '../../datatypes/ranked.js';
import { type Pending, RELEASED_MAX } from './pending-entry.js';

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

  /** Number of released entries, which no consumer owns. */
  get released(): number {
    return this.#items.rankOf(({ consumer }) => consumer === undefined);
  }

  /** The sequence number that sorts an entry after all other released entries. */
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
