import type { Timer, Timers } from '../ports/timers.js';

interface Sleep {
  readonly timer: Timer;
  readonly wake: () => void;
}

/** Interruptible sleeps for a background task. Stopping the task wakes them all. */
export class Pause {
  readonly #sleeping = new Set<Sleep>();
  readonly #ends: (() => void)[] = [];
  #stopped = false;

  constructor(private readonly timers: Timers) {}

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Resolves after `delayMs`, or at once when the task is stopped. Returns whether the task should go on. */
  async sleep(delayMs: number): Promise<boolean> {
    if (!this.#stopped) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          this.#sleeping.delete(sleep);
          resolve();
        };
        const sleep: Sleep = { timer: this.timers.after(delayMs, wake), wake };
        this.#sleeping.add(sleep);
      });
    }
    return !this.#stopped;
  }

  /** Resolves `ms` after the task is stopped. */
  whenStoppedFor(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => void this.timers.after(ms, resolve);
      if (this.#stopped) end();
      else this.#ends.push(end);
    });
  }

  stop(): void {
    this.#stopped = true;
    for (const end of this.#ends.splice(0)) end();
    this.wake();
  }

  /** Ends the current sleeps early. */
  wake(): void {
    for (const { timer, wake } of [...this.#sleeping]) {
      timer.stop();
      wake();
    }
  }
}
