import type { Pace, Work } from '../work.js';

/** Keeps the first `count` items of an order, in a binary heap with the last of them on top. */
export class Best<T> {
  readonly #heap: T[] = [];

  constructor(
    private readonly count: number,
    private readonly compare: (a: T, b: T) => number,
    private readonly pace: Pace,
  ) {}

  /** The item that the next one must precede. Undefined while there are fewer than `count`. */
  get last(): T | undefined {
    return this.#heap.length < this.count ? undefined : this.#heap[0];
  }

  offer(item: T): void {
    const heap = this.#heap;
    this.pace.spend(this.#operationNs());
    if (heap.length >= this.count) {
      if (heap.length > 0 && this.compare(item, heap[0]) < 0) this.#replaceTop(item);
      return;
    }
    let at = heap.length;
    for (; at > 0 && this.compare(item, heap[(at - 1) >> 1]) > 0; at = (at - 1) >> 1) heap[at] = heap[(at - 1) >> 1];
    heap[at] = item;
  }

  /** Removes the items, and returns them in order. */
  *drain(): Work<T[]> {
    const heap = this.#heap;
    const reversed: T[] = [];
    for (let leaf = heap.pop(); leaf !== undefined; leaf = heap.pop()) {
      reversed.push(heap.length === 0 ? leaf : heap[0]);
      if (heap.length > 0) this.#replaceTop(leaf);
      if (this.pace.isDue(this.#operationNs())) yield;
    }
    return reversed.reverse();
  }

  #replaceTop(item: T): void {
    const heap = this.#heap;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && this.compare(heap[child + 1], heap[child]) > 0) child++;
      if (this.compare(heap[child], item) <= 0) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = item;
  }

  #operationNs(): number {
    return 50 * (33 - Math.clz32(this.#heap.length));
  }
}
