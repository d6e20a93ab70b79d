import type { Timer, Timers } from '../../../cluster/ports/timers.js';

/** An injected fault with a limited duration. */
export class Outage {
  readonly #timers: Pick<Timers, 'after'>;
  #timer: Timer | undefined;
  #waiting: (() => void)[] = [];

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  get isOn(): boolean {
    return this.#timer !== undefined;
  }

  /** Starts or reschedules the outage so that it ends `ms` from now. 0 ends it immediately. */
  setDuration(ms: number): void {
    this.#timer?.stop();
    if (ms > 0) this.#timer = this.#timers.after(ms, () => this.#end());
    else this.#end();
  }

  /** Runs `callback` once when the outage ends, in registration order. Call only during an outage. */
  whenOver(callback: () => void): void {
    this.#waiting.push(callback);
  }

  #end(): void {
    this.#timer = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const callback of waiting) callback();
  }
}
