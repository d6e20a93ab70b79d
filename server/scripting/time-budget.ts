/** Tracks a script run's time on the main thread, and decides when it must pause or move to a worker. */
import type { InterruptPoint } from './script-host.js';

/** Most scripts finish within their first time slice, and never pause. */
export const FIRST_SLICE_US = 2_500;
/** A script that uses more CPU time than this counts as long-running. */
const SHORT_US_MAX = 20_000;
/**
 * Main-thread overhead of each command called from a worker. A script with many calls may therefore stay on the main
 * thread longer, up to a limit.
 */
const WORKER_CALL_US = 40;
const SHORT_WITH_CALLS_US_MAX = 50_000;
/**
 * A slice that takes this long without calling a command has hit slow instructions, such as sorting or operations on
 * long strings.
 */
const SLOW_SLICE_US = 10_000;

interface Clock {
  monotonicUs(): number;
}

export class TimeBudget {
  /** How many commands the script has called. */
  calls = 0;
  /** CPU time of the completed slices. */
  usedUs = 0;
  #startedUs: number;
  /**
   * Process CPU time at the start of the slice. Reading it costs as much as a command, so the first slice defers that
   * until it is half over.
   */
  #cpuAtStartUs: number | undefined;
  #callsBefore = 0;
  /** CPU time of the slices that exceeded `SLOW_SLICE_US` without calling a command. */
  #slowUs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly cpuUs: () => number,
    private sliceUs: number,
    readonly mayPause: () => boolean,
  ) {
    this.#startedUs = clock.monotonicUs();
  }

  get isLong(): boolean {
    return this.usedUs >= this.#shortUsMax;
  }

  /** Whether slow slices delay other clients more than running the script in a worker would. */
  get stallsMainThread(): boolean {
    return this.#slowUs > SHORT_US_MAX + this.calls * WORKER_CALL_US;
  }

  get hasTimeLeft(): boolean {
    return this.clock.monotonicUs() - this.#startedUs < this.sliceUs / 2;
  }

  /** Returns 'pause' to yield, 'long' to move to a worker, or undefined to continue. */
  next(point: InterruptPoint): 'pause' | 'long' | undefined {
    if (point === 'before long work') return 'long';
    const elapsedUs = this.clock.monotonicUs() - this.#startedUs;
    if (elapsedUs < this.sliceUs / 2) return undefined;
    this.#cpuAtStartUs ??= this.cpuUs();
    if (elapsedUs < this.sliceUs) return undefined;
    if (point === 'can pause' && this.mayPause()) {
      // Don't pause a short script that was merely descheduled by the OS: other scripts would need a second interpreter
      // in the meantime.
      return this.usedUs > 0 || this.#sliceUsedUs >= this.sliceUs / 2 ? 'pause' : undefined;
    }
    return elapsedUs < SHORT_US_MAX || this.#sliceUsedUs < this.#shortUsMax ? undefined : 'long';
  }

  beginSlice(sliceUs: number): void {
    this.#startedUs = this.clock.monotonicUs();
    this.sliceUs = sliceUs;
    this.#cpuAtStartUs = this.cpuUs();
    this.#callsBefore = this.calls;
  }

  endSlice(): void {
    const usedUs = this.#sliceUsedUs;
    this.usedUs += usedUs;
    if (usedUs >= SLOW_SLICE_US && this.calls === this.#callsBefore) this.#slowUs += usedUs;
  }

  get #shortUsMax(): number {
    return Math.min(SHORT_US_MAX + this.calls * WORKER_CALL_US, SHORT_WITH_CALLS_US_MAX);
  }

  /**
   * The smaller of two overestimates: wall time includes other processes, and process CPU time includes other threads.
   */
  get #sliceUsedUs(): number {
    return Math.min(this.cpuUs() - (this.#cpuAtStartUs ?? 0), this.clock.monotonicUs() - this.#startedUs);
  }
}
