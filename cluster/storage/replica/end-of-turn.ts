import type { Timers } from '../../ports/timers.js';

/** Runs answers in order at the end of the turn. For answers that must not come during the call that asked. */
export class EndOfTurn {
  readonly #timers: Timers;
  #callbacks: (() => void)[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(callback: () => void): void {
    this.#callbacks.push(callback);
    if (this.#callbacks.length === 1) this.#timers.endOfTurn(this.#run);
  }

  readonly #run = (): void => {
    const callbacks = this.#callbacks;
    this.#callbacks = [];
    for (const callback of callbacks) callback();
  };
}
