/**
 * HOT PATH. Tracks the average and p99 of recent round-trip times. The p99 comes from a histogram with four buckets per
 * power of two µs, over the current and previous window, so a slow period ages out after two windows. Requests delayed
 * by the same stall count once: the p99 determines how long to wait for a peer, and a peer that stalls would otherwise
 * earn more time with each request it delays.
 */

/** A window ends after this many samples; or after a second, if there are enough for a p99; or after ten seconds. */
const WINDOW_SAMPLES_MAX = 512;
const WINDOW_SAMPLES_ENOUGH = 128;
const WINDOW_US = 1_000_000;
const WINDOW_US_MAX = 10_000_000;
const BUCKETS = 32 * 4;
/** The p99 is computed again after this many samples. */
const REFRESH = 64;
/** The initial p99 estimate. */
const GUESS_US = 10_000;
const US_MAX = 2 ** 31 - 1;
/** Minimum weight of the newest sample in the moving average. */
const WEIGHT_MIN = 1 / 8;
/** A sample that comes this long after the previous one replaces all earlier ones. */
const DECAY_US = 250_000;

export class RoundTrips {
  private counts = new Uint32Array(BUCKETS);
  private total = 0;
  private beganUs = 0;
  private countsBefore = new Uint32Array(BUCKETS);
  private totalBefore = 0;
  private sinceRefresh = 0;
  private p99 = GUESS_US;
  private average = 0;
  private sampledUs = Number.NEGATIVE_INFINITY;
  /** When the last counted sample above the p99 ended. */
  private slowEndUs = Number.NEGATIVE_INFINITY;

  /** Records a duration in whole µs that ended at `nowUs` (monotonic). */
  record(us: number, nowUs: number): void {
    const weight = Math.min(Math.max((nowUs - this.sampledUs) / DECAY_US, WEIGHT_MIN), 1);
    this.average += (Math.min(Math.max(us, 0), US_MAX) - this.average) * weight;
    this.sampledUs = nowUs;
    this.sinceRefresh += 1;
    if (this.isWindowOver(nowUs)) this.rotate(nowUs);
    // Skip a slow sample that overlaps the previous slow one, since both had the same cause.
    if (us <= this.p99 || nowUs - us >= this.slowEndUs) {
      if (us > this.p99) this.slowEndUs = nowUs;
      const bucket = bucketOf(us);
      this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
      this.total += 1;
    }
    if (this.sinceRefresh >= REFRESH || this.total + this.totalBefore < REFRESH) this.refresh();
  }

  /** Returns the time-weighted moving average, or 0 before the first sample. */
  recentUs(): number {
    return this.average;
  }

  /** Returns the p99 of recent round trips, overestimated by at most 25%. */
  p99Us(): number {
    return this.p99;
  }

  private isWindowOver(nowUs: number): boolean {
    const ageUs = nowUs - this.beganUs;
    if (ageUs < WINDOW_US) return this.total >= WINDOW_SAMPLES_MAX;
    return this.total >= WINDOW_SAMPLES_ENOUGH || ageUs >= WINDOW_US_MAX;
  }

  private rotate(nowUs: number): void {
    const isLongAgo = nowUs - this.beganUs >= 2 * WINDOW_US_MAX;
    const { counts } = this;
    this.counts = this.countsBefore.fill(0);
    this.countsBefore = isLongAgo ? counts.fill(0) : counts;
    this.totalBefore = isLongAgo ? 0 : this.total;
    this.total = 0;
    this.beganUs = nowUs;
  }

  private refresh(): void {
    this.sinceRefresh = 0;
    let above = Math.floor((this.total + this.totalBefore) / 100);
    for (let i = BUCKETS - 1; i >= 0; i--) {
      above -= (this.counts[i] ?? 0) + (this.countsBefore[i] ?? 0);
      if (above < 0) {
        this.p99 = bucketEndUs(i);
        return;
      }
    }
  }
}

function bucketOf(us: number): number {
  const clamped = Math.min(Math.max(Math.trunc(us), 4), US_MAX);
  const power = 31 - Math.clz32(clamped);
  return power * 4 + ((clamped >>> (power - 2)) & 3);
}

function bucketEndUs(bucket: number): number {
  const power = bucket >>> 2;
  return 2 ** power + ((bucket & 3) + 1) * 2 ** (power - 2) - 1;
}
