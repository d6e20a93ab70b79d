import type { PeerSet } from '../../membership/peers.js';
import type { Address } from '../../ring/address.js';

/**
 * The keys that this node's clients watch. Their tombstones must not be reaped, because only the tombstone shows that a
 * missing key was created and deleted again.
 */
export class ReapingHolds {
  /** Increases whenever other nodes may have ignored the holds. */
  lapses = 0;
  /** The number of holds, by address name. */
  readonly #counts = new Map<string, number>();

  /** Counts a lapse for each link that is established again while `isPossible`. */
  lapseOnReconnect(peers: PeerSet, isPossible: () => boolean): void {
    peers.onAdded((peer) => {
      let wasLinked = false;
      const linked = (): void => {
        if (wasLinked && isPossible()) this.lapses++;
        wasLinked = true;
      };
      peer.onProbation(linked);
      peer.onReachableChange((isReachable) => isReachable && linked());
    });
  }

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
