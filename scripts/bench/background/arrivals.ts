/**
 * Tells when requests are due in an open loop, whatever became of earlier ones. A latency counts from that moment, not
 * from when the request could be sent. So a server that stalls is charged for every request that it delays (coordinated
 * omission).
 */
export class Arrivals {
  readonly #startUs: number;
  readonly #rateAt: (seconds: number) => number;
  readonly #gapShare: () => number;
  #nextUs: number;

  /**
   * The first request is due at `startUs`; from then on there are this many a second on average.
   *
   * @param rate requests a second, or a function of the seconds since the start
   * @param gapShare each gap between two requests, as a multiple of the mean gap; by default all are equal
   */
  constructor(startUs: number, rate: number | ((seconds: number) => number), gapShare: () => number = () => 1) {
    this.#startUs = startUs;
    this.#nextUs = startUs;
    this.#rateAt = typeof rate === 'number' ? () => rate : rate;
    this.#gapShare = gapShare;
  }

  /** The time at which the next request is due, if that is not after `nowUs`. */
  take(nowUs: number): number | undefined {
    const dueUs = this.#nextUs;
    if (dueUs > nowUs) return undefined;
    const gapUs = 1_000_000 / this.#rateAt((dueUs - this.#startUs) / 1_000_000);
    this.#nextUs = dueUs + gapUs * this.#gapShare();
    return dueUs;
  }
}

/**
 * The gaps of a Poisson process, as of many independent clients: exponential with mean 1.
 *
 * @param random uniform from 0, included, to 1
 */
export function poissonGaps(random: () => number): () => number {
  return () => -Math.log(1 - random());
}

/** The clock for due times. */
export function nowUs(): number {
  return performance.now() * 1000;
}
