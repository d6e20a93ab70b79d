import { CLEANED_PER_UNIT, CLEANED_PER_WRITE, CREDIT_US } from './limits.js';

/**
 * Throttle units that writes earn for the cleanup that they cause. Unused credit decays, so cleanup that starts after
 * a long pause follows the current write rate.
 */
export class WriteCredit {
  #units = 0;
  #counted: number;
  #updatedUs: number;

  /** `written` returns how many rows that need this cleanup have been written so far. */
  constructor(
    private readonly written: () => number,
    private readonly nowUs: () => number,
  ) {
    this.#counted = written();
    this.#updatedUs = nowUs();
  }

  /** Deducts the units if the credit covers them, and returns whether it did. */
  spend(units: number): boolean {
    const [written, nowUs] = [this.written(), this.nowUs()];
    const earned = ((written - this.#counted) * CLEANED_PER_WRITE) / CLEANED_PER_UNIT;
    // At a steady write rate this approaches the earnings of `CREDIT_US`, however rarely it runs.
    this.#units = (this.#units + earned) / (1 + (nowUs - this.#updatedUs) / CREDIT_US);
    this.#counted = written;
    this.#updatedUs = nowUs;
    if (this.#units < units) return false;
    this.#units -= units;
    return true;
  }
}
