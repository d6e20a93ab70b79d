import { build, type Histogram } from 'hdr-histogram-js';
import type { LatencyRecorder } from '../../../cluster/ports/latency.js';
import { eachCount, withIntegerLookup } from './histogram-counts.js';
import { INTERVAL_COUNT, LATENCY_US_MAX, SIGNIFICANT_DIGITS } from './limits.js';

/** The recorded values of some period, in µs. */
export interface LatencySummary {
  readonly count: number;
  readonly meanUs: number;
  readonly maxUs: number;
  /** In the order of the requested percentiles. */
  readonly percentilesUs: readonly number[];
}

/** What was recorded over the whole life and in the last minute. */
export interface LatencySummaries {
  /** Everything since the start or the last reset. */
  readonly life: LatencySummary;
  /** The last minute, in steps of ten seconds: 50 to 60 s. */
  readonly lastMinute: LatencySummary;
}

/** Bucket k counts the values above 2^(k-1) and up to 2^k µs. The last one also counts all longer ones. */
const BUCKET_COUNT = Math.ceil(Math.log2(LATENCY_US_MAX)) + 1;

/**
 * Counters of 32 bits last for the seconds of an interval. The library's WebAssembly variant is not used: its memory grows, which detaches an
 * ArrayBuffer, and from then on V8 checks for that at every access to any buffer.
 */
export function buildHistogram(counterBits: 32 | 64): Histogram {
  return withIntegerLookup(
    build({
      bitBucketSize: counterBits,
      autoResize: false,
      lowestDiscernibleValue: 1,
      highestTrackableValue: LATENCY_US_MAX,
      numberOfSignificantValueDigits: SIGNIFICANT_DIGITS,
    }),
  );
}

/** Summaries, with the state that they were made from. */
interface KeptSummaries extends LatencySummaries {
  readonly rotations: number;
  readonly currentCount: number;
  readonly percentiles: readonly number[];
}

/**
 * The durations of one measured thing. Only the current interval is written to; when an interval ends it is added to the whole life.
 *
 *     life  <- [ -50 s | -40 s | -30 s | -20 s | -10 s | now ]  each interval a histogram, reused in turn
 */
export class Recording implements LatencyRecorder {
  readonly #life = buildHistogram(64);
  readonly #intervals: Histogram[] = [];
  readonly #intervalCounts: number[] = [];
  readonly #intervalSumsUs: number[] = [];
  readonly #buckets = new Float64Array(BUCKET_COUNT);
  #current: Histogram;
  #currentAt = 0;
  #currentCount = 0;
  #currentSumUs = 0;
  /** The values of all intervals that have ended. */
  #lifeSumUs = 0;
  /** Together with the present count this tells whether anything has changed. */
  #rotations = 0;
  #kept: KeptSummaries | undefined;

  constructor() {
    this.#current = buildHistogram(32);
    this.#intervals.push(this.#current);
    this.#intervalCounts.push(0);
    this.#intervalSumsUs.push(0);
  }

  record(us: number): void {
    // Clamped below too: the library rejects negative numbers.
    const whole = us >= 1 ? (us < LATENCY_US_MAX ? Math.trunc(us) : LATENCY_US_MAX) : 0;
    this.#currentCount++;
    this.#currentSumUs += whole;
    this.#current.recordValue(whole);
    const bucket = whole <= 1 ? 0 : 32 - Math.clz32(whole - 1);
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
  }

  /** Whether the present interval has any value. */
  get hasPresent(): boolean {
    return this.#currentCount > 0;
  }

