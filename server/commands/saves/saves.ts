import type { Clock } from '../../../cluster/ports/clock.js';

const MS_PER_S = 1000;
const US_PER_S = 1_000_000;

/** The work of one save. It must reject soon after `signal` aborts. */
export type SaveWork = (signal: AbortSignal) => Promise<void>;

interface RunningSave {
  readonly isBackground: boolean;
  readonly startedUs: number;
  readonly abort: AbortController;
  /** Never rejects. */
  readonly ended: Promise<unknown>;
}

/** Runs one save at a time, and keeps the figures for `INFO persistence`. */
export class Saves {
  /** Unix time in seconds of the last successful save, or of the node's start if there was none. */
  lastS: number;
  consecutiveFailures = 0;
  /** Duration of the last save, or -1 if there was none. */
  lastDurationS = -1;
  /** Number of successful saves. */
  count = 0;
  #running: RunningSave | undefined;
  #isBackgroundWaiting = false;
  #isClosed = false;
  #final: Promise<void> | undefined;

  constructor(private readonly clock: Clock) {
    this.lastS = Math.trunc(clock.nowMs() / MS_PER_S);
  }

  get isRunning(): boolean {
    return this.#running !== undefined || this.#isBackgroundWaiting;
  }

  get isInBackground(): boolean {
    return this.#running?.isBackground === true;
  }

  /** Returns how long the current save has been running, or -1 if none is. */
  currentDurationS(): number {
    return this.#running === undefined ? -1 : this.#secondsSince(this.#running.startedUs);
  }

  /**
   * Starts `work` at once if no save is running, or else after the others. A background save includes any that is
   * requested while it waits. Rejects if it fails.
   */
  async run(work: SaveWork, isBackground: boolean): Promise<void> {
    if (isBackground && this.#isBackgroundWaiting) return;
    this.#isBackgroundWaiting ||= isBackground;
    while (this.#running !== undefined) await this.#running.ended;
    if (isBackground) this.#isBackgroundWaiting = false;
    if (this.#isClosed) throw new Error('the node is stopping');
    const abort = new AbortController();
    const startedUs = this.clock.monotonicUs();
    const done = this.#record(work(abort.signal), abort.signal, startedUs);
    this.#running = { isBackground, startedUs, abort, ended: done.catch(() => undefined) };
    return done;
  }

  /** For `SHUTDOWN SAVE`. Calls `save` only if all earlier ones fail: no write follows one that succeeds. */
  runFinal(save: () => Promise<void>): Promise<void> {
    this.#final = this.#final?.catch(save) ?? save();
    return this.#final;
  }

  /** Resolves once the running save, if any, has ended. */
  async cancel(): Promise<void> {
    this.#running?.abort.abort(new Error('the save was cancelled'));
    await this.#running?.ended;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.cancel();
  }

  async #record(saving: Promise<void>, signal: AbortSignal, startedUs: number): Promise<void> {
    try {
      await saving;
      this.consecutiveFailures = 0;
      this.lastS = Math.trunc(this.clock.nowMs() / MS_PER_S);
      this.count++;
    } catch (error) {
      // As in Redis, a cancelled save is not a failure.
      if (!signal.aborted) this.consecutiveFailures++;
      throw error;
    } finally {
      this.lastDurationS = this.#secondsSince(startedUs);
      this.#running = undefined;
    }
  }

  #secondsSince(startedUs: number): number {
    return Math.trunc((this.clock.monotonicUs() - startedUs) / US_PER_S);
  }
}
