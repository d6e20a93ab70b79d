/** A min-heap of per-element expiry times for a loaded collection, so that finding the next expiry needs no scan. */
import type { Element } from '../versioning/collection.js';

interface Due {
  readonly ms: number;
  readonly name: string;
}

export class ElementExpiries {
  /** A binary heap. The children of index n are at 2n + 1 and 2n + 2. */
  readonly #heap: Due[] = [];
  /** When each element is next checked, by name. Its expiry may have been extended by then. */
  readonly #checkAtMs = new Map<string, number>();

  /** The earliest expiry, or infinity if no element expires. */
  get firstMs(): number {
    return this.#heap[0]?.ms ?? Number.POSITIVE_INFINITY;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Tracks those of the given elements that have an expiry. */
  add(elements: Iterable<Pick<Element, 'name' | 'expiryMs'> | undefined>): void {
    for (const element of elements) {
      if (element === undefined || element.expiryMs === 0) continue;
      const { name, expiryMs } = element;
      // A field whose expiry is extended repeatedly keeps a single heap entry.
      if ((this.#checkAtMs.get(name) ?? Number.POSITIVE_INFINITY) <= expiryMs) continue;
      this.#checkAtMs.set(name, expiryMs);
      this.#push({ ms: expiryMs, name });
    }
  }

  /**
   * Yields the names of elements that may have expired. The caller must check each one, and `add` it again if it is
   * still live.
   */
  *popDue(nowMs: number): Generator<string, void> {
    while (this.firstMs <= nowMs) {
      const { ms, name } = this.#pop();
      if (this.#checkAtMs.get(name) !== ms) continue;
      this.#checkAtMs.delete(name);
      yield name;
    }
  }

  #push(due: Due): void {
    const heap = this.#heap;
    let at = heap.length;
    for (let parent = (at - 1) >> 1; at > 0 && heap[parent].ms > due.ms; parent = (at - 1) >> 1) {
      heap[at] = heap[parent];
      at = parent;
    }
    heap[at] = due;
  }

  /** The heap must not be empty. */
  #pop(): Due {
    const heap = this.#heap;
    const [first] = heap;
    const last = heap.pop() as Due;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1].ms < heap[child].ms) child++;
      if (heap[child].ms >= last.ms) break;
      heap[at] = heap[child];
      at = child;
    }
    if (heap.length > 0) heap[at] = last;
    return first;
  }
}