  /** Calls `take` with the values of the present interval, and how often each was recorded. */
  eachPresent(take: (us: number, count: number) => void): void {
    if (this.hasPresent) eachCount(this.#current, take);
  }

  /** Ends the present interval, and drops the one that is a minute old. */
  rotate(): void {
    if (this.#currentCount > 0) this.#life.add(this.#current);
    this.#lifeSumUs += this.#currentSumUs;
    this.#intervalCounts[this.#currentAt] = this.#currentCount;
    this.#intervalSumsUs[this.#currentAt] = this.#currentSumUs;
    this.#currentAt = (this.#currentAt + 1) % INTERVAL_COUNT;
    this.#currentCount = 0;
    this.#currentSumUs = 0;
    this.#rotations++;
    let next = this.#intervals[this.#currentAt];
    if (next === undefined) {
      next = buildHistogram(32);
      this.#intervals[this.#currentAt] = next;
    } else if ((this.#intervalCounts[this.#currentAt] ?? 0) > 0) {
      next.reset();
    }
    this.#intervalCounts[this.#currentAt] = 0;
    this.#intervalSumsUs[this.#currentAt] = 0;
    this.#current = next;
  }

  /**
   * Computed again only if something has changed, because a summary reads thousands of buckets, and `INFO` shows one
   * for every command. Overwrites `scratch`.
   */
  summaries(percentiles: readonly number[], scratch: Histogram): LatencySummaries {
    const kept = this.#kept;
    if (kept !== undefined && this.#isCurrent(kept, percentiles)) return kept;
    const life = this.#summarizeLife(percentiles, scratch);
    const lastMinute = this.#summarizeLastMinute(percentiles, scratch);
    this.#kept = { rotations: this.#rotations, currentCount: this.#currentCount, percentiles, life, lastMinute };
    return this.#kept;
  }

  /** For each power of two at which the number rises: how many values were at most `upToUs` µs. */
  cumulativeCounts(): { readonly upToUs: number; readonly count: number }[] {
    const rows: { upToUs: number; count: number }[] = [];
    let count = 0;
    this.#buckets.forEach((inBucket, exponent) => {
      if (inBucket === 0) return;
      count += inBucket;
      rows.push({ upToUs: 2 ** exponent, count });
    });
    return rows;
  }

  /** Forgets everything. */
  reset(): void {
    this.#life.reset();
    for (const interval of this.#intervals) interval.reset();
    this.#intervalCounts.fill(0);
    this.#intervalSumsUs.fill(0);
    this.#buckets.fill(0);
    this.#currentCount = 0;
    this.#currentSumUs = 0;
    this.#lifeSumUs = 0;
    this.#rotations++;
  }

  #isCurrent(kept: KeptSummaries, percentiles: readonly number[]): boolean {
    const { rotations, currentCount } = kept;
    if (rotations !== this.#rotations || currentCount !== this.#currentCount) return false;
    return (
      percentiles.length === kept.percentiles.length && percentiles.every((value, at) => value === kept.percentiles[at])
    );
  }

  #summarizeLife(percentiles: readonly number[], scratch: Histogram): LatencySummary {
    scratch.reset();
    scratch.add(this.#life);
    if (this.#currentCount > 0) scratch.add(this.#current);
    return summarize(scratch, this.#lifeSumUs + this.#currentSumUs, percentiles);
  }

  #summarizeLastMinute(percentiles: readonly number[], scratch: Histogram): LatencySummary {
    scratch.reset();
    let sumUs = this.#currentSumUs;
    this.#intervals.forEach((interval, at) => {
      const count = at === this.#currentAt ? this.#currentCount : (this.#intervalCounts[at] ?? 0);
      if (count === 0) return;
      scratch.add(interval);
      sumUs += this.#intervalSumsUs[at] ?? 0;
    });
    return summarize(scratch, sumUs, percentiles);
  }
}

function summarize(histogram: Histogram, sumUs: number, percentiles: readonly number[]): LatencySummary {
  const count = histogram.totalCount;
  return {
    count,
    meanUs: count === 0 ? 0 : sumUs / count,
    maxUs: count === 0 ? 0 : Math.min(histogram.maxValue, LATENCY_US_MAX),
    percentilesUs: percentiles.map((percentile) => (count === 0 ? 0 : histogram.getValueAtPercentile(percentile))),
  };
}
