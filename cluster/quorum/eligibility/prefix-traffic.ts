/**
 * Finds the key prefixes that are used almost only by this node's clients, and those now used mostly through other
 * nodes. Pure.
 */
import { CLAIM } from './limits.js';

/**
 * `local` and `forwarded` jobs come from this node's clients, and run here or at another leader. `received` jobs come
 * from other nodes.
 */
type JobRoute = 'local' | 'forwarded' | 'received';

export class PrefixTraffic {
  #samples = new Map<string, Record<JobRoute, number>>();

  add(prefix: string, route: JobRoute): void {
    const counts = this.#samples.get(prefix) ?? { local: 0, forwarded: 0, received: 0 };
    counts[route]++;
    if (this.#samples.size < CLAIM.countedMax) this.#samples.set(prefix, counts);
  }

  /**
   * Classifies the sampled prefixes and resets the samples. Traffic from other nodes is estimated from the keys that
   * this node already leads.
   */
  take(): { readonly own: string[]; readonly shared: string[] } {
    const [own, shared]: string[][] = [[], []];
    for (const [prefix, { local, forwarded, received }] of this.#samples) {
      if (forwarded >= CLAIM.samplesMin && local > (received + 1) * CLAIM.ownTimes) own.push(prefix);
      if (received >= CLAIM.samplesMin && received > local) shared.push(prefix);
    }
    this.#samples = new Map();
    return { own, shared };
  }
}
