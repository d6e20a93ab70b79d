/** The longest stall that a node expects from the work that it is doing. Pure. */
import { STALLS } from './limits.js';

export class ExpectedStalls {
  /** For each length of stall, the number of sweeps for which it is still expected. */
  readonly #sweepsLeft = new Map<number, number>();
  #unfinished: { readonly ms: number; readonly isDone: () => boolean }[] = [];

  get longestMs(): number {
    return Math.max(0, ...this.#sweepsLeft.keys());
  }

  /** Whether work that reports its own end is in progress. */
  get hasUnfinished(): boolean {
    return this.#unfinished.length > 0;
  }

  add(workMs: number, isDone?: () => boolean): void {
    const ms = Math.min(Math.ceil(workMs / STALLS.stepMs) * STALLS.stepMs, STALLS.msMax);
    this.#sweepsLeft.set(ms, STALLS.sweeps);
    if (isDone !== undefined) this.#unfinished.push({ ms, isDone });
  }

  /** Counts sweeps instead of time, so that a stall does not end the expectation of the next one. */
  sweep(): void {
    for (const [ms, left] of this.#sweepsLeft) {
      if (left > 1) this.#sweepsLeft.set(ms, left - 1);
      else this.#sweepsLeft.delete(ms);
    }
    this.#unfinished = this.#unfinished.filter(({ isDone }) => !isDone());
    for (const { ms } of this.#unfinished) this.add(ms);
  }
}
