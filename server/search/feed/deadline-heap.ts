import type { Clock } from '../../../cluster/ports/clock.js';

const TAKEN = -2;

export interface HeapItem {
  /** Negative unless it is in the heap. */
  heapIndex: number;
}

/** A binary min-heap with one deadline for each item. */
export class DeadlineHeap<T extends HeapItem> {
  readonly #items: T[] = [];
  readonly #deadlinesMs: number[] = [];

  get size(): number {
    return this.#items.length;
  }

  get firstMs(): number {
    return this.#deadlinesMs[0] ?? Number.POSITIVE_INFINITY;
  }

  deadlineOf({ heapIndex }: T): number {
    return heapIndex < 0 ? Number.POSITIVE_INFINITY : this.#deadlinesMs[heapIndex];
  }

  /** Whether the deadline that was last set has passed, even if the item was taken since. */
  isDue({ heapIndex }: T, clock: Pick<Clock, 'nowMs'>): boolean {
    return heapIndex === TAKEN || (heapIndex >= 0 && this.#deadlinesMs[heapIndex] <= clock.nowMs());
  }

  /** An infinite deadline removes the item. */
  set(item: T, deadlineMs: number): void {
    const at = item.heapIndex;
    item.heapIndex = -1;
    if (deadlineMs !== Number.POSITIVE_INFINITY) this.#sift(at < 0 ? this.size : at, item, deadlineMs);
    else if (at >= 0) {
      const [last, lastMs] = [this.#items.pop(), this.#deadlinesMs.pop()];
      if (last !== item && last !== undefined && lastMs !== undefined) this.#sift(at, last, lastMs);
    }
  }

  /** Removes and returns the first item, if its deadline is not after `nowMs`. */
  takeDue(nowMs: number): T | undefined {
    if (this.firstMs > nowMs) return undefined;
    const [first] = this.#items;
    this.set(first, Number.POSITIVE_INFINITY);
    first.heapIndex = TAKEN;
    return first;
  }

  /** Moves a hole from `start` up or down to where the item belongs. */
  #sift(start: number, item: T, deadlineMs: number): void {
    const deadlinesMs = this.#deadlinesMs;
    let at = start;
    while (at > 0 && deadlinesMs[(at - 1) >> 1] > deadlineMs) at = this.#fill(at, (at - 1) >> 1);
    for (let child = 2 * at + 1; child < this.size; child = 2 * at + 1) {
      if (child + 1 < this.size && deadlinesMs[child + 1] < deadlinesMs[child]) child++;
      if (deadlinesMs[child] >= deadlineMs) break;
      at = this.#fill(at, child);
    }
    this.#put(at, item, deadlineMs);
  }

  /** Returns the new hole. */
  #fill(hole: number, from: number): number {
    this.#put(hole, this.#items[from], this.#deadlinesMs[from]);
    return from;
  }

  #put(at: number, item: T, deadlineMs: number): void {
    this.#items[at] = item;
    this.#deadlinesMs[at] = deadlineMs;
    item.heapIndex = at;
  }
}
