/**
 * A mergeable latency histogram. Bucket k counts the durations nearest to 2^(k/16) µs. Bucket counts are summed across
 * nodes and commands, so the merged percentiles are true percentiles.
 *
 * Packed format, in base64: two varints per non-empty bucket, the index delta from the previous one and the count.
 * These bucket numbers are part of the peer protocol, so the histogram records them instead of the durations.
 */
import { createHistogram, forEachBucket, type HistogramLayout, valueAtRank } from '../../../cluster/ports/histogram.js';
import { LATENCY_US_MAX } from '../node/limits.js';
import { readVarints, writeVarint } from '../node/varint.js';
import { BUCKETS_PER_DOUBLING } from './limits.js';

const PERCENT = 100;
const BUCKET_MAX = bucketOf(LATENCY_US_MAX);
/** Fine enough to record every bucket number exactly. */
const LAYOUT: HistogramLayout = { valueMax: BUCKET_MAX, bucketsPerDoubling: 256 };

function bucketOf(us: number): number {
  return Math.round(BUCKETS_PER_DOUBLING * Math.log2(Math.min(Math.max(1, us), LATENCY_US_MAX)));
}

export class Distribution {
  readonly #buckets = createHistogram(LAYOUT, 64);

  add(us: number, count: number): void {
    this.#buckets.recordValueWithCount(bucketOf(us), count);
  }

  addPacked(packed: string): void {
    const numbers = readVarints(Buffer.from(packed, 'base64'));
    for (let at = 0, bucket = 0; at + 1 < numbers.length; at += 2) {
      bucket = Math.min(bucket + numbers[at], BUCKET_MAX);
      this.#buckets.recordValueWithCount(bucket, numbers[at + 1]);
    }
  }

  packed(): string {
    const bytes: number[] = [];
    let before = 0;
    forEachBucket(this.#buckets, (bucket, count) => {
      writeVarint(bytes, bucket - before);
      writeVarint(bytes, count);
      before = bucket;
    });
    return Buffer.from(bytes).toString('base64');
  }

  /** Returns the given percentile in µs, or null if the histogram is empty. */
  percentile(percent: number): number | null {
    const { totalCount } = this.#buckets;
    if (totalCount === 0) return null;
    // The epsilon keeps floating-point error (99.9 is inexact) from rounding an integer rank up.
    const bucket = valueAtRank(this.#buckets, Math.max(1, Math.ceil((totalCount * percent) / PERCENT - 1e-6)));
    return Math.round(2 ** (bucket / BUCKETS_PER_DOUBLING));
  }
}
