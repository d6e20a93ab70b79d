import type { Pause } from './pause.js';

/** Lets a caller hurry a background loop, and wait for a whole pass of it. */
export class Passes {
  readonly #next: (() => void)[] = [];
  #current: (() => void)[] = [];

  constructor(private readonly pause: Pause) {}

  get isAwaited(): boolean {
    return this.#next.length + this.#current.length > 0;
  }

  /** Resolves at the end of a pass that begins after this call, unless the loop is stopped first. */
  request(): Promise<void> {
    return new Promise((resolve) => {
      this.#next.push(resolve);
      this.pause.wake();
    });
  }

  /** Ends a pass, and sleeps until the next. Returns false once the loop is stopped. */
  async sleep(delayMs: number): Promise<boolean> {
    for (const resolve of this.#current.splice(0)) resolve();
    const goesOn = await this.pause.sleep(this.#next.length > 0 ? 0 : delayMs);
    this.#current = this.#next.splice(0);
    return goesOn;
  }
}
