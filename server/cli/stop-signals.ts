/** What `cartwheel follow` does after Ctrl-C or SIGTERM: it says what it waits for, and never waits forever. */
import type { Copying } from '../migration/from-redis/copying.js';

const EXIT_AT_ONCE = 130;
/** Longer than the wait for slots that are arriving at the source. */
export const STALLED_S = 45;
const TICK_MS = 1000;

type Stoppable = Pick<Copying, 'finish' | 'stop' | 'progress' | 'waitsFor'>;

export class StopSignals {
  readonly #copying: Stoppable;
  readonly #warn: (message: string) => void;
  readonly #exit: (code: number) => void;
  #isSignalled = false;
  #progress = 0;
  #stalledS = 0;

  constructor(copying: Stoppable, warn: (message: string) => void, exit: (code: number) => void) {
    this.#copying = copying;
    this.#warn = warn;
    this.#exit = exit;
  }

  listen(): void {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => this.take(signal));
    setInterval(() => this.tick(), TICK_MS).unref();
  }

  take(signal: 'SIGINT' | 'SIGTERM'): void {
    if (this.#isSignalled) {
      this.#warn('aborted: the copy may not be complete');
      this.#exit(EXIT_AT_ONCE);
      return;
    }
    this.#isSignalled = true;
    this.#progress = this.#copying.progress;
    if (signal === 'SIGINT') this.#copying.finish();
    else this.#copying.stop();
    this.#warn(`stopping: waiting for ${this.#copying.waitsFor}. A second Ctrl-C or SIGTERM exits at once`);
  }

  /** Called every second. Counts ticks instead of time, so that a pause of this process is not blamed on a server. */
  tick(): void {
    if (!this.#isSignalled) return;
    const { progress, waitsFor } = this.#copying;
    this.#stalledS = progress === this.#progress ? this.#stalledS + 1 : 0;
    this.#progress = progress;
    if (this.#stalledS < STALLED_S) return;
    this.#warn(`no progress for ${STALLED_S} s while waiting for ${waitsFor}: the copy may not be complete`);
    this.#exit(1);
  }
}
