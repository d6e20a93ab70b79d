/**
 * Sets the pace of the element sweep. Only work that deletes nothing waits for the throttle. The rows in progress are
 * limited instead: to one page on a quiet node, and to more than clients write meanwhile on a busy one.
 */
import type { Pause } from '../../background/pause.js';
import type { BackgroundWork, Throttle } from '../../background/throttle.js';
import { GROWTH_ROWS_PER_STEP } from '../../collections/limits.js';
import type { Timers } from '../../ports/timers.js';
import {
  SWEEP_CREDIT_MAX,
  SWEEP_CREDIT_PER_ROW,
  SWEEP_PAUSE_MS,
  SWEEP_STEP_MS_MAX,
  SWEPT_KEYS_MAX,
  SWEPT_ROWS_MAX,
  SWEPT_ROWS_PER_WRITE,
} from './limits.js';

export class SweepPace {
  #credit = 0;
  #rowsMax = GROWTH_ROWS_PER_STEP;
  #rowsInProgress = 0;
  readonly #waiting: { readonly rows: number; readonly start: (rows: number) => void }[] = [];

  constructor(
    private readonly throttle: Throttle,
    private readonly timers: Timers,
    private readonly elements: { readonly writtenRows: number },
  ) {}

  /** Runs `step` with as many of the `wanted` rows as it may work on, once there is room for them. */
  async run<T>(wanted: number, step: (rows: number) => Promise<T>): Promise<T> {
    const rows = await new Promise<number>((start) => {
      this.#waiting.push({ rows: Math.max(1, wanted), start });
      this.#startWaiting();
    });
    const writtenBefore = this.elements.writtenRows;
    const running = step(rows);
    // A step that waits for a lock or a peer must not hold up the other keys.
    const timer = this.timers.after(SWEEP_STEP_MS_MAX, () => end());
    let isEnded = false;
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      timer.stop();
      this.#end(rows, this.elements.writtenRows - writtenBefore);
    };
    return running.finally(end);
  }

  #end(rows: number, written: number): void {
    const needed = GROWTH_ROWS_PER_STEP + SWEPT_ROWS_PER_WRITE * written;
    // Writes come in bursts, so the limit falls only as it is used.
    this.#rowsMax = Math.min(SWEPT_ROWS_MAX, Math.max(needed, this.#rowsMax - Math.ceil(rows / 2)));
    this.#rowsInProgress -= rows;
    this.#startWaiting();
  }

  /** Pays for a step that has examined and deleted these numbers of rows. Returns false if the node is stopping. */
  async pay(work: BackgroundWork, examined: number, deleted: number): Promise<boolean> {
    const units = deleted > 0 ? 0 : Math.max(1, examined);
    if (units > this.#credit) return this.throttle.admit(work, units);
    this.#credit = Math.min(SWEEP_CREDIT_MAX, this.#credit - units + deleted * SWEEP_CREDIT_PER_ROW);
    return true;
  }

  #startWaiting(): void {
    while (this.#waiting.length > 0 && this.#rowsInProgress < this.#rowsMax) {
      const share = Math.ceil((this.#rowsMax - this.#rowsInProgress) / this.#waiting.length);
      const [next] = this.#waiting.splice(0, 1);
      const rows = Math.min(next.rows, Math.max(GROWTH_ROWS_PER_STEP, share));
      this.#rowsInProgress += rows;
      next.start(rows);
    }
  }
}

/** Works on several keys at once, as the clients that leave the work do. It serves one loop. */
export class SweepPool {
  readonly #running = new Set<string>();
  #onEnded: (() => void) | undefined;

  /** `fail` receives the exception of a task, which then never ends. */
  constructor(
    private readonly pause: Pause,
    private readonly fail: (error: unknown) => void,
  ) {}

  has(name: string): boolean {
    return this.#running.has(name);
  }

  /** Starts `task` unless the key has one, and resolves once there is room for another. */
  async add(name: string, task: () => Promise<unknown>): Promise<void> {
    if (this.has(name) || this.pause.isStopped) return;
    this.#run(name, task).catch(this.fail);
    await this.whenBelow(SWEPT_KEYS_MAX);
  }

  async whenBelow(tasks: number): Promise<void> {
    while (this.#running.size >= tasks) {
      await new Promise<void>((resolve) => {
        this.#onEnded = resolve;
      });
    }
  }

  async #run(name: string, task: () => Promise<unknown>): Promise<void> {
    this.#running.add(name);
    await task();
    // Tasks that need no I/O must not keep the event loop from turning.
    await this.pause.sleep(SWEEP_PAUSE_MS);
    this.#running.delete(name);
    this.#onEnded?.();
  }
}
