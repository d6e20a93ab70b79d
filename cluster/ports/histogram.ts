/** The adapter for hdr-histogram-js, which implements every histogram in a node. */
import { build, type Histogram } from 'hdr-histogram-js';

export interface HistogramLayout {
  /** The largest value that may be recorded, at most 2^31. */
  readonly valueMax: number;
  /** A power of two, at least 4. Every integer below twice this number has its own bucket. */
  readonly bucketsPerDoubling: number;
}

/** Members that the library's classes have but its `Histogram` type omits. */
interface Buckets {
  readonly subBucketHalfCountMagnitude: number;
  countsArrayIndex(value: number): number;
  getCountAtIndex(index: number): number;
  valueFromIndex(index: number): number;
  medianEquivalentValue(value: number): number;
}

/**
 * Creates a histogram of non-negative integers. The library's WebAssembly variant is avoided: growing its memory
 * detaches an ArrayBuffer, after which V8 checks for detachment on every access to any buffer.
 */
export function createHistogram({ valueMax, bucketsPerDoubling }: HistogramLayout, counterBits: 32 | 64): Histogram {
  const histogram = build({
    bitBucketSize: counterBits,
    autoResize: false,
    lowestDiscernibleValue: 1,
    highestTrackableValue: valueMax,
    // The library rounds 10^digits up to a power of two. Its type lists only whole digits, but fractions work too.
    numberOfSignificantValueDigits: Math.log10(bucketsPerDoubling) as 1,
  });
  return Object.assign(histogram, { countsArrayIndex });
}

/**
 * Returns the upper bound of the bucket that holds the sample of the given rank. The smallest sample has rank 1.
 * Searches from the top, which finds a p99 sooner than the library's `getValueAtPercentile`.
 */
export function valueAtRank(histogram: Histogram, rank: number): number {
  const buckets = histogram as Histogram & Buckets;
  let end = buckets.countsArrayIndex(histogram.maxValue) + 1;
  for (let upToEnd = histogram.totalCount; end > 1; end--) {
    upToEnd -= buckets.getCountAtIndex(end - 1);
    if (upToEnd < rank) break;
  }
  return buckets.valueFromIndex(end) - 1;
}

/** Calls `visit` with the midpoint and count of each non-empty bucket. */
export function forEachBucket(histogram: Histogram, visit: (value: number, count: number) => void): void {
  const buckets = histogram as Histogram & Buckets;
  for (let index = 0, last = buckets.countsArrayIndex(histogram.maxValue); index <= last; index++) {
    const count = buckets.getCountAtIndex(index);
    if (count > 0) visit(buckets.medianEquivalentValue(buckets.valueFromIndex(index)), count);
  }
}

/** HOT PATH. Replaces the library's bucket lookup, which calls `Math.pow` and `Math.log2` for every value. */
function countsArrayIndex(this: Buckets, value: number): number {
  const magnitude = this.subBucketHalfCountMagnitude;
  const bucket = Math.max(31 - Math.clz32(value) - magnitude, 0);
  return (bucket << magnitude) + (value >>> bucket);
}
