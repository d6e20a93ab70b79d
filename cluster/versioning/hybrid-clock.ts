/**
 * HOT PATH. The clock that nodes use to timestamp writes and measure ages, in µs. It starts at wall time, advances at
 * the rate of real time, never goes backwards, and synchronizes with peers regardless of their wall clocks.
 *
 * Dot counters come from this hybrid logical clock (Kulkarni et al. 2014), so a causally later write has a higher
 * counter. If a peer is ahead, the clock jumps forward to match, however far. No real time passes in a jump, so a large
 * one is recorded as a *leap* and excluded from ages.
 *
 * ```
 *   counters   ...... a ......|======== leap ========|...... b ......> now
 *   age of a = now - a - leap
 * ```
 */
import type { Clock } from '../ports/clock.js';

/** Counter steps in one ms: a counter is µs since 1970, a safe integer until the year 2255. */
export const COUNTERS_PER_MS = 1000;

/** The highest valid counter, in the year 2200. Leaves headroom below the safe integer limit. */
export const COUNTER_MAX = 7_258_118_400_000_000;
/** The latest start time, in the year 2100. A later wall clock is clamped to this. */
const START_MAX = 4_102_444_800_000_000;

/** Smaller jumps count as elapsed time. Exceeds the amount by which a flush watermark is ahead of the clock. */
const LEAP_MIN_US = 1_000_000;
export const LEAPS_MAX = 16;

/** A range of counters that the clock skipped without real time passing. */
export interface Leap {
  readonly from: number;
  readonly to: number;
}

/**
 * Initial clock state. Only counters above `floor` are issued. `atUs` is the start time and defaults to the wall clock.
 */
export interface ClockStart {
  readonly floor: number;
  readonly atUs?: number | undefined;
  readonly leaps?: readonly Leap[];
  /** Whether tests have advanced the time. */
  readonly isAdvanced?: boolean;
}

export class HybridClock implements Clock {
  readonly #clock: Clock;
  /** Offset of this clock from the monotonic clock. */
  #offsetUs: number;
  #last: number;
  #leaps: readonly Leap[];
  #isAdvanced: boolean;
  readonly #leapCallbacks: (() => void)[] = [];

  constructor(
    clock: Clock,
    { floor, atUs = clock.nowMs() * COUNTERS_PER_MS, leaps = [], isAdvanced = false }: ClockStart,
  ) {
    this.#clock = clock;
    this.#last = 0;
    this.#leaps = leaps;
    this.#isAdvanced = isAdvanced;
    this.#offsetUs = Math.max(0, Math.min(Math.floor(atUs), Math.max(START_MAX, floor))) - clock.monotonicUs();
    this.observe(floor);
  }

  /**
   * Issues the next counter. Counters are at least 2 apart, so a writer can later use counter + 1 for a follow-up that
   * sorts before all subsequent writes.
   */
  next(): number {
    const min = this.#last + 2;
    const now = this.nowUs();
    this.#last = Math.max(now, min);
    return this.#last;
  }

  /** The highest counter minted or observed so far. */
  get last(): number {
    return this.#last;
  }

  /** After a restart, the node must issue only counters above this value. */
  get highWatermark(): number {
    return Math.max(this.#last, this.nowUs());
  }

  /** The current time in µs, which nodes exchange to synchronize their clocks. */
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

  /** Registers a callback for changes to the list of leaps. */
  onLeap(callback: () => void): void {
    this.#leapCallbacks.push(callback);
  }

  /** Observes a remote counter, so that later counters exceed it. Ignores values above `COUNTER_MAX`. */
  observe(counter: number): void {
    const before = this.#last;
    if (counter <= before || counter > COUNTER_MAX) return;
    this.#last = counter;
    // Most counters are just above the last one, so the first test avoids reading the clock.
    if (counter - before > LEAP_MIN_US && counter - this.nowUs() > LEAP_MIN_US) this.follow(counter, []);
  }

  /**
   * Synchronizes with a peer whose time is at least `us`: advances this clock if it is behind, and merges the peer's
   * leaps.
   */
  follow(us: number, leaps: readonly Leap[]): void {
    if (us > COUNTER_MAX) return;
    const now = this.nowUs();
    if (us > now) this.#offsetUs += us - now;
    const isLeap = Math.abs(us - now) > LEAP_MIN_US;
    if (!isLeap && leaps.length === 0) return;
    const known = this.#leaps;
    const merged = mergeLeaps([
      ...known,
      ...leaps,
      ...(isLeap ? [{ from: Math.min(us, now), to: Math.max(us, now) }] : []),
    ]);
    this.#leaps = this.#isAdvanced ? joinClosest(merged) : merged.slice(-LEAPS_MAX);
    if (!isSame(this.#leaps, known)) for (const callback of this.#leapCallbacks) callback();
  }

  /** Keeps up with a wall clock that a test has advanced. The jump is a leap, however small it is. */
  advanceTo(us: number): void {
    this.#isAdvanced = true;
    const now = this.nowUs();
    if (us > now) this.follow(us, [{ from: now, to: us }]);
  }

  /** Like `ageMs`, but comparable with the wall clock: it includes the advances of tests. */
  wallAgeMs(counter: number): number {
    return this.#isAdvanced ? (this.nowUs() - counter) / COUNTERS_PER_MS : this.ageMs(counter);
  }

  /** How long ago the counter was minted, in ms, as far as this node knows. */
  ageMs(counter: number): number {
    return this.spanMs(counter / COUNTERS_PER_MS, this.nowUs() / COUNTERS_PER_MS);
  }

  /** Returns the elapsed ms between two readings of this clock, excluding leaps. Negative if `toMs` is earlier. */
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

/** Sorts the leaps, and merges overlapping ones. */
function mergeLeaps(leaps: readonly Leap[]): Leap[] {
  const merged: Leap[] = [];
  for (const leap of [...leaps].sort((a, b) => a.from - b.from)) {
    const before = merged.at(-1);
    if (before === undefined || leap.from > before.to) merged.push(leap);
    else if (leap.to > before.to) merged[merged.length - 1] = { from: before.from, to: leap.to };
  }
  return merged;
}

/**
 * Reduces the leaps to `LEAPS_MAX`. Tests make many within seconds, and forgetting one would make recent hints and
 * tombstones look old. Joining two only leaves out the time between them.
 */
function joinClosest(leaps: Leap[]): Leap[] {
  while (leaps.length > LEAPS_MAX) {
    const gaps = leaps.slice(1).map(({ from }, at) => from - leaps[at].to);
    const at = gaps.indexOf(Math.min(...gaps));
    leaps.splice(at, 2, { from: leaps[at].from, to: leaps[at + 1].to });
  }
  return leaps;
}

function isSame(a: readonly Leap[], b: readonly Leap[]): boolean {
  return a.length === b.length && a.every(({ from, to }, at) => from === b[at]?.from && to === b[at]?.to);
}
