/**
 * HOT PATH. Decides whether a file write may run synchronously on the main thread. A small write to the page cache
 * takes microseconds, less than a thread pool round trip, but a slow disk would block all clients.
 */

/** Larger writes go to the thread pool. */
export const INLINE_WRITE_BYTES_MAX = 64 * 1024;
/** A page cache write is faster than this. Any excess counts as time blocked on the disk. */
const QUICK_MS = 0.25;
/** The main thread spends at most 1 / `BACKOFF_FACTOR` of its time blocked on the disk. */
const BACKOFF_FACTOR = 20;
/** Blocked time tolerated in one burst, since a busy machine occasionally preempts the process. */
const BURST_MS = 10;

export class InlineWriteLimiter {
  /** All writes go to the thread pool until this time. */
  #pooledUntilMs = Number.NEGATIVE_INFINITY;

  /** Whether the main thread may make a write of this size now. Times are monotonic. */
  allows(bytes: number, nowMs: number): boolean {
    return bytes <= INLINE_WRITE_BYTES_MAX && nowMs >= this.#pooledUntilMs;
  }

  /** Records the duration of a write on the main thread. */
  wrote(beganMs: number, endedMs: number): void {
    const waitedMs = endedMs - beganMs - QUICK_MS;
    if (waitedMs <= 0) return;
    this.#pooledUntilMs =
      Math.max(this.#pooledUntilMs, beganMs - BURST_MS * BACKOFF_FACTOR) + waitedMs * BACKOFF_FACTOR;
  }
}
