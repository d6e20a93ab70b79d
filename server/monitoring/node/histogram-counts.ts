/** Access to histogram buckets, through members that the library's classes have but its `Histogram` type omits. */
import type { Histogram } from 'hdr-histogram-js';

interface Buckets {
  readonly subBucketHalfCountMagnitude: number;
  countsArrayIndex(value: number): number;
  getCountAtIndex(index: number): number;
  valueFromIndex(index: number): number;
  medianEquivalentValue(value: number): number;
}

/** Calls `visit` with the midpoint (µs) and count of each non-empty bucket. */
export function forEachBucket(histogram: Histogram, visit: (us: number, count: number) => void): void {
  const buckets = histogram as Histogram & Buckets;
  for (let index = 0, last = buckets.countsArrayIndex(histogram.maxValue); index <= last; index++) {
    const count = buckets.getCountAtIndex(index);
    if (count > 0) visit(buckets.medianEquivalentValue(buckets.valueFromIndex(index)), count);
  }
}

/** Replaces the library's bucket lookup, which calls `Math.pow` and `Math.log2` for every value. Only for a lowest discernible value of 1. */
export function withIntegerLookup(histogram: Histogram): Histogram {
  return Object.assign(histogram, { countsArrayIndex });
}

/** HOT PATH. For values below 2^32. */
function countsArrayIndex(this: Buckets, value: number): number {
  const magnitude = this.subBucketHalfCountMagnitude;
  const bucket = Math.max(31 - Math.clz32(value) - magnitude, 0);
  return (bucket << magnitude) + (value >>> bucket);
}
