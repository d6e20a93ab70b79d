/**
 * HOT PATH. When or how often a key was used, in the 16 bits that its entry has for it:
 *
 * ```
 *   by time        quarters of a second u16          they begin anew after 4.5 hours: see `aged`
 *   by frequency   minutes u8 | logarithm u8         as Redis has it: each use counts less than the one before, and less with time
 * ```
 */
const TICKS = 2 ** 16;
const TICK_US = 250_000;
const TICKS_A_MINUTE = 60_000_000 / TICK_US;
const IDLE_MAX = TICKS / 2;
const MINUTES = 2 ** 8;
const COUNT_MAX = 255;
/** A new key may stay for a while though it was used once. */
const COUNT_FIRST = 5;
const LOG_FACTOR = 10;

export class Usage {
  isByFrequency = false;
  #ticks = 0;
  #chance = 1;

  /** To be called four times a second. */
  set nowUs(us: number) {
    this.#ticks = Math.floor(us / TICK_US);
  }

  /** Of a key that has just come. */
  get first(): number {
    return this.isByFrequency ? this.#packed(COUNT_FIRST) : this.#ticks % TICKS;
  }

  /** After one more use. */
  used(usage: number): number {
    if (!this.isByFrequency) return this.#ticks % TICKS;
    const count = this.#count(usage);
    const rises = count < COUNT_MAX && this.#draw() * (Math.max(0, count - COUNT_FIRST) * LOG_FACTOR + 1) < 1;
    return this.#packed(rises ? count + 1 : count);
  }

  /** The more the sooner the key may go. */
  idleness(usage: number): number {
    return this.isByFrequency ? COUNT_MAX - this.#count(usage) : this.#idleTicks(usage);
  }

  /** How often it was used, from 0 to 255. */
  frequency(usage: number): number {
    return this.#count(usage);
  }

  #idleTicks(usage: number): number {
    return (this.#ticks - usage + TICKS) % TICKS;
  }

  /** The same, so that it is still right in some hours. Every entry needs that now and then. */
  aged(usage: number): number {
    if (this.isByFrequency) return this.#packed(this.#count(usage));
    return this.#idleTicks(usage) > IDLE_MAX ? (this.#ticks - IDLE_MAX + TICKS) % TICKS : usage;
  }

  #packed(count: number): number {
    return ((Math.floor(this.#ticks / TICKS_A_MINUTE) % MINUTES) << 8) | count;
  }

  /** One less for each minute since it was used. */
  #count(usage: number): number {
    const minutes = (Math.floor(this.#ticks / TICKS_A_MINUTE) - (usage >>> 8) + MINUTES) % MINUTES;
    return Math.max(0, (usage & COUNT_MAX) - minutes);
  }

  /** From 0 to 1, as evenly as this needs it (Numerical Recipes). */
  #draw(): number {
    this.#chance = (Math.imul(this.#chance, 1_664_525) + 1_013_904_223) >>> 0;
    return this.#chance / 2 ** 32;
  }
}
