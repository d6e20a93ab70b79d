/** A group of readers that began at about the same time. */
export class Readers {
  count = 0;
  readonly whenEnded: (() => void)[] = [];

  /** These readers need no file with a higher number. */
  constructor(readonly newestFile: number) {}
}

/** Keeps track of who reads from numbered files, so that a file can be removed once no reader needs it. */
export class Readings {
  /** The readers that began last. They may read any file. */
  #now = new Readers(Number.POSITIVE_INFINITY);
  readonly #all = new Set([this.#now]);

  /** HOT PATH. Pass the result to `end` exactly once. */
  begin(): Readers {
    this.#now.count++;
    return this.#now;
  }

  /** As `begin`, for a reader that needs only the present files. The newest of them has this number. */
  beginAsOf(newestFile: number): Readers {
    const readers = new Readers(newestFile);
    readers.count = 1;
    this.#all.add(readers);
    return readers;
  }

  /** HOT PATH. */
  end(readers: Readers): void {
    readers.count--;
    if (readers.count > 0 || readers === this.#now) return;
    this.#all.delete(readers);
    for (const callback of readers.whenEnded) callback();
  }

  /** Resolves when all present readers that may need this file have ended. */
  async behind(file: number): Promise<void> {
    const readers = [...this.#all].filter(({ count, newestFile }) => count > 0 && newestFile >= file);
    if (this.#now.count === 0) this.#all.delete(this.#now);
    this.#now = new Readers(Number.POSITIVE_INFINITY);
    this.#all.add(this.#now);
    await Promise.all(readers.map(({ whenEnded }) => new Promise<void>((resolve) => whenEnded.push(resolve))));
  }
}
