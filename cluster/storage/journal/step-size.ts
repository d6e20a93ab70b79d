import { CATCH_UP_FACTOR, CATCH_UP_ROWS_MAX } from './limits.js';

/**
 * Sizes the steps that empty the journal. Multi-row writes enter even a full journal, and one tick can add more rows
 * than a step of fixed size removes.
 */
export class StepSize {
  #addedBefore = 0;

  constructor(private readonly journal: { readonly added: number; isFull(): boolean }) {}

  /** The rows for the next step: `usual`, or enough to outpace the writes if the journal is full. */
  rows(usual: number): number {
    const owed = this.journal.isFull() ? CATCH_UP_FACTOR * (this.journal.added - this.#addedBefore) : 0;
    return Math.max(usual, Math.min(owed, CATCH_UP_ROWS_MAX));
  }

  /** Starts counting the writes that the next step must outpace. */
  reset(): void {
    this.#addedBefore = this.journal.added;
  }
}
