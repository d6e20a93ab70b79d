import type { Timers } from '../ports/timers.js';
import { Pause } from './pause.js';
import type { BackgroundTask } from './task.js';

/** Base class for background tasks that run in a loop and sleep between iterations. */
export abstract class BackgroundLoop implements BackgroundTask {
  /** The loop must sleep through this object, so that `stop` can interrupt it. */
  protected readonly pause: Pause;
  #running: Promise<void> = Promise.resolve();

  constructor(timers: Timers) {
    this.pause = new Pause(timers);
  }

  start(): void {
    this.#running = this.run();
  }

  stop(): Promise<void> {
    this.pause.stop();
    return this.#running;
  }

  /** Must return soon after `pause` is stopped. */
  protected abstract run(): Promise<void>;
}
