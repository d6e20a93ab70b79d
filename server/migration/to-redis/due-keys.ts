/** The queue of keys to copy. A key is queued at most once, and is never in flight twice. */
export class DueKeys {
  /** When each key was queued. */
  readonly #due = new Map<string, number>();
  readonly #copying = new Map<string, number>();
  #wake: (() => void)[] = [];
  #isOver = false;

  /** Keys that are not copied yet. */
  get size(): number {
    return this.#due.size + this.#copying.size;
  }

  /** When the oldest of them was queued, or infinity if there is none. */
  get sinceMs(): number {
    let firstMs = Number.POSITIVE_INFINITY;
    for (const sinceMs of this.#copying.values()) firstMs = Math.min(firstMs, sinceMs);
    // The queue is in the order of its times.
    const [oldestMs = firstMs] = this.#due.values();
    return Math.min(firstMs, oldestMs);
  }

  add(name: string, sinceMs: number): void {
    if (this.#due.has(name)) return;
    this.#due.set(name, sinceMs);
    if (!this.#copying.has(name)) this.#wake.pop()?.();
  }

  /** The next key. `ended` must follow. Waits if there is none; undefined after `close`. */
  async take(): Promise<string | undefined> {
    while (!this.#isOver) {
      for (const [name, sinceMs] of this.#due) {
        if (this.#copying.has(name)) continue;
        this.#due.delete(name);
        this.#copying.set(name, sinceMs);
        return name;
      }
      await new Promise<void>((resolve) => this.#wake.push(resolve));
    }
    return undefined;
  }

  /** The key is no longer in flight. If it was added meanwhile, it is copied again. */
  ended(name: string): void {
    this.#copying.delete(name);
    if (this.#due.has(name)) this.#wake.pop()?.();
  }

  /** Drops the queued keys. Those in flight stay. */
  clear(): void {
    this.#due.clear();
  }

  /** Makes `take` return undefined, also for callers that wait. */
  close(): void {
    this.#isOver = true;
    for (const wake of this.#wake.splice(0)) wake();
  }
}
