/**
 * Schedules requests for an open-loop load, independently of earlier replies. Latency is measured from the scheduled
 * time rather than the send time, which avoids coordinated omission.
 */
export class Arrivals {
  readonly #startUs: number;
  readonly #rateAt: (seconds: number) => number;
  readonly #gapShare: () => number;
  #nextUs: number;

  /**
   * The first request is due at `startUs`. `rate` is the mean requests per second, or a function of elapsed seconds.
   * `gapShare` returns each gap as a multiple of the mean, and defaults to even spacing.
   */
  constructor(startUs: number, rate: number | ((seconds: number) => number), gapShare: () => number = () => 1) {
    this.#startUs = startUs;
    this.#nextUs = startUs;
    this.#rateAt = typeof rate === 'number' ? () => rate : rate;
    this.#gapShare = gapShare;
  }

  /** Consumes the next arrival and returns its time, or undefined if it is not due yet. */
  take(nowUs: number): number | undefined {
    const dueUs = this.#nextUs;
    if (dueUs > nowUs) return undefined;
    const gapUs = 1_000_000 / this.#rateAt((dueUs - this.#startUs) / 1_000_000);
    this.#nextUs = dueUs + gapUs * this.#gapShare();
    return dueUs;
  }
}

/**
 * Generates Poisson inter-arrival gaps (exponential, mean 1), modelling many independent clients. `random` is uniform
 * on [0, 1).
 */
export function poissonGaps(random: () => number): () => number {
  return () => -Math.log(1 - random());
}

/** The monotonic clock used to schedule requests, in µs. */
export function nowUs(): number {
  return performance.now() * 1000;
}
