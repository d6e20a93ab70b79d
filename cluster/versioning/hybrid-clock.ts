/**
 * HOT PATH. The time that nodes write and judge by: in µs, at the pace of real time, never back, and together with that of all nodes
 * that are heard of, whatever their wall clocks say. It begins as wall time.
 *
 * Counters of dots are taken from it (a hybrid logical clock, Kulkarni et al. 2014): what is written later, here or after a message from
 * elsewhere, has a higher one. Where another node is ahead this one follows, however far. No time has passed then, so a long step is
 * kept in mind as a *leap*: how old something is does not count it.
 *
 * ```
 *   counters   ...... a ......|======== leap ========|...... b ......> now
 *   age of a = now - a - leap
 * ```
 */
import type { Clock } from '../ports/clock.js';

/** Counter steps in one ms: a counter is µs since 1970, a safe integer until the year 2255. */
export const COUNTERS_PER_MS = 1000;

/** The year 2200: no counter of a node is above it, and there is room to count on. */
export const COUNTER_MAX = 7_258_118_400_000_000;
/** The year 2100: a node whose wall clock shows more begins there. */
const START_MAX = 4_102_444_800_000_000;

/** A shorter step counts as time. Longer than what a flush is ahead. */
const LEAP_MIN_US = 1_000_000;
export const LEAPS_MAX = 16;

/** From one counter to another no time has passed. */
export interface Leap {
  readonly from: number;
  readonly to: number;
}

/** Where a clock begins: nothing up to `floor` is minted. `atUs`: the time; undefined: that of the wall clock. */
export interface ClockStart {
  readonly floor: number;
  readonly atUs?: number | undefined;
  readonly leaps?: readonly Leap[];
}

export class HybridClock implements Clock {
  readonly #clock: Clock;
  /** Ahead of the monotonic clock. */
  #offsetUs: number;
  #last: number;
  #leaps: readonly Leap[];
  #leapt: () => void = () => undefined;

  constructor(clock: Clock, { floor, atUs = clock.nowMs() * COUNTERS_PER_MS, leaps = [] }: ClockStart) {
    this.#clock = clock;
    this.#last = 0;
    this.#leaps = leaps;
    this.#offsetUs = Math.max(0, Math.min(Math.floor(atUs), Math.max(START_MAX, floor))) - clock.monotonicUs();
    this.observe(floor);
  }

  /**
   * The next counter to mint. The one that follows a counter is nobody's: whoever has written something can add to it later, before all that
   * was written since.
   */
  next(): number {
    const least = this.#last + 2;
    const now = this.nowUs();
    this.#last = Math.max(now, least);
    return this.#last;
  }

  /** The highest counter minted or observed so far. */
  get last(): number {
    return this.#last;
  }

  /** No counter up to it may be minted by a later run. */
  get furthest(): number {
    return Math.max(this.#last, this.nowUs());
  }

  /** What nodes tell each other: no counter up to it has been minted by anyone when all were told. */
  nowUs(): number {
    return this.#clock.monotonicUs() + this.#offsetUs;
  }

  nowMs(): number {
    return Math.floor(this.nowUs() / COUNTERS_PER_MS);
  }

  monotonicUs(): number {
    return this.#clock.monotonicUs();
  }

  get leaps(): readonly Leap[] {
    return this.#leaps;
  }

  /** `callback` hears when there is another leap. */
  onLeap(callback: () => void): void {
    this.#leapt = callback;
  }

  /** Notes a counter from elsewhere: what is minted from now on is ahead of it, unless it is an impossible one. */
  observe(counter: number): void {
    const before = this.#last;
    if (counter <= before || counter > COUNTER_MAX) return;
    this.#last = counter;
    // Most are little above the last one: that saves a look at the clock.
    if (counter - before > LEAP_MIN_US && counter - this.nowUs() > LEAP_MIN_US) this.follow(counter, []);
  }

  /** Another node's time is `us` now, or a little later, and it knows of these leaps. Whichever is behind follows. */
  follow(us: number, leaps: readonly Leap[]): void {
    if (us > COUNTER_MAX) return;
    const now = this.nowUs();
    if (us > now) this.#offsetUs += us - now;
    const isLeap = Math.abs(us - now) > LEAP_MIN_US;
    if (!isLeap && leaps.length === 0) return;
    const known = this.#leaps;
    this.#leaps = unite([...known, ...leaps, ...(isLeap ? [{ from: Math.min(us, now), to: Math.max(us, now) }] : [])]);
    if (!isSame(this.#leaps, known)) this.#leapt();
  }

  /** How long ago the counter was minted, in ms, as far as this node knows. */
  ageMs(counter: number): number {
    return this.spanMs(counter / COUNTERS_PER_MS, this.nowUs() / COUNTERS_PER_MS);
  }

  /** How much time has passed from one time of this clock to another, both in ms; less than 0 where that is before it. */
  spanMs(fromMs: number, toMs: number): number {
    if (fromMs > toMs) return -this.spanMs(toMs, fromMs);
    let passedMs = toMs - fromMs;
    for (const { from, to } of this.#leaps) {
      const overlap = Math.min(to / COUNTERS_PER_MS, toMs) - Math.max(from / COUNTERS_PER_MS, fromMs);
      if (overlap > 0) passedMs -= overlap;
    }
    return passedMs;
  }
}

/** The leaps in their order, those that overlap as one; the last of them where they are too many. */
function unite(leaps: readonly Leap[]): readonly Leap[] {
  const united: Leap[] = [];
  for (const leap of [...leaps].sort((a, b) => a.from - b.from)) {
    const before = united.at(-1);
    if (before === undefined || leap.from > before.to) united.push(leap);
    else if (leap.to > before.to) united[united.length - 1] = { from: before.from, to: leap.to };
  }
  return united.slice(-LEAPS_MAX);
}

function isSame(a: readonly Leap[], b: readonly Leap[]): boolean {
  return a.length === b.length && a.every(({ from, to }, at) => from === b[at]?.from && to === b[at]?.to);
}
