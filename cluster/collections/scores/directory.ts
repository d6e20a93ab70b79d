/** HOT PATH. The blocks of one score index in order, found by key or by rank in logarithmic time. Pure. */

import { binarySearch } from '../../bytes/binary-search.js';
import { type BlockQuery, END_KEY, FIRST_KEY } from './score-keys.js';

export interface Entry {
  readonly id: number;
  from: string;
  /** Includes the changes. During the build, it is exact only if there are none. */
  count: number;
  /** Whether each changed key is present. */
  changes: Map<string, boolean> | undefined;
}

export class Directory {
  readonly #entries: Entry[];
  /** A Fenwick tree of the counts. The next query rebuilds it after blocks were added or removed. */
  #sums: Int32Array | undefined;

  constructor(entries: Entry[]) {
    this.#entries = entries;
  }

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  get size(): number {
    return this.rankAt(this.#entries.length);
  }

  indexOf(key: string): number {
    const entries = this.#entries;
    return binarySearch(entries.length - 1, (at) => entries[at + 1].from <= key);
  }

  /** The upper bound of a block. */
  endOf(index: number): string {
    return this.#entries.at(index + 1)?.from ?? END_KEY;
  }

  /** The number of keys before a block. */
  rankAt(index: number): number {
    this.#sums ??= sumsOf(this.#entries);
    let rank = 0;
    for (let at = index; at > 0; at -= at & -at) rank += this.#sums[at];
    return rank;
  }

  select(query: BlockQuery): [start: number, end: number] {
    if (query.by === 'size') return [0, 0];
    if (query.by === 'key') {
      const index = this.indexOf(query.key);
      return [index, index + 1];
    }
    const end = binarySearch(this.#entries.length, (at) => this.rankAt(at) <= query.last);
    const start = binarySearch(end, (at) => this.rankAt(at + 1) < query.first);
    return [Math.max(start, this.indexOf(query.from)), end];
  }

  /** If the selection starts at an end of the set that is being consumed, the `count` blocks that come next. */
  ahead(start: number, end: number, count: number): [start: number, end: number] {
    const entries = this.#entries;
    if (start === 0 && end > 0 && entries[0].count === 0) return [end, Math.min(entries.length, end + count)];
    const isConsumed = end === entries.length && entries[end - 1].count === 0;
    return [isConsumed ? Math.max(0, start - count) : start, start];
  }

  addToCount(index: number, change: number): void {
    const sums = this.#sums;
    this.#entries[index].count += change;
    if (sums !== undefined) for (let at = index + 1; at < sums.length; at += at & -at) sums[at] += change;
  }

  /** At least one block must remain. */
  replace(index: number, parts: readonly Entry[]): void {
    this.#entries.splice(index, 1, ...parts);
    this.#entries[0].from = FIRST_KEY;
    this.#sums = undefined;
  }
}

function sumsOf(entries: readonly Entry[]): Int32Array {
  const sums = new Int32Array(entries.length + 1);
  for (let at = 1; at < sums.length; at++) {
    sums[at] += entries[at - 1].count;
    const parent = at + (at & -at);
    if (parent < sums.length) sums[parent] += sums[at];
  }
  return sums;
}
