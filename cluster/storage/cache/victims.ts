import type { Random } from '../../ports/random.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Entry } from './entry.js';
import { type EvictionPolicy, isVolatile } from './eviction-policy.js';
import { SPILLED_KEYS_MAX, VICTIM_DRAWS, VICTIM_SAMPLES, VICTIM_SEARCH_STEPS, VICTIM_STEPS } from './limits.js';
import type { ObjectCache } from './object-cache.js';
import { DEAD, EXPIRING } from './record.js';

/** A candidate for eviction. */
export interface Victim {
  readonly address: Address;
  /** Valid only in this tick. */
  readonly record: Buffer;
  /** Total size of the entry. */
  readonly bytes: number;
}

/** A live key that was dropped from the full cache. Only the store has it, so sampling cannot find it. */
type Spilled = Pick<Entry, 'address' | 'bytes' | 'expiresMs' | 'usage'>;

/** Chooses keys to evict as Redis does: samples a few at random and picks the best for the policy. */
export class Victims {
  readonly #cache: ObjectCache;
  readonly #random: Random;
  readonly #entry: Entry;
  readonly #spilled = new Map<string, Spilled>();

  constructor(cache: ObjectCache, random: Random) {
    this.#cache = cache;
    this.#random = random;
    this.#entry = cache.table.walker();
  }

  /** Returns undefined if sampling finds no candidate, although some may exist. */
  choose(policy: EvictionPolicy): Victim | undefined {
    const { table } = this.#cache;
    let best: number | undefined;
    let bestRank = Number.NEGATIVE_INFINITY;
    for (let sample = 0; sample < VICTIM_SAMPLES; sample++) {
      const id = this.#sample(isVolatile(policy));
      if (id === undefined) continue;
      const rank = this.#rank(policy, table.moveTo(id, this.#entry));
      if (rank <= bestRank) continue;
      best = id;
      bestRank = rank;
    }
    if (best === undefined) return undefined;
    const { address, record, bytes } = table.at(best);
    return record && { address, record, bytes };
  }

  /** Starts tracking spilled keys (dropped from the cache but still on disk) that the policy may evict. */
  trackSpilled(policy: EvictionPolicy): void {
    const track = (entry: Entry): void => {
      if (!this.#isCandidate(entry.id, isVolatile(policy))) return;
      const { address, bytes, expiresMs, usage } = entry;
      this.#spilled.delete(address.name);
      if (this.#spilled.size < SPILLED_KEYS_MAX) this.#spilled.set(address.name, { address, bytes, expiresMs, usage });
    };
    this.#spilled.clear();
    this.#cache.onSpilled = policy === 'noeviction' ? undefined : track;
  }

  /**
   * Compares the next disk-only candidate, in round-robin order, with the sampled key. Removes and returns the
   * candidate if it should be evicted instead.
   */
  takeSpilled(policy: EvictionPolicy, sampled: Address): Spilled | undefined {
    const [spilled] = this.#spilled.values();
    if (spilled === undefined) return undefined;
    this.#spilled.delete(spilled.address.name);
    if (this.#cache.find(spilled.address) !== undefined) return undefined;
    const rival = this.#cache.find(sampled);
    if (rival === undefined || this.#rank(policy, spilled) >= this.#rank(policy, rival)) return spilled;
    this.#spilled.set(spilled.address.name, spilled);
    return undefined;
  }

  /**
   * Scans all entries and returns up to `limit` keys, best victim first. `pause` yields to the event loop; if it
   * returns false, the search is aborted.
   */
  async search(policy: EvictionPolicy, limit: number, pause: () => Promise<boolean>): Promise<Address[]> {
    const { table } = this.#cache;
    const volatileOnly = isVolatile(policy);
    let best: { readonly address: Address; readonly rank: number }[] = [];
    for (let from = 0; from < table.end; from += VICTIM_SEARCH_STEPS) {
      if (from > 0 && !(await pause())) return [];
      for (let id = from; id < Math.min(table.end, from + VICTIM_SEARCH_STEPS); id++) {
        if (!this.#isCandidate(id, volatileOnly)) continue;
        const entry = table.moveTo(id, this.#entry);
        best.push({ address: entry.address, rank: this.#rank(policy, entry) });
      }
      best = best.sort((a, b) => b.rank - a.rank).slice(0, limit);
    }
    return best.map(({ address }) => address);
  }

  /** Returns the key as a victim if it is cached and the policy allows evicting it. */
  at(address: Address, policy: EvictionPolicy): Victim | undefined {
    const entry = this.#cache.find(address);
    if (entry === undefined || !this.#isCandidate(entry.id, isVolatile(policy))) return undefined;
    const { record, bytes } = entry;
    return record && { address, record, bytes };
  }

  #rank(policy: EvictionPolicy, entry: Pick<Entry, 'expiresMs' | 'usage'>): number {
    if (policy === 'volatile-ttl') return -entry.expiresMs;
    return policy.endsWith('random') ? 0 : this.#cache.usage.idleness(entry.usage);
  }

  /**
   * Picks a candidate uniformly at random. Linear probing is only a fallback for when candidates are rare, because it
   * favours entries that follow a long run of tombstones.
   */
  #sample(volatileOnly: boolean): number | undefined {
    const { table } = this.#cache;
    if (table.end === 0) return undefined;
    let id = 0;
    for (let step = 0; step < VICTIM_DRAWS + VICTIM_STEPS; step++) {
      id = step < VICTIM_DRAWS ? this.#random.below(table.end) : (id + 1) % table.end;
      if (this.#isCandidate(id, volatileOnly)) return id;
    }
    return undefined;
  }

  #isCandidate(id: number, volatileOnly: boolean): boolean {
    const { table } = this.#cache;
    if (!table.isUsed(id)) return false;
    const entry = table.moveTo(id, this.#entry);
    const { liveness } = entry;
    // Elements are not evicted individually. A collection is evicted through its header.
    return !isElement(entry) && !entry.loading && liveness !== DEAD && (!volatileOnly || liveness === EXPIRING);
  }
}
