/** When elements of an open collection expire by themselves: the first of a million is found at once. */
import type { Element } from '../versioning/collection.js';

interface Due {
  readonly ms: number;
  readonly name: string;
}

export class ElementExpiries {
  /** A binary heap: the first is at 0, and what follows one at n is at 2n + 1 and 2n + 2. */
  readonly #heap: Due[] = [];
  /** When each is looked at, by name. It may stay for longer by then. */
  readonly #lookMs = new Map<string, number>();

  /** Infinite: none expires. */
  get firstMs(): number {
    return this.#heap[0]?.ms ?? Number.POSITIVE_INFINITY;
  }

  /** Takes note of elements that are there now. */
  add(elements: Iterable<Element | undefined>): void {
    for (const element of elements) {
      if (element === undefined || element.expiryMs === 0) continue;
      const { name, expiryMs } = element;
      // A field that is given more time again and again has one place.
      if ((this.#lookMs.get(name) ?? Number.POSITIVE_INFINITY) <= expiryMs) continue;
      this.#lookMs.set(name, expiryMs);
      this.#push({ ms: expiryMs, name });
    }
  }

  /** The names of those that may have expired by now. Whoever gets them has to look, and to `add` those that stay. */
  *over(nowMs: number): Generator<string, void> {
    while (this.firstMs <= nowMs) {
      const { ms, name } = this.#pop();
      if (this.#lookMs.get(name) !== ms) continue;
      this.#lookMs.delete(name);
      yield name;
    }
  }

  #push(due: Due): void {
    const heap = this.#heap;
    let at = heap.length;
    for (let above = (at - 1) >> 1; at > 0 && heap[above].ms > due.ms; above = (at - 1) >> 1) {
      heap[at] = heap[above];
      at = above;
    }
    heap[at] = due;
  }

  /** There must be one. */
  #pop(): Due {
    const heap = this.#heap;
    const [first] = heap;
    const last = heap.pop() as Due;
    let at = 0;
    for (let below = 1; below < heap.length; below = 2 * at + 1) {
      if (below + 1 < heap.length && heap[below + 1].ms < heap[below].ms) below++;
      if (heap[below].ms >= last.ms) break;
      heap[at] = heap[below];
      at = below;
    }
    if (heap.length > 0) heap[at] = last;
    return first;
  }
}
