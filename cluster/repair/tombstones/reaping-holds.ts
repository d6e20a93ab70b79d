import type { Address } from '../../ring/address.js';

/**
 * The keys that this node's clients watch. Their tombstones must not be reaped, because only the tombstone shows that a
 * missing key was created and deleted again.
 */
export class ReapingHolds {
  /** The number of holds, by address name. */
  readonly #counts = new Map<string, number>();

  has({ name }: Address): boolean {
    return this.#counts.size > 0 && this.#counts.has(name);
  }

  /** Returns the function that ends the hold. Call it once. */
  hold({ name }: Address): () => void {
    const counts = this.#counts;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return () => {
      const left = (counts.get(name) ?? 0) - 1;
      if (left > 0) counts.set(name, left);
      else counts.delete(name);
    };
  }
}
