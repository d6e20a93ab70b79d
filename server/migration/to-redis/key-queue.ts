/** The queue of keys to copy. A key is queued at most once, and is never in flight twice. */
export class KeyQueue {
  /** When each key was queued. */
  readonly #queued = new Map<string, number>();
  readonly #inFlight = new Map<string, number>();
  #wake: (() => void)[] = [];
  #isClosed = false;

  /** Number of keys queued or in flight. */
  get size(): number {
    return this.#queued.size + this.#inFlight.size;
  }

  /** When the oldest uncopied key was queued, or Infinity if there is none. */
  get sinceMs(): number {
    let firstMs = Number.POSITIVE_INFINITY;
    for (const sinceMs of this.#inFlight.values()) firstMs = Math.min(firstMs, sinceMs);
    // The map is in insertion order, so its first entry is the oldest.
    const [oldestMs = firstMs] = this.#queued.values();
    return Math.min(firstMs, oldestMs);
  }

  add(name: string, sinceMs: number): void {
    if (this.#queued.has(name)) return;
    this.#queued.set(name, sinceMs);
    if (!this.#inFlight.has(name)) this.#wake.pop()?.();
  }

  /** Waits for the next key, which the caller must later pass to `complete`. Returns undefined after `close`. */
  async take(): Promise<string | undefined> {
    while (!this.#isClosed) {
      for (const [name, sinceMs] of this.#queued) {
        if (this.#inFlight.has(name)) continue;
        this.#queued.delete(name);
        this.#inFlight.set(name, sinceMs);
        return name;
      }
      await new Promise<void>((resolve) => this.#wake.push(resolve));
    }
    return undefined;
  }

  /** Marks the key as no longer in flight. If it was queued again meanwhile, it is copied again. */
  complete(name: string): void {
    this.#inFlight.delete(name);
    if (this.#queued.has(name)) this.#wake.pop()?.();
  }

  /** Drops the queued keys. Those in flight stay. */
  clear(): void {
    this.#queued.clear();
  }

  /** Makes all pending and future `take` calls return undefined. */
  close(): void {
    this.#isClosed = true;
    for (const wake of this.#wake.splice(0)) wake();
  }
}
