import type { Clock } from '../../ports/clock.js';
import type { Log, LogFields } from '../../ports/log.js';
import { DROPPED_LOG_PERIOD_US } from './limits.js';

/**
 * Logs a warning with a count: at once, and then at most one line in each `DROPPED_LOG_PERIOD_US`, with the number
 * since the last one.
 */
export class CountedLine {
  #dropped = 0;
  #loggedUs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly world: { readonly clock: Clock; readonly log: Log },
    private readonly message: string,
  ) {}

  /** Counts `count` more. With 0 it only logs what was not logged yet, if it is time. */
  add(count: number, fields: LogFields): void {
    this.#dropped += count;
    const nowUs = this.world.clock.monotonicUs();
    if (this.#dropped === 0 || nowUs - this.#loggedUs < DROPPED_LOG_PERIOD_US) return;
    this.#loggedUs = nowUs;
    this.world.log.warn({ dropped: this.#dropped, ...fields }, this.message);
    this.#dropped = 0;
  }
}
