/**
 * Maps each key to the clients (holders) that may have cached it. Most keys have one holder, which is stored without a
 * Set.
 */
export class TrackedKeys<T extends object> {
  readonly #holders = new Map<string, T | Set<T>>();
  readonly #isStale: (holder: T) => boolean;
  /** Total number of key-holder pairs. */
  #items = 0;

  /** `isStale` returns whether a holder no longer needs invalidations. */
  constructor(isStale: (holder: T) => boolean) {
    this.#isStale = isStale;
  }

  get size(): number {
    return this.#holders.size;
  }

  get items(): number {
    return this.#items;
  }

  has(name: string): boolean {
    return this.#holders.has(name);
  }

  add(name: string, holder: T): void {
    const before = this.#holders.get(name);
    if (before === holder) return;
    if (before instanceof Set) {
      if (before.has(holder)) return;
      this.#items -= before.size;
      this.#pruneStale(before);
      before.add(holder);
      this.#items += before.size;
    } else if (before !== undefined && this.#isStale(before)) {
      this.#holders.set(name, holder);
    } else {
      this.#holders.set(name, before === undefined ? holder : new Set([before, holder]));
      this.#items++;
    }
  }

  /** Checks two holders per insertion, round-robin, so that stale holders never greatly outnumber live ones. */
  #pruneStale(holders: Set<T>): void {
    for (let checks = 0; checks < 2; checks++) {
      const [next] = holders;
      if (next === undefined) return;
      holders.delete(next);
      if (!this.#isStale(next)) holders.add(next);
    }
  }

  /** Removes a key and returns its holders. */
  take(name: string): readonly T[] {
    const holders = this.#holders.get(name);
    if (holders === undefined) return [];
    this.#holders.delete(name);
    const all = holders instanceof Set ? [...holders] : [holders];
    this.#items -= all.length;
    return all;
  }

  /** Iterates over the keys, starting with the one that has been tracked longest. */
  names(): Iterable<string> {
    return this.#holders.keys();
  }

  clear(): void {
    this.#holders.clear();
    this.#items = 0;
  }
}
