/** Who may have cached which keys. Most keys have one holder, which then takes no set of its own. */
export class TrackedKeys<T extends object> {
  readonly #holders = new Map<string, T | Set<T>>();
  readonly #hasGone: (holder: T) => boolean;
  /** Holders of all keys together. */
  #items = 0;

  /** `hasGone`: whether a holder need not be told any more. */
  constructor(hasGone: (holder: T) => boolean) {
    this.#hasGone = hasGone;
  }

  get size(): number {
    return this.#holders.size;
  }

  get items(): number {
    return this.#items;
  }

  add(name: string, holder: T): void {
    const before = this.#holders.get(name);
    if (before === holder) return;
    if (before instanceof Set) {
      if (before.has(holder)) return;
      this.#items -= before.size;
      this.#letGo(before);
      before.add(holder);
      this.#items += before.size;
    } else if (before !== undefined && this.#hasGone(before)) {
      this.#holders.set(name, holder);
    } else {
      this.#holders.set(name, before === undefined ? holder : new Set([before, holder]));
      this.#items++;
    }
  }

  /** For each new holder two others are looked at, in turn. So those that have gone are never many more than the others. */
  #letGo(holders: Set<T>): void {
    for (let looks = 0; looks < 2; looks++) {
      const [next] = holders;
      if (next === undefined) return;
      holders.delete(next);
      if (!this.#hasGone(next)) holders.add(next);
    }
  }

  /** Removes a key, and gives those that held it. */
  take(name: string): readonly T[] {
    const holders = this.#holders.get(name);
    if (holders === undefined) return [];
    this.#holders.delete(name);
    const all = holders instanceof Set ? [...holders] : [holders];
    this.#items -= all.length;
    return all;
  }

  /** The key that has been here longest. */
  oldest(): string | undefined {
    return this.#holders.keys().next().value;
  }

  clear(): void {
    this.#holders.clear();
    this.#items = 0;
  }
}
