/**
 * HOT PATH. Remembers recent round trips: their usual time, and their p99. The p99 uses four buckets for each power of
 * two µs, in two windows: the present one and the previous one. So a slow spell is forgotten after two windows, which
 * are short if there is little to do. Requests that wait together for a stopped peer count once in the p99. The p99
 * tells how long to wait for a peer; otherwise a peer that stops now and then would get more time for each request that
 * it lets wait.
 */

/** A window ends after this many samples; or after a second, if there are enough for a p99; or after ten seconds. */
const WINDOW_SAMPLES_MAX = 512;
const WINDOW_SAMPLES_ENOUGH = 128;
const WINDOW_US = 1_000_000;
const WINDOW_US_MAX = 10_000_000;
const BUCKETS = 32 * 4;
/** The p99 is computed again after this many samples. */
const REFRESH = 64;
/** Assumed before anything was measured. */
const GUESS_US = 10_000;
const US_MAX = 2 ** 31 - 1;
/** The least weight of the newest sample in the average. */
const SHARE_MIN = 1 / 8;
/** A sample that comes this long after the previous one replaces all earlier ones. */
const FORGET_US = 250_000;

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
    const share = Math.min(Math.max((nowUs - this.sampledUs) / FORGET_US, SHARE_MIN), 1);
    this.average += (Math.min(Math.max(us, 0), US_MAX) - this.average) * share;
    this.sampledUs = nowUs;
    this.sinceRefresh += 1;
    if (this.isOver(nowUs)) this.turn(nowUs);
    // A sample that was under way when a slow one ended has waited for the same cause.
    if (us <= this.p99 || nowUs - us >= this.slowEndUs) {
      if (us > this.p99) this.slowEndUs = nowUs;
      const bucket = bucketOf(us);
      this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
      this.total += 1;
    }
    if (this.sinceRefresh >= REFRESH || this.total + this.totalBefore < REFRESH) this.refresh();
  }

  /**
   * The usual recent time in µs: a moving average. The newest sample weighs more if the others are older. 0 before the
   * first.
   */
  recentUs(): number {
    return this.average;
  }

  /** The time in µs within which about 99 of 100 recent round trips ended. At most a quarter too high. */
  p99Us(): number {
    return this.p99;
  }

  private isOver(nowUs: number): boolean {
    const ageUs = nowUs - this.beganUs;
    if (ageUs < WINDOW_US) return this.total >= WINDOW_SAMPLES_MAX;
    return this.total >= WINDOW_SAMPLES_ENOUGH || ageUs >= WINDOW_US_MAX;
  }

  private turn(nowUs: number): void {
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
  const whole = Math.min(Math.max(Math.trunc(us), 4), US_MAX);
  const power = 31 - Math.clz32(whole);
  return power * 4 + ((whole >>> (power - 2)) & 3);
}

function bucketEndUs(bucket: number): number {
  const power = bucket >>> 2;
  return 2 ** power + ((bucket & 3) + 1) * 2 ** (power - 2) - 1;
}
