/**
 * HOT PATH. Decides whether the main thread writes a lot itself. The system takes a short write into its cache in a few
 * microseconds, less than a trip through the thread pool costs. But a disk can be slow, and then all clients would wait for it.
 */

/** Longer lots go to the pool. */
export const AT_ONCE_BYTES_MAX = 64 * 1024;
/** A write into the system's cache takes less. What it takes beyond this counts as waiting. */
const QUICK_MS = 0.25;
/** The main thread waits for the disk during one part in so many of its time at most. */
const WAIT_PARTS = 20;
/** So much waiting at once is forgiven: a busy machine takes the processor away now and then. */
const FORGIVEN_MS = 10;

export class WritePace {
  /** Until then the pool writes. */
  #pooledUntilMs = Number.NEGATIVE_INFINITY;

  /** Whether the main thread may write so many bytes now. Times are on a monotonic clock. */
  allows(bytes: number, nowMs: number): boolean {
    return bytes <= AT_ONCE_BYTES_MAX && nowMs >= this.#pooledUntilMs;
  }

  /** Notes a write of the main thread. */
  wrote(beganMs: number, endedMs: number): void {
    const waitedMs = endedMs - beganMs - QUICK_MS;
    if (waitedMs <= 0) return;
    this.#pooledUntilMs = Math.max(this.#pooledUntilMs, beganMs - FORGIVEN_MS * WAIT_PARTS) + waitedMs * WAIT_PARTS;
  }
}
