/** A group of readers that began at about the same time. */
export class Readers {
  count = 0;
  readonly whenEnded: (() => void)[] = [];

  /** `newestFile` is the highest file number that these readers may access. */
  constructor(readonly newestFile: number) {}
}

/** Tracks the readers of numbered files, so that a file is deleted only when no reader needs it. */
export class ReaderTracker {
  /** The group that new readers join. They may read any file. */
  #current = new Readers(Number.POSITIVE_INFINITY);
  readonly #all = new Set([this.#current]);

  /** HOT PATH. Pass the result to `end` exactly once. */
  begin(): Readers {
    this.#current.count++;
    return this.#current;
  }

  /** Like `begin`, for a reader that needs only the files up to `newestFile`. */
  beginAsOf(newestFile: number): Readers {
    const readers = new Readers(newestFile);
    readers.count = 1;
    this.#all.add(readers);
    return readers;
  }

  /** HOT PATH. */
  end(readers: Readers): void {
    readers.count--;
    if (readers.count > 0 || readers === this.#current) return;
    this.#all.delete(readers);
    for (const callback of readers.whenEnded) callback();
  }

  /** Resolves when all current readers that may need this file have finished. */
  async waitForReaders(file: number): Promise<void> {
    const readers = [...this.#all].filter(({ count, newestFile }) => count > 0 && newestFile >= file);
    if (this.#current.count === 0) this.#all.delete(this.#current);
    this.#current = new Readers(Number.POSITIVE_INFINITY);
    this.#all.add(this.#current);
    await Promise.all(readers.map(({ whenEnded }) => new Promise<void>((resolve) => whenEnded.push(resolve))));
  }
}
