/** The counts of a histogram. The library's `Histogram` type does not list the members that its JavaScript classes have for this. */
import type { Histogram } from 'hdr-histogram-js';

interface Buckets {
  countsArrayIndex(value: number): number;
  getCountAtIndex(index: number): number;
  valueFromIndex(index: number): number;
  medianEquivalentValue(value: number): number;
}

/** Calls `take` for each bucket with values, with the µs in its middle. */
export function eachCount(histogram: Histogram, take: (us: number, count: number) => void): void {
  const buckets = histogram as Histogram & Buckets;
  for (let index = 0, last = buckets.countsArrayIndex(histogram.maxValue); index <= last; index++) {
    const count = buckets.getCountAtIndex(index);
    if (count > 0) take(buckets.medianEquivalentValue(buckets.valueFromIndex(index)), count);
  }
}
