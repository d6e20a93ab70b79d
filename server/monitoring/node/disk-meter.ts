import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { Host } from './host.js';
import { DISK_PERIOD_MS } from './limits.js';

/** Polls the disk usage of a directory's file system in the background, so that `INFO` never waits for the disk. */
export class DiskMeter {
  /** Undefined before the first measurement, or if the operating system does not report it. */
  space: { readonly freeBytes: number; readonly allBytes: number } | undefined;
  readonly #timer: Timer;
  #isMeasuring = false;

  constructor(
    private readonly host: Pick<Host, 'diskSpace'>,
    timers: Timers,
  ) {
    this.#timer = timers.every(DISK_PERIOD_MS, () => void this.#measure());
  }

  close(): void {
    this.#timer.stop();
  }

  async #measure(): Promise<void> {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    this.space = await this.host.diskSpace().catch(() => undefined);
    this.#isMeasuring = false;
  }
}
