/**
 * HOT PATH. Tracks the average and p99 of recent round-trip times. The p99 comes from a histogram with four buckets per
 * power of two µs, over the current and previous window, so a slow period ages out after two windows. Requests delayed
 * by the same stall count once: the p99 determines how long to wait for a peer, and a peer that stalls would otherwise
 * earn more time with each request it delays.
 */
import { createHistogram, type HistogramLayout, valueAtRank } from '../ports/histogram.js';

/** A window ends after this many samples; or after a second, if there are enough for a p99; or after ten seconds. */
const WINDOW_SAMPLES_MAX = 512;
const WINDOW_SAMPLES_ENOUGH = 128;
const WINDOW_US = 1_000_000;
const WINDOW_US_MAX = 10_000_000;
/** The p99 is computed again after this many samples. */
const REFRESH = 64;
/** The initial p99 estimate. */
const GUESS_US = 10_000;
const US_MIN = 4;
const US_MAX = 2 ** 31 - 1;
const LAYOUT: HistogramLayout = { valueMax: US_MAX, bucketsPerDoubling: 4 };
/** Minimum weight of the newest sample in the moving average. */
const WEIGHT_MIN = 1 / 8;
/** A sample that comes this long after the previous one replaces all earlier ones. */
const DECAY_US = 250_000;

export class RoundTrips {
  #current = createHistogram(LAYOUT, 32);
  /** The samples of the previous and the current window. */
  #both = createHistogram(LAYOUT, 32);
  #beganUs = 0;
  #sinceRefresh = 0;
  #p99 = GUESS_US;
  #average = 0;
  #sampledUs = Number.NEGATIVE_INFINITY;
  /** When the last counted sample above the p99 ended. */
  #slowEndUs = Number.NEGATIVE_INFINITY;

  /** Records a duration in whole µs that ended at `nowUs` (monotonic). */
  record(us: number, nowUs: number): void {
    const weight = Math.min(Math.max((nowUs - this.#sampledUs) / DECAY_US, WEIGHT_MIN), 1);
    this.#average += (Math.min(Math.max(us, 0), US_MAX) - this.#average) * weight;
    this.#sampledUs = nowUs;
    this.#sinceRefresh += 1;
    if (this.#isWindowOver(nowUs)) this.#rotate(nowUs);
    // Skip a slow sample that overlaps the previous slow one, since both had the same cause.
    if (us <= this.#p99 || nowUs - us >= this.#slowEndUs) {
      if (us > this.#p99) this.#slowEndUs = nowUs;
      const clampedUs = us >= US_MIN ? (us < US_MAX ? Math.trunc(us) : US_MAX) : US_MIN;
      this.#current.recordValue(clampedUs);
      this.#both.recordValue(clampedUs);
    }
    if (this.#sinceRefresh >= REFRESH || this.#both.totalCount < REFRESH) this.#refresh();
  }

  /** Returns the time-weighted moving average, or 0 before the first sample. */
  recentUs(): number {
    return this.#average;
  }

  /** Returns the p99 of recent round trips, overestimated by at most 25%. */
  p99Us(): number {
    return this.#p99;
  }

  #isWindowOver(nowUs: number): boolean {
    const ageUs = nowUs - this.#beganUs;
    if (ageUs < WINDOW_US) return this.#current.totalCount >= WINDOW_SAMPLES_MAX;
    return this.#current.totalCount >= WINDOW_SAMPLES_ENOUGH || ageUs >= WINDOW_US_MAX;
  }

  #rotate(nowUs: number): void {
    [this.#both, this.#current] = [this.#current, this.#both];
    this.#current.reset();
    if (nowUs - this.#beganUs >= 2 * WINDOW_US_MAX) this.#both.reset();
    this.#beganUs = nowUs;
  }

  #refresh(): void {
    this.#sinceRefresh = 0;
    const count = this.#both.totalCount;
    if (count > 0) this.#p99 = valueAtRank(this.#both, count - Math.floor(count / 100));
  }
}
