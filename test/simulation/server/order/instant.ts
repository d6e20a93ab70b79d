/**
 * Time in the model of Redis. A history does not say when a command took effect, so its instant and the deadlines that
 * it sets are intervals. They narrow as replies are explained.
 */

/** Whole milliseconds, including both ends. */
export interface Interval {
  readonly minMs: number;
  readonly maxMs: number;
}

export function isEmpty({ minMs, maxMs }: Interval): boolean {
  return minMs > maxMs;
}

export function notBefore(interval: Interval, minMs: number): Interval {
  return minMs > interval.minMs ? { minMs, maxMs: interval.maxMs } : interval;
}

export function notAfter(interval: Interval, maxMs: number): Interval {
  return maxMs < interval.maxMs ? { minMs: interval.minMs, maxMs } : interval;
}

function overlap(interval: Interval, { minMs, maxMs }: Interval, offsetMs: number): Interval {
  return notAfter(notBefore(interval, minMs + offsetMs), maxMs + offsetMs);
}

/** The one instant of a command, transaction or script. */
export class Instant {
  /** The deadlines whose distance from this instant is known exactly. */
  readonly #remainingMs = new Map<Interval, number>();

  constructor(public bounds: Interval) {}

  /** Starts a TTL. */
  deadlineAfter(ttlMs: number): Interval {
    const deadline = { minMs: this.bounds.minMs + ttlMs, maxMs: this.bounds.maxMs + ttlMs };
    this.#remainingMs.set(deadline, ttlMs);
    return deadline;
  }

  /** Returns the possible time until a deadline that is closest to `repliedMs`, and keeps to it from then on. */
  remainingMs(deadline: Interval, repliedMs: number): number {
    const known = this.#remainingMs.get(deadline);
    if (known !== undefined) return known;
    const { minMs, maxMs } = this.bounds;
    const remainingMs = Math.min(Math.max(repliedMs, deadline.minMs - maxMs, 0), deadline.maxMs - minMs);
    this.bounds = overlap(this.bounds, deadline, -remainingMs);
    this.#remainingMs.set(deadline, remainingMs);
    return remainingMs;
  }

  /** Adds what this instant has shown about a deadline that has not passed. */
  narrowed(deadline: Interval): Interval {
    const remainingMs = this.#remainingMs.get(deadline);
    if (remainingMs === undefined) return notBefore(deadline, this.bounds.minMs);
    return overlap(deadline, this.bounds, remainingMs);
  }
}
