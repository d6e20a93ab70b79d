/** HOT PATH. Sorted lists of a segment's documents, and their set operations. */

export interface Matches {
  /** Ascending. */
  readonly ids: readonly number[];
  /** One for each id. Undefined if all are 0. */
  readonly scores: readonly number[] | undefined;
}

export const NO_MATCHES: Matches = { ids: [], scores: undefined };

/** The first place from `start` on whose value is at least `wanted`, or `end`. Logarithmic in the distance. */
export function seek(values: ArrayLike<number>, wanted: number, start: number, end: number): number {
  let low = start;
  let high = start;
  for (let step = 1; high < end && values[high] < wanted; step *= 2) {
    low = high + 1;
    high += step;
  }
  high = Math.min(high, end);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (values[middle] < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The documents of `ids`, with the sums of their scores in `a` and `b`. Both must have all of them. */
export function summed(ids: readonly number[], a: Matches, b: Matches): Matches {
  const first = scoresIn(a, ids);
  const second = scoresIn(b, ids);
  if (first === undefined || second === undefined) return { ids, scores: first ?? second };
  return { ids, scores: first.map((score, at) => score + second[at]) };
}

function scoresIn(matches: Matches, ids: readonly number[]): readonly number[] | undefined {
  const { scores } = matches;
  if (scores === undefined || matches.ids.length === ids.length) return scores;
  const found: number[] = [];
  for (let at = 0; found.length < ids.length; at++) if (matches.ids[at] === ids[found.length]) found.push(scores[at]);
  return found;
}

/** A document in both gets the sum of its scores, or the higher one. */
export function union(a: Matches, b: Matches, combine: 'sum' | 'max'): Matches {
  if (a.ids.length === 0) return b;
  if (b.ids.length === 0) return a;
  const ids: number[] = [];
  const scores: number[] | undefined = a.scores === undefined && b.scores === undefined ? undefined : [];
  for (let inA = 0, inB = 0; inA < a.ids.length || inB < b.ids.length;) {
    const isOfA = inB === b.ids.length || (inA < a.ids.length && a.ids[inA] <= b.ids[inB]);
    const isOfB = !isOfA || (inB < b.ids.length && a.ids[inA] === b.ids[inB]);
    ids.push(isOfA ? a.ids[inA] : b.ids[inB]);
    if (scores !== undefined) {
      const first = isOfA && a.scores !== undefined ? a.scores[inA] : 0;
      const second = isOfB && b.scores !== undefined ? b.scores[inB] : 0;
      scores.push(combine === 'sum' ? first + second : Math.max(first, second));
    }
    if (isOfA) inA++;
    if (isOfB) inB++;
  }
  return { ids, scores };
}

/** `removed` must be a subset of `ids`. */
export function without(ids: readonly number[], removed: readonly number[]): Matches {
  if (removed.length === 0) return { ids, scores: undefined };
  const kept: number[] = [];
  let next = 0;
  for (const id of ids) {
    if (next < removed.length && removed[next] === id) next++;
    else kept.push(id);
  }
  return { ids: kept, scores: undefined };
}
