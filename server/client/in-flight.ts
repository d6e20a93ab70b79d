/** Limits in-flight requests by count and by total bytes. */
const REQUESTS_MAX = 512;
const BYTES_MAX = 8 * 1024 * 1024;

export class InFlight {
  #requests = 0;
  #bytes = 0;
  #failure: unknown;
  #wake: () => void = () => undefined;

  /**
   * Starts `work` once there is capacity. Work larger than the byte limit runs alone. Rejects if earlier work has
   * failed.
   */
  async add(bytes: number, work: () => Promise<void>): Promise<void> {
    while (this.#requests >= REQUESTS_MAX || (this.#requests > 0 && this.#bytes + bytes > BYTES_MAX))
      await this.#nextCompletion();
    if (this.#failure !== undefined) throw this.#failure;
    this.#requests++;
    const counted = Math.min(bytes, BYTES_MAX);
    this.#bytes += counted;
    void work()
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => {
        this.#requests--;
        this.#bytes -= counted;
        this.#wake();
      });
  }

  /** Waits for all work to finish. Rejects with the first failure. */
  async end(): Promise<void> {
    while (this.#requests > 0) await this.#nextCompletion();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #nextCompletion(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
