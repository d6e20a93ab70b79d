/**
 * Returns the first index in [0, end) for which `isBefore` is false, or `end`. `isBefore` must be true only for a
 * prefix of the range.
 */
export function binarySearch(end: number, isBefore: (at: number) => boolean): number {
  let [low, high] = [0, end];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
