/** Timers for the durations that clients choose. Unlike the node's own timers, they follow an advance of time. */
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';

/** The longest delay of a Node.js timer. Longer ones are chained. */
const TIMER_MS_MAX = 2 ** 31 - 1;

interface Deadline {
  readonly dueUs: number;
  readonly callback: () => unknown;
  timer: Timer | undefined;
}

export class ClientTimers {
  readonly #deadlines = new Set<Deadline>();

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {}

  /** `advancedMs` is the clock's value when the client chose the delay. Later advances count towards it. */
  after(delayMs: number, callback: () => unknown, advancedMs = this.clock.advancedMs ?? 0): Timer {
    const dueUs = this.clock.monotonicUs() + (advancedMs + delayMs) * 1000;
    const deadline: Deadline = { dueUs, callback, timer: undefined };
    this.#deadlines.add(deadline);
    this.#schedule(deadline);
    return { stop: () => this.#remove(deadline) };
  }

  /** Call after an advance. Resolves once the callbacks that have become due, and their promises, have finished. */
  async catchUp(): Promise<void> {
    const running: unknown[] = [];
    for (const deadline of [...this.#deadlines].sort((a, b) => a.dueUs - b.dueUs)) {
      // An earlier callback may have stopped it.
      if (!this.#deadlines.has(deadline)) continue;
      if (this.#leftMs(deadline) > 0) this.#schedule(deadline);
      else running.push(this.#fire(deadline));
    }
    await Promise.all(running);
  }

  #leftMs({ dueUs }: Deadline): number {
    return (dueUs - this.clock.monotonicUs()) / 1000 - (this.clock.advancedMs ?? 0);
  }

  #schedule(deadline: Deadline): void {
    const leftMs = Math.max(0, this.#leftMs(deadline));
    deadline.timer?.stop();
    deadline.timer = this.timers.after(Math.min(leftMs, TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) this.#schedule(deadline);
      else this.#fire(deadline);
    });
  }

  #fire(deadline: Deadline): unknown {
    this.#remove(deadline);
    return deadline.callback();
  }

  #remove(deadline: Deadline): void {
    deadline.timer?.stop();
    this.#deadlines.delete(deadline);
  }
}
