import type { Clock } from '../../../../../cluster/ports/clock.js';
import type { Timer, Timers } from '../../../../../cluster/ports/timers.js';

const NEVER: Timer = { stop: () => undefined };

/** Event loop ticks that a test runs one at a time. Each clock read advances time by `usPerRead`. */
export class ManualTicks {
  readonly timers: Timers;
  readonly clock: Clock;
  #due: (() => void)[] = [];
  #nowUs = 0;

  constructor(usPerRead = 0) {
    const now = (): number => {
      this.#nowUs += usPerRead;
      return this.#nowUs;
    };
    this.timers = {
      after: () => NEVER,
      every: () => NEVER,
      endOfTick: (call: () => void) => void this.#due.push(call),
    };
    this.clock = { nowMs: now, monotonicUs: now };
  }

  /** Whether any callback is waiting for the next tick. */
  get isBusy(): boolean {
    return this.#due.length > 0;
  }

  tick(): void {
    const due = this.#due;
    this.#due = [];
    for (const call of due) call();
  }

  /** Runs ticks until no callback is pending, and returns the number of ticks. */
  runUntilIdle(): number {
    let ticks = 0;
    for (; this.isBusy; ticks++) this.tick();
    return ticks;
  }
}
