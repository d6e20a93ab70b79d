/** Runs long computations in slices, between which the node serves its clients. */

import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { SLICE_STEPS_MAX, SLICE_US_MAX, SLICE_US_MIN } from '../limits.js';
import type { Work } from '../work.js';

export const CANCELLED = Symbol('cancelled');

interface Task {
  readonly work: Work<unknown>;
  readonly isCancelled: () => boolean;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

const NEVER = (): boolean => false;

/**
 * Tasks take one step each, round-robin, so a short task never waits for a long one. A slice lasts as long as the rest
 * of the last tick did, within limits. Search thus gets half of a busy thread, and adds little delay to an idle one.
 */
export class WorkScheduler {
  /** A set keeps the order of insertion, and so serves as a queue. */
  readonly #tasks = new Set<Task>();
  #isScheduled = false;
  #isClosed = false;
  #scheduledUs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {}

  /** Takes no step before it returns. Asks `isCancelled` before each step. Rejects with what the work throws. */
  run<T>(work: Work<T>, isCancelled = NEVER): Promise<T | typeof CANCELLED> {
    if (this.#isClosed) return Promise.resolve(CANCELLED);
    return new Promise((resolve, reject) => {
      this.#tasks.add({ work, isCancelled, resolve, reject });
      this.#schedule();
    });
  }

  /** Cancels all work. */
  close(): void {
    this.#isClosed = true;
    for (const task of this.#tasks) cancel(task);
    this.#tasks.clear();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduledUs = this.clock.monotonicUs();
    this.timers.endOfTick(this.#runSlice);
  }

  readonly #runSlice = (): void => {
    const startUs = this.clock.monotonicUs();
    const endUs = startUs + Math.min(SLICE_US_MAX, Math.max(SLICE_US_MIN, startUs - this.#scheduledUs));
    let steps = 0;
    for (const task of this.#tasks) {
      this.#tasks.delete(task);
      if (step(task)) this.#tasks.add(task);
      if (++steps === SLICE_STEPS_MAX || this.clock.monotonicUs() >= endUs) break;
    }
    this.#isScheduled = false;
    if (this.#tasks.size > 0) this.#schedule();
  };
}

/** Returns whether the task has more to do. */
function step(task: Task): boolean {
  try {
    if (task.isCancelled()) cancel(task);
    else {
      const { done, value } = task.work.next();
      if (done !== true) return true;
      task.resolve(value);
    }
  } catch (error) {
    task.reject(error);
  }
  return false;
}

function cancel({ work, resolve }: Task): void {
  work.return(undefined);
  resolve(CANCELLED);
}
