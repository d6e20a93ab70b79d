import type { Histogram } from 'hdr-histogram-js';
import { createHistogram, forEachBucket } from '../../../cluster/ports/histogram.js';
import type { LatencyRecorder } from '../../../cluster/ports/latency.js';
import { INTERVAL_COUNT, LATENCY_BUCKETS_PER_DOUBLING, LATENCY_US_MAX } from './limits.js';

/** Latency statistics for one period, in µs. */
export interface LatencySummary {
  readonly count: number;
  readonly meanUs: number;
  readonly maxUs: number;
  /** In the order of the requested percentiles. */
  readonly percentilesUs: readonly number[];
}

export interface LatencySummaries {
  /** Everything since the start or the last reset. */
  readonly lifetime: LatencySummary;
  /** The last minute, in steps of ten seconds: 50 to 60 s. */
  readonly lastMinute: LatencySummary;
}

/** Bucket k counts the values above 2^(k-1) and up to 2^k µs. The last one also counts all longer ones. */
const BUCKET_COUNT = Math.ceil(Math.log2(LATENCY_US_MAX)) + 1;

/** 32-bit counters suffice for one interval. */
export function buildHistogram(counterBits: 32 | 64): Histogram {
  return createHistogram({ valueMax: LATENCY_US_MAX, bucketsPerDoubling: LATENCY_BUCKETS_PER_DOUBLING }, counterBits);
}

/** Summaries, with the state they were computed from. */
interface CachedSummaries extends LatencySummaries {
  readonly rotations: number;
  readonly currentCount: number;
  readonly percentiles: readonly number[];
}

/**
 * The latencies of one command, peer or operation. A ring of six 10-second histograms covers the last minute. Only the
 * current one is written to, and it is added to the lifetime histogram when its interval ends.
 */
export class Recording implements LatencyRecorder {
  readonly #lifetime = buildHistogram(64);
  readonly #intervals: Histogram[] = [];
  readonly #intervalCounts: number[] = [];
  readonly #intervalSumsUs: number[] = [];
  readonly #buckets = new Float64Array(BUCKET_COUNT);
  #current: Histogram;
  #currentAt = 0;
  #currentCount = 0;
  #currentSumUs = 0;
  /** Sum of the latencies in all completed intervals. */
  #lifetimeSumUs = 0;
  /** Used with `#currentCount` to detect whether the cached summaries are stale. */
  #rotations = 0;
  #cached: CachedSummaries | undefined;

  constructor() {
    this.#current = buildHistogram(32);
    this.#intervals.push(this.#current);
    this.#intervalCounts.push(0);
    this.#intervalSumsUs.push(0);
  }

  record(us: number): void {
    // Also clamp at 0, because the histogram library rejects negative values.
    const clampedUs = us >= 1 ? (us < LATENCY_US_MAX ? Math.trunc(us) : LATENCY_US_MAX) : 0;
    this.#currentCount++;
    this.#currentSumUs += clampedUs;
    this.#current.recordValue(clampedUs);
    const bucket = clampedUs <= 1 ? 0 : 32 - Math.clz32(clampedUs - 1);
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
  }

  /** Whether the current interval has any samples. */
  get hasCurrent(): boolean {
    return this.#currentCount > 0;
  }

  /** Calls `visit` with each latency in the current interval and its count. */
  forEachCurrent(visit: (us: number, count: number) => void): void {
    if (this.hasCurrent) forEachBucket(this.#current, visit);
  }

  /** Ends the current interval, and drops the one that is a minute old. */
  rotate(): void {
    if (this.#currentCount > 0) this.#lifetime.add(this.#current);
    this.#lifetimeSumUs += this.#currentSumUs;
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
   * The result is cached, because a summary reads thousands of buckets and `INFO` shows one for every command.
   * Overwrites `scratch`.
   */
  summaries(percentiles: readonly number[], scratch: Histogram): LatencySummaries {
    const cached = this.#cached;
    if (cached !== undefined && this.#isCurrent(cached, percentiles)) return cached;
    const lifetime = this.#summarizeLifetime(percentiles, scratch);
    const lastMinute = this.#summarizeLastMinute(percentiles, scratch);
    this.#cached = { rotations: this.#rotations, currentCount: this.#currentCount, percentiles, lifetime, lastMinute };
    return this.#cached;
  }

  /** Returns the number of samples up to each power of two, omitting empty buckets. */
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

  reset(): void {
    this.#lifetime.reset();
    for (const interval of this.#intervals) interval.reset();
    this.#intervalCounts.fill(0);
    this.#intervalSumsUs.fill(0);
    this.#buckets.fill(0);
    this.#currentCount = 0;
    this.#currentSumUs = 0;
    this.#lifetimeSumUs = 0;
    this.#rotations++;
  }

  #isCurrent(cached: CachedSummaries, percentiles: readonly number[]): boolean {
    const { rotations, currentCount } = cached;
    if (rotations !== this.#rotations || currentCount !== this.#currentCount) return false;
    return (
      percentiles.length === cached.percentiles.length &&
      percentiles.every((value, at) => value === cached.percentiles[at])
    );
  }

  #summarizeLifetime(percentiles: readonly number[], scratch: Histogram): LatencySummary {
    scratch.reset();
    scratch.add(this.#lifetime);
    if (this.#currentCount > 0) scratch.add(this.#current);
    return summarize(scratch, this.#lifetimeSumUs + this.#currentSumUs, percentiles);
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
