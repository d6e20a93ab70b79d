/**
 * How many durations fell into each bucket. Bucket k has those that are nearest to 2^(k/16) µs. Distributions of nodes and commands
 * are added up, so percentiles of the sum are true ones.
 *
 * Packed, in base64: for each bucket that is not empty, its distance from the one before and its count, seven bits a byte.
 */
import { LATENCY_US_MAX } from '../node/limits.js';
import { readNumbers, writeNumber } from '../node/packed-numbers.js';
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
    const numbers = readNumbers(Buffer.from(packed, 'base64'));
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
      writeNumber(bytes, bucket - before);
      writeNumber(bytes, count);
      before = bucket;
    });
    return Buffer.from(bytes).toString('base64');
  }

  /** The µs that so many percent of the durations did not exceed. Null: there are none. */
  percentile(percent: number): number | null {
    if (this.#total === 0) return null;
    // 99.9 is not exact as a double, and must not round a whole rank up.
    let left = Math.max(1, Math.ceil((this.#total * percent) / PERCENT - 1e-6));
    const bucket = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    return Math.round(2 ** (bucket / BUCKETS_PER_DOUBLING));
  }
}
