import type { Random } from '../../ports/random.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Entry } from './entry.js';
import { type EvictionPolicy, isVolatile } from './eviction-policy.js';
import { SPILLED_KEYS_MAX, VICTIM_DRAWS, VICTIM_SAMPLES, VICTIM_SEARCH_STEPS, VICTIM_STEPS } from './limits.js';
import type { ObjectCache } from './object-cache.js';
import { DEAD, EXPIRING } from './record.js';

/** A key that may go. */
export interface Victim {
  readonly address: Address;
  /** Good for this turn. */
  readonly record: Buffer;
  /** What it takes in all. */
  readonly bytes: number;
}

/** A live key that the cache dropped for lack of room. Only the store has it, so sampling cannot find it. */
type Spilled = Pick<Entry, 'address' | 'bytes' | 'expiresMs' | 'usage'>;

/** Finds keys that may be evicted, as Redis does: of a few that chance chooses the one that was not used for longest. */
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

  /** undefined: none was found, though there may be some. */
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

  /** From now on, remembers the spilled keys that the policy may evict. */
  trackSpilled(policy: EvictionPolicy): void {
    const track = (entry: Entry): void => {
      if (!this.#mayGo(entry.id, isVolatile(policy))) return;
      const { address, bytes, expiresMs, usage } = entry;
      this.#spilled.delete(address.name);
      if (this.#spilled.size < SPILLED_KEYS_MAX) this.#spilled.set(address.name, { address, bytes, expiresMs, usage });
    };
    this.#spilled.clear();
    this.#cache.spills = policy === 'noeviction' ? undefined : track;
  }

  /** Compares the next spilled key, round robin, with a sampled one. Returns and forgets it if it should be evicted instead. */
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

  /** Looks at all entries, and gives up to `most` keys, the one that should go first at the front. `goesOn` lets others have their turn. */
  async search(policy: EvictionPolicy, most: number, goesOn: () => Promise<boolean>): Promise<Address[]> {
    const { table } = this.#cache;
    const isOfExpiring = isVolatile(policy);
    let best: { readonly address: Address; readonly rank: number }[] = [];
    for (let from = 0; from < table.end; from += VICTIM_SEARCH_STEPS) {
      if (from > 0 && !(await goesOn())) return [];
      for (let id = from; id < Math.min(table.end, from + VICTIM_SEARCH_STEPS); id++) {
        if (!this.#mayGo(id, isOfExpiring)) continue;
        const entry = table.moveTo(id, this.#entry);
        best.push({ address: entry.address, rank: this.#rank(policy, entry) });
      }
      best = best.sort((a, b) => b.rank - a.rank).slice(0, most);
    }
    return best.map(({ address }) => address);
  }

  /** The key, if it is in memory and may go. */
  at(address: Address, policy: EvictionPolicy): Victim | undefined {
    const entry = this.#cache.find(address);
    if (entry === undefined || !this.#mayGo(entry.id, isVolatile(policy))) return undefined;
    const { record, bytes } = entry;
    return record && { address, record, bytes };
  }

  #rank(policy: EvictionPolicy, entry: Pick<Entry, 'expiresMs' | 'usage'>): number {
    if (policy === 'volatile-ttl') return -entry.expiresMs;
    return policy.endsWith('random') ? 0 : this.#cache.usage.idleness(entry.usage);
  }

  /**
   * An entry that may go, each as likely as any other. Only where few may is it the next one from some place on: one behind a long gap, as dead
   * keys leave it, would come again and again.
   */
  #sample(isOfExpiring: boolean): number | undefined {
    const { table } = this.#cache;
    if (table.end === 0) return undefined;
    let id = 0;
    for (let step = 0; step < VICTIM_DRAWS + VICTIM_STEPS; step++) {
      id = step < VICTIM_DRAWS ? this.#random.below(table.end) : (id + 1) % table.end;
      if (this.#mayGo(id, isOfExpiring)) return id;
    }
    return undefined;
  }

  #mayGo(id: number, isOfExpiring: boolean): boolean {
    const { table } = this.#cache;
    if (!table.isTaken(id)) return false;
    const entry = table.moveTo(id, this.#entry);
    const { standing } = entry;
    // A collection goes as a whole, by its head.
    return !isElement(entry) && !entry.loading && standing !== DEAD && (!isOfExpiring || standing === EXPIRING);
  }
}
