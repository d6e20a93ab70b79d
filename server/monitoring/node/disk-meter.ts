import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { spaceOf } from '../../../cluster/storage/disk/node-free-space.js';
import { DISK_PERIOD_MS } from './limits.js';

/** How full the disk of a folder is. It is asked in the background, so that `INFO` never waits for a disk. */
export class DiskMeter {
  /** Undefined until the first answer, and where the system can't tell. */
  space: { readonly freeBytes: number; readonly allBytes: number } | undefined;
  readonly #ask: ReturnType<typeof spaceOf>;
  readonly #timer: Timer;
  #isAsking = false;

  constructor(folder: string, timers: Timers) {
    this.#ask = spaceOf(folder);
    this.#timer = timers.every(DISK_PERIOD_MS, () => void this.#measure());
  }

  close(): void {
    this.#timer.stop();
  }

  async #measure(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.space = await this.#ask().catch(() => undefined);
    this.#isAsking = false;
  }
}
