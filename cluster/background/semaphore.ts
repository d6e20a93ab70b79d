/** A weighted semaphore that serves waiters in order. */
export class Semaphore {
  readonly #capacity: number;
  readonly #waiting: { readonly weight: number; readonly admit: () => void }[] = [];
  #used = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** A request that exceeds the capacity is admitted once there are no other holders. */
  acquire(weight = 1): Promise<void> {
    return new Promise((admit) => {
      this.#waiting.push({ weight, admit });
      this.#admit();
    });
  }

  release(weight = 1): void {
    this.#used -= weight;
    this.#admit();
  }

  async run<T>(weight: number, work: () => Promise<T>): Promise<T> {
    await this.acquire(weight);
    try {
      return await work();
    } finally {
      this.release(weight);
    }
  }

  /** Resolves once all current holders and waiters have released it. */
  drained(): Promise<void> {
    return this.run(this.#capacity, async () => undefined);
  }

  #admit(): void {
    while (this.#waiting.length > 0) {
      const { weight, admit } = this.#waiting[0];
      if (this.#used > 0 && this.#used + weight > this.#capacity) return;
      this.#waiting.shift();
      this.#used += weight;
      admit();
    }
  }
}
