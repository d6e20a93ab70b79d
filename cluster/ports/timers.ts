/** A running timer. It is safe to stop it twice, or after it has fired. */
export interface Timer {
  stop(): void;
}

/** Runs code later. Callbacks never run during the call that registers them. */
export interface Timers {
  /** Runs `callback` once, `delayMs` from now. */
  after(delayMs: number, callback: () => void): Timer;
  /** Runs `callback` every `periodMs` until stopped. */
  every(periodMs: number, callback: () => void): Timer;
  /**
   * Runs `callback` once at the end of this event loop tick, after all available input is handled. This is when the
   * node flushes its frames, store batches and replies. With `isLast`, it runs after the other callbacks, and within
   * this tick even if one of them schedules it.
   */
  endOfTick(callback: () => void, isLast?: boolean): void;
}

export function sleep(timers: Timers, ms: number): Promise<void> {
  return new Promise((resolve) => void timers.after(ms, resolve));
}

/** Resolves at the end of this tick, after other requests have run. */
export function endOfTick(timers: Timers): Promise<undefined> {
  return new Promise((resolve) => timers.endOfTick(() => resolve(undefined)));
}
