import type { Clock } from '../../cluster/ports/clock.js';
import { ADDRESSES_MAX, DELAY_FIRST_MS, FAILURE_DECAY_MS, FAILURES_FREE, FAILURES_MAX } from './limits.js';

interface Failures {
  count: number;
  /** Monotonic time at which `count` was last updated. */
  asOfUs: number;
}

const US_PER_MS = 1000;

/**
 * Per-address backoff for logins. The delay grows with the address's recent failures and comes before the password
 * check, so correct passwords are delayed too.
 */
export class LoginDelay {
  readonly #failures = new Map<string, Failures>();

  constructor(
    private readonly clock: Clock,
    private readonly delayMaxMs: () => number,
  ) {}

  delayMsOf(address: string): number {
    const count = this.#countNow(address);
    if (count < FAILURES_FREE) return 0;
    return Math.min(this.delayMaxMs(), DELAY_FIRST_MS * 2 ** (count - FAILURES_FREE));
  }

  recordFailure(address: string): void {
    const count = Math.min(FAILURES_MAX, this.#countNow(address) + 1);
    // Delete and reinsert, to keep the map ordered by latest failure.
    this.#failures.delete(address);
    if (this.#failures.size >= ADDRESSES_MAX) this.#evictOldest();
    this.#failures.set(address, { count, asOfUs: this.clock.monotonicUs() });
  }

  #countNow(address: string): number {
    const known = this.#failures.get(address);
    if (known === undefined) return 0;
    const decayed = Math.floor((this.clock.monotonicUs() - known.asOfUs) / (FAILURE_DECAY_MS * US_PER_MS));
    return Math.max(0, known.count - decayed);
  }

  #evictOldest(): void {
    for (const address of this.#failures.keys()) {
      this.#failures.delete(address);
      return;
    }
  }
}
