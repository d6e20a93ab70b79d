import type { Timers } from '../../ports/timers.js';

/** Runs callbacks in order at the end of the tick, for results that must not be delivered synchronously. */
export class EndOfTick {
  readonly #timers: Timers;
  #callbacks: (() => void)[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(callback: () => void): void {
    this.#callbacks.push(callback);
    if (this.#callbacks.length === 1) this.#timers.endOfTick(this.#run);
  }

  readonly #run = (): void => {
    const callbacks = this.#callbacks;
    this.#callbacks = [];
    for (const callback of callbacks) callback();
  };
}
