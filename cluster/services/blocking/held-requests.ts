/** Requests on one key that its leader holds back while it serves the clients ahead of them. */
import type { Timer, Timers } from '../../ports/timers.js';
import { HOLD_MS_MAX } from './limits.js';
import { type Arrival, compareArrivals } from './wait-queue.js';

interface Held {
  readonly arrival: Arrival;
  readonly mustWait: () => boolean;
  readonly proceed: () => void;
  timer?: Timer;
}

export class HeldRequests {
  readonly #held = new Set<Held>();

  constructor(private readonly timers: Timers) {}

  /** `advance` must follow. */
  add(request: Held): void {
    this.#held.add(request);
  }

  /** Lets the requests that need not wait proceed, in arrival order. The others proceed within `HOLD_MS_MAX`. */
  advance(): void {
    for (const request of [...this.#held].sort((a, b) => compareArrivals(a.arrival, b.arrival))) {
      if (request.mustWait()) request.timer ??= this.timers.after(HOLD_MS_MAX, () => this.#release(request));
      else this.#release(request);
    }
  }

  #release(request: Held): void {
    this.#held.delete(request);
    request.timer?.stop();
    request.proceed();
  }
}
