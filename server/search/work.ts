/** A computation that may take long. It yields about every 0.2 ms, so that its caller can serve other clients. */
export type Work<T> = Generator<void, T, void>;

/** Runs `work` without a pause. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

const STEP_NS = 200_000;

/** Tells a `Work` when to yield. It adds up estimates instead of reading a clock, so that simulations replay. */
export class Pace {
  #spentNs = 0;

  spend(estimatedNs: number): void {
    this.#spentNs += estimatedNs;
  }

  /** Also counts `estimatedNs`. If the result is true, the caller must yield. */
  isDue(estimatedNs: number): boolean {
    this.#spentNs += estimatedNs;
    if (this.#spentNs < STEP_NS) return false;
    this.#spentNs = 0;
    return true;
  }
}
