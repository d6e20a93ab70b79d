import type { Clock } from '../../ports/clock.js';
import type { Log, LogFields } from '../../ports/log.js';
import { DROPPED_LOG_PERIOD_US } from './limits.js';

/**
 * A rate-limited warning. Logs the first drop immediately, then at most once per `DROPPED_LOG_PERIOD_US`, with the
 * count since the last line.
 */
export class DropWarning {
  #dropped = 0;
  #loggedUs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly world: { readonly clock: Clock; readonly log: Log },
    private readonly message: string,
  ) {}

  /** Adds `count` drops. Pass 0 to only log a pending count that is due. */
  add(count: number, fields: LogFields): void {
    this.#dropped += count;
    const nowUs = this.world.clock.monotonicUs();
    if (this.#dropped === 0 || nowUs - this.#loggedUs < DROPPED_LOG_PERIOD_US) return;
    this.#loggedUs = nowUs;
    this.world.log.warn({ dropped: this.#dropped, ...fields }, this.message);
    this.#dropped = 0;
  }
}
