import type { Timer } from '../../../cluster/ports/timers.js';
import type { Process, ScheduledEvent, Scheduler } from './scheduler.js';

/** Runs from a single scheduler event all periodic timers of a process that have the same period and start time. */
export class SharedInterval {
  readonly sinceUs: number;
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  readonly #periodUs: number;
  readonly #callbacks = new Set<{ readonly fire: () => void }>();
  #scheduled: ScheduledEvent | undefined;
  readonly #fire = (): void => {
    this.#scheduled = undefined;
    for (const { fire } of this.#callbacks) fire();
    if (this.#callbacks.size > 0) this.#schedule();
  };

  constructor(scheduler: Scheduler, process: Process, periodMs: number) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#periodUs = periodMs * 1000;
    this.sinceUs = scheduler.nowUs;
  }

  add(fire: () => void): Timer {
    const callback = { fire };
    this.#callbacks.add(callback);
    if (this.#scheduled === undefined) this.#schedule();
    return {
      stop: () => {
        this.#callbacks.delete(callback);
        if (this.#callbacks.size > 0) return;
        this.#scheduled?.stop();
        this.#scheduled = undefined;
      },
    };
  }

  #schedule(): void {
    this.#scheduled = this.#scheduler.after(this.#periodUs, this.#process, this.#fire);
  }
}
