/**
 * Handles Ctrl-C and SIGTERM for `cartwheel follow`: reports what the shutdown is waiting for, and exits if it stalls.
 */
import type { FollowRun } from '../migration/from-redis/follow-run.js';
import { type StopSignal, withStopHandler } from './stop-handler.js';

const EXIT_ABORTED = 130;
/** Seconds without progress before exiting. Longer than the wait for slot migrations at the source. */
export const STALLED_S = 45;
const TICK_MS = 1000;

type Stoppable = Pick<FollowRun, 'finish' | 'stop' | 'progress' | 'waitsFor'>;

export class StopSignals {
  readonly #replication: Stoppable;
  readonly #warn: (message: string) => void;
  readonly #exit: (code: number) => void;
  #isSignalled = false;
  #progress = 0;
  #stalledS = 0;

  constructor(replication: Stoppable, warn: (message: string) => void, exit: (code: number) => void) {
    this.#replication = replication;
    this.#warn = warn;
    this.#exit = exit;
  }

  /** Handles signals until `work` has settled. */
  during<T>(work: () => Promise<T>): Promise<T> {
    const timer = setInterval(() => this.tick(), TICK_MS).unref();
    return withStopHandler((signal) => this.onSignal(signal), work).finally(() => clearInterval(timer));
  }

  onSignal(signal: StopSignal): void {
    if (this.#isSignalled) {
      this.#warn('aborted: the copy may not be complete');
      this.#exit(EXIT_ABORTED);
      return;
    }
    this.#isSignalled = true;
    this.#progress = this.#replication.progress;
    if (signal === 'SIGINT') this.#replication.finish();
    else this.#replication.stop();
    this.#warn(`stopping: waiting for ${this.#replication.waitsFor}. A second Ctrl-C or SIGTERM exits at once`);
  }

  /** Called every second. Counts ticks instead of time, so that a pause of this process is not blamed on a server. */
  tick(): void {
    if (!this.#isSignalled) return;
    const { progress, waitsFor } = this.#replication;
    this.#stalledS = progress === this.#progress ? this.#stalledS + 1 : 0;
    this.#progress = progress;
    if (this.#stalledS < STALLED_S) return;
    this.#warn(`no progress for ${STALLED_S} s while waiting for ${waitsFor}: the copy may not be complete`);
    this.#exit(1);
  }
}
