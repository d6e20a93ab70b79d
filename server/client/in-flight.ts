/** Bounds what is under way at once, by number and by bytes. */
const REQUESTS_MAX = 512;
const BYTES_MAX = 8 * 1024 * 1024;

export class InFlight {
  #requests = 0;
  #bytes = 0;
  #fault: unknown;
  #wake: () => void = () => undefined;

  /** Starts the work once there is room; alone if it has more bytes than may be under way. Rejects if earlier work has failed. */
  async add(bytes: number, work: () => Promise<void>): Promise<void> {
    while (this.#requests >= REQUESTS_MAX || (this.#requests > 0 && this.#bytes + bytes > BYTES_MAX))
      await this.#change();
    if (this.#fault !== undefined) throw this.#fault;
    this.#requests++;
    const counted = Math.min(bytes, BYTES_MAX);
    this.#bytes += counted;
    void work()
      .catch((error: unknown) => {
        this.#fault ??= error;
      })
      .finally(() => {
        this.#requests--;
        this.#bytes -= counted;
        this.#wake();
      });
  }

  /** Waits until all has ended. */
  async end(): Promise<void> {
    while (this.#requests > 0) await this.#change();
    if (this.#fault !== undefined) throw this.#fault;
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
