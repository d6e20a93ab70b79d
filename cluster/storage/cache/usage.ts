/**
 * HOT PATH. Encodes a key's access recency or frequency in 16 bits of its entry:
 *
 * ```
 *   LRU   quarter seconds u16            wraps after 4.5 hours: see `aged`
 *   LFU   minutes u8 | log counter u8    as in Redis: grows logarithmically and decays over time
 * ```
 */
const TICKS = 2 ** 16;
const TICK_US = 250_000;
const TICKS_PER_MINUTE = 60_000_000 / TICK_US;
const IDLE_MAX = TICKS / 2;
const MINUTES = 2 ** 8;
const COUNT_MAX = 255;
/** Initial LFU counter, which keeps a new key from being evicted immediately. */
const COUNT_INITIAL = 5;
const LOG_FACTOR = 10;

export class Usage {
  isLfu = false;
  #ticks = 0;
  #seed = 1;

  /** To be called four times a second. */
  set nowUs(us: number) {
    this.#ticks = Math.floor(us / TICK_US);
  }

  /** The usage value for a new key. */
  get initial(): number {
    return this.isLfu ? this.#packed(COUNT_INITIAL) : this.#ticks % TICKS;
  }

  /** Returns the usage value after one more access. */
  used(usage: number): number {
    if (!this.isLfu) return this.#ticks % TICKS;
    const count = this.#count(usage);
    const rises = count < COUNT_MAX && this.#random() * (Math.max(0, count - COUNT_INITIAL) * LOG_FACTOR + 1) < 1;
    return this.#packed(rises ? count + 1 : count);
  }

  /** Returns the eviction score. Higher scores are evicted first. */
  idleness(usage: number): number {
    return this.isLfu ? COUNT_MAX - this.#count(usage) : this.#idleTicks(usage);
  }

  /** Returns the LFU counter, from 0 to 255. */
  frequency(usage: number): number {
    return this.#count(usage);
  }

  /** Returns the usage value for an LFU counter. */
  withFrequency(count: number): number {
    return this.#packed(count);
  }

  #idleTicks(usage: number): number {
    return (this.#ticks - usage + TICKS) % TICKS;
  }

  /** Refreshes a usage value so that it survives clock wraparound. Must be applied to every entry periodically. */
  aged(usage: number): number {
    if (this.isLfu) return this.#packed(this.#count(usage));
    return this.#idleTicks(usage) > IDLE_MAX ? (this.#ticks - IDLE_MAX + TICKS) % TICKS : usage;
  }

  #packed(count: number): number {
    return ((Math.floor(this.#ticks / TICKS_PER_MINUTE) % MINUTES) << 8) | count;
  }

  /** The LFU counter, decayed by one per idle minute. */
  #count(usage: number): number {
    const minutes = (Math.floor(this.#ticks / TICKS_PER_MINUTE) - (usage >>> 8) + MINUTES) % MINUTES;
    return Math.max(0, (usage & COUNT_MAX) - minutes);
  }

  /** A cheap pseudo-random number in [0, 1), from the generator in Numerical Recipes. */
  #random(): number {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0;
    return this.#seed / 2 ** 32;
  }
}
