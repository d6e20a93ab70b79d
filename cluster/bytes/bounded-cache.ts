/**
 * A cache whose entries weigh at most `weightMax` together. It keeps two generations, and drops the older one when the
 * newer is full, so a hit in the newer costs one lookup.
 */
export class BoundedCache<V> {
  #newer = new Map<string, V>();
  #older = new Map<string, V>();
  #weight = 0;

  constructor(
    private readonly weightMax: number,
    private readonly weightOf: (key: string, value: V) => number,
  ) {}

  get(key: string): V | undefined {
    const value = this.#newer.get(key);
    if (value !== undefined) return value;
    const older = this.#older.get(key);
    return older === undefined ? undefined : this.set(key, older);
  }

  /** Returns `value`. An entry that outweighs a generation is not kept. */
  set(key: string, value: V): V {
    const replaced = this.#newer.get(key);
    if (replaced !== undefined) {
      this.#weight -= this.weightOf(key, replaced);
      this.#newer.delete(key);
    }
    this.#older.delete(key);
    const weight = this.weightOf(key, value);
    if (weight > this.weightMax / 2) return value;
    if (this.#weight + weight > this.weightMax / 2) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#weight = 0;
    }
    this.#weight += weight;
    this.#newer.set(key, value);
    return value;
  }
}
