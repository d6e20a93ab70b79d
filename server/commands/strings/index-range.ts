/** A range from `first` to `last`, both included. */
export interface IndexRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Resolves an inclusive Redis index range and clamps it to `length` items. Negative indexes count from the end. Returns
 * undefined if the range is empty.
 */
export function indexRange(start: bigint, end: bigint, length: number): IndexRange | undefined {
  const first = resolveIndex(start, length);
  const last = Math.min(resolveIndex(end, length), length - 1);
  return first > last ? undefined : { first, last };
}

/**
 * Like `indexRange`, but an end before the first item yields an empty range, as in `LRANGE` and unlike in `GETRANGE`.
 */
export function itemRange(start: bigint, end: bigint, length: number): IndexRange | undefined {
  return end < -length ? undefined : indexRange(start, end, length);
}

/**
 * Whether both indexes are negative and out of order. `GETRANGE` and `BITCOUNT` treat that as empty before clamping.
 */
export function isReversed(start: bigint, end: bigint): boolean {
  return start < 0n && end < 0n && start > end;
}

function resolveIndex(index: bigint, length: number): number {
  return index < 0n ? Math.max(0, length + Number(index)) : Number(index);
}
