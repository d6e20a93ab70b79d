/** How many of the numbers below `end` are among the first ones, for which `isFirst` holds. */
export function countFirst(end: number, isFirst: (at: number) => boolean): number {
  let [low, high] = [0, end];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isFirst(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
