/** How long one run of a script has had the main thread, and when it has to let others have it. */
import type { Look } from './script-host.js';

/** Most scripts are over by then, and never pause. */
export const FIRST_SLICE_US = 2_500;
/** A script that needs the processor for longer is a long one. */
const SHORT_US_MAX = 20_000;
/** What a call from another thread costs the main thread beside the command itself. So a script with many calls may take longer here, up to a limit. */
const DISTANT_CALL_US = 40;
const SHORT_WITH_CALLS_US_MAX = 50_000;
/** A slice without calls that takes so long has met instructions that are slow: they work on long texts, or sort. */
const SLOW_SLICE_US = 10_000;

interface Clock {
  monotonicUs(): number;
}

export class Pace {
  /** How many commands the script has called. */
  calls = 0;
  /** Processor time of the slices that have ended. */
  usedUs = 0;
  #beganUs: number;
  /** Processor time of this process when the slice began. To ask for it takes as long as a command, so the first slice does that half-way. */
  #before: NodeJS.CpuUsage | undefined;
  #callsBefore = 0;
  /** Processor time of the slices that were slow. */
  #slowUs = 0;

  constructor(
    private readonly clock: Clock,
    private sliceUs: number,
    private readonly mayPause: () => boolean,
  ) {
    this.#beganUs = clock.monotonicUs();
  }

  get isLong(): boolean {
    return this.usedUs >= this.#shortUsMax;
  }

  /** Whether slices keep others waiting for longer than its calls would from another thread. */
  get holdsUp(): boolean {
    return this.#slowUs > SHORT_US_MAX + this.calls * DISTANT_CALL_US;
  }

  get hasTimeLeft(): boolean {
    return this.clock.monotonicUs() - this.#beganUs < this.sliceUs / 2;
  }

  /** What the script has to do now. `long`: it has to go to another thread. */
  next(look: Look): 'pause' | 'long' | undefined {
    if (look === 'before long work') return 'long';
    const tookUs = this.clock.monotonicUs() - this.#beganUs;
    if (tookUs < this.sliceUs / 2) return undefined;
    this.#before ??= process.cpuUsage();
    if (tookUs < this.sliceUs) return undefined;
    if (look === 'can pause' && this.mayPause()) {
      // A short script that has only waited for the processor does not pause: others would need another interpreter meanwhile.
      return this.usedUs > 0 || this.#sliceUsedUs >= this.sliceUs / 2 ? 'pause' : undefined;
    }
    return tookUs < SHORT_US_MAX || this.#sliceUsedUs < this.#shortUsMax ? undefined : 'long';
  }

  beginSlice(sliceUs: number): void {
    this.#beganUs = this.clock.monotonicUs();
    this.sliceUs = sliceUs;
    this.#before = process.cpuUsage();
    this.#callsBefore = this.calls;
  }

  endSlice(): void {
    const usedUs = this.#sliceUsedUs;
    this.usedUs += usedUs;
    if (usedUs >= SLOW_SLICE_US && this.calls === this.#callsBefore) this.#slowUs += usedUs;
  }

  get #shortUsMax(): number {
    return Math.min(SHORT_US_MAX + this.calls * DISTANT_CALL_US, SHORT_WITH_CALLS_US_MAX);
  }

  /** On a busy machine most of the time may have gone to other processes. The processor time has that of other threads too. */
  get #sliceUsedUs(): number {
    const { user, system } = process.cpuUsage(this.#before);
    return Math.min(user + system, this.clock.monotonicUs() - this.#beganUs);
  }
}
