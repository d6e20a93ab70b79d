/**
 * A mergeable latency histogram. Bucket k counts the durations nearest to 2^(k/16) µs. Bucket counts are summed across
 * nodes and commands, so the merged percentiles are true percentiles.
 *
 * Packed format, in base64: two varints per non-empty bucket, the index delta from the previous one and the count.
 */
import { LATENCY_US_MAX } from '../node/limits.js';
import { readVarints, writeVarint } from '../node/varint.js';
import { BUCKETS_PER_DOUBLING } from './limits.js';

const PERCENT = 100;
const BUCKET_COUNT = bucketOf(LATENCY_US_MAX) + 1;

function bucketOf(us: number): number {
  return Math.round(BUCKETS_PER_DOUBLING * Math.log2(Math.min(Math.max(1, us), LATENCY_US_MAX)));
}

export class Distribution {
  readonly #counts = new Float64Array(BUCKET_COUNT);
  #total = 0;

  add(us: number, count: number): void {
    this.#counts[bucketOf(us)] += count;
    this.#total += count;
  }

  addPacked(packed: string): void {
    const numbers = readVarints(Buffer.from(packed, 'base64'));
    for (let at = 0, bucket = 0; at + 1 < numbers.length; at += 2) {
      bucket = Math.min(bucket + numbers[at], BUCKET_COUNT - 1);
      this.#counts[bucket] += numbers[at + 1];
      this.#total += numbers[at + 1];
    }
  }

  packed(): string {
    const bytes: number[] = [];
    let before = 0;
    this.#counts.forEach((count, bucket) => {
      if (count === 0) return;
      writeVarint(bytes, bucket - before);
      writeVarint(bytes, count);
      before = bucket;
    });
    return Buffer.from(bytes).toString('base64');
  }

  /** Returns the given percentile in µs, or null if the histogram is empty. */
  percentile(percent: number): number | null {
    if (this.#total === 0) return null;
    // The epsilon keeps floating-point error (99.9 is inexact) from rounding an integer rank up.
    let left = Math.max(1, Math.ceil((this.#total * percent) / PERCENT - 1e-6));
    const bucket = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    return Math.round(2 ** (bucket / BUCKETS_PER_DOUBLING));
  }
}
