const COMPACTED_MIN = 1_024;

/** HOT PATH. A FIFO queue. `Array.prototype.shift` takes linear time on a long pipeline. */
export class Queue<Item> {
  #items: (Item | undefined)[] = [];
  #start = 0;

  get length(): number {
    return this.#items.length - this.#start;
  }

  get first(): Item | undefined {
    return this.length === 0 ? undefined : this.#items[this.#start];
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    const item = this.first;
    if (item === undefined) return undefined;
    this.#items[this.#start++] = undefined;
    if (this.#start >= COMPACTED_MIN && this.#start >= this.length) {
      this.#items = this.#items.slice(this.#start);
      this.#start = 0;
    }
    return item;
  }

  toArray(): Item[] {
    return this.#items.slice(this.#start) as Item[];
  }

  /** Removes all items, and returns them. */
  drain(): Item[] {
    const items = this.toArray();
    this.#items = [];
    this.#start = 0;
    return items;
  }
}
